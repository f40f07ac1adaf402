"""What a plan says about the manifests and templates that name a claim's class or size. Pure."""

from collections.abc import Iterator, Sequence

from moorings_core.base.component_helpers.storage_class import class_of
from moorings_core.base.component_helpers.volume_matching import size
from moorings_core.client.resources import STATEFUL_SETS
from moorings_core.kubernetes.controllers.controller_ref import controller_of
from moorings_core.kubernetes.controllers.framework import View
from moorings_core.ports.objects import Object, annotation_of, key_of, name_of, namespace_of
from moorings_core.volumes.controllers.moves import templates
from moorings_core.volumes.controllers.moves.preflight import requested
from moorings_core.volumes.volume_moves import CLAIM_REQUEST

from .moves import PlannedMove

HELM_RELEASE = "meta.helm.sh/release-name"
REJECTED = "or the API rejects its next apply"


def manifest_notes(view: View, planned: Sequence[PlannedMove]) -> list[str]:
    """Return each note once, also where several claims have one StatefulSet."""
    return list(dict.fromkeys(note for move in planned for note in _notes(view, move)))


def _notes(view: View, move: PlannedMove) -> Iterator[str]:
    former = move.plan.wanted.volume
    new_class = class_of(former) if former else name_of(move.plan.wanted.storage_class or {})
    new_size = move.spec.get("size") or (annotation_of(former, CLAIM_REQUEST) if former else "")
    origin = templates.origin_of(key_of(move.claim), view.within(STATEFUL_SETS, namespace_of(move.claim)))
    if origin is None:
        yield from _of_claim(move, new_class, new_size)
    else:
        yield from _of_template(move, origin, templates.followed(origin.template, new_class, new_size, view))


def _of_template(move: PlannedMove, origin: templates.Origin, new: Object) -> Iterator[str]:
    stateful_set, old = origin
    if new == old:
        return
    fields = _fields(class_of(new) if class_of(new) != class_of(old) else "", requested(new) if requested(new) != requested(old) else "")
    if move.spec.get("updateTemplate") and not templates.obstacle(stateful_set):
        yield (
            f"the claim template {name_of(old)} of StatefulSet {key_of(stateful_set)} gets {fields}, without a restart: "
            f"set that in {_manifest(stateful_set)} afterwards, {REJECTED}"
        )
    elif move.spec.get("storageClassName") or move.spec.get("size"):
        of_class = f"class {class_of(old)}" if class_of(old) else "the default class"
        why = templates.obstacle(stateful_set) or "--update-template changes its claim template"
        stays = f"of {of_class}" if class_of(new) != class_of(old) else f"of {requested(old)}"
        yield f"the next replica of StatefulSet {name_of(stateful_set)} still gets a volume {stays}: {why}"


def _of_claim(move: PlannedMove, new_class: str, new_size: str) -> Iterator[str]:
    claim = move.claim
    shrinks = bool(new_size) and size(new_size) < size(requested(claim))
    resizes = shrinks or (move.plan.recreates and bool(new_size) and size(new_size) != size(requested(claim)))
    reclasses = move.plan.recreates and new_class != class_of(claim) and _names_class(claim)
    if not (resizes or reclasses):
        return
    fields = _fields(new_class if reclasses else "", new_size if resizes else "")
    if owner := controller_of(claim):
        yield f"{owner['kind']} {namespace_of(claim)}/{owner['name']} still asks for claims as before: give it {fields}"
    else:
        otherwise = REJECTED if reclasses or not shrinks else "or its next apply asks for the old size again"
        yield f"claim {key_of(claim)} gets {fields}: set that in {_manifest(claim)} afterwards, {otherwise}"


def _names_class(claim: Object) -> bool:
    """Admission fills in the default class after the field managers are noted, so a manager of the field has named one."""
    managers = claim["metadata"].get("managedFields") or ()
    return not managers or any("f:storageClassName" in (entry.get("fieldsV1") or {}).get("f:spec", ()) for entry in managers)


def _fields(new_class: str, new_size: str) -> str:
    fields = {"storageClassName": new_class, "storage": new_size}
    return " and ".join(f"`{name}: {value}`" for name, value in fields.items() if value)


def _manifest(obj: Object) -> str:
    release = annotation_of(obj, HELM_RELEASE)
    return f"the values of Helm release {release}" if release else "its manifest"
