"""Namespace (v1): how it is defaulted, validated and shown.

Source: upstream's pkg/registry strategies.
"""

from moorings_core.base.scheme.field_errors import FieldError, Path, invalid
from moorings_core.base.scheme.printer_column import AGE, NAME, field_column
from moorings_core.base.scheme.validation.formats import qualified
from moorings_core.base.scheme.validation.metadata import STANDARD_FINALIZERS
from moorings_core.base.values import names
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object, spec_of, status_of


def set_defaults(obj: Object) -> None:
    name = obj["metadata"].get("name")
    if name:
        obj["metadata"].setdefault("labels", {})["kubernetes.io/metadata.name"] = name
    obj.setdefault("status", {}).setdefault("phase", "Active")


def validate(obj: Object) -> list[FieldError]:
    path = Path("spec") / "finalizers"
    found: list[FieldError] = []
    for finalizer in spec_of(obj).get("finalizers") or ():
        found += qualified(finalizer, path)
        if "/" not in finalizer and finalizer not in STANDARD_FINALIZERS:
            found.append(invalid(path, finalizer, "name is neither a standard finalizer name nor is it fully qualified"))
    return found


def validate_status_update(new: Object, old: Object) -> list[FieldError]:
    phase, ending = status_of(new).get("phase", ""), "deletionTimestamp" in new["metadata"]
    if phase == ("Terminating" if ending else "Active"):
        return []
    text = (
        "may only be 'Terminating' if `deletionTimestamp` is not empty"
        if ending
        else "may only be 'Active' if `deletionTimestamp` is empty"
    )
    return [invalid("status.Phase", phase, text)]


def prepare_for_update(new: Object, old: Object, subresource: str) -> None:
    if subresource != "finalize":
        new.setdefault("spec", {})["finalizers"] = old.get("spec", {}).get("finalizers", [])


def prepare_for_create(namespace: Object) -> None:
    spec = namespace.setdefault("spec", {})
    spec["finalizers"] = sorted({*(spec.get("finalizers") or ()), "kubernetes"})


def holds_deletion(namespace: Object) -> bool:
    """Whether a namespace is still to be emptied."""
    return bool(namespace.get("spec", {}).get("finalizers"))


def mark_terminating(namespace: Object) -> Object:
    metadata = {k: v for k, v in namespace["metadata"].items() if k != "deletionGracePeriodSeconds"}
    return {**namespace, "metadata": metadata, "status": {**namespace.get("status", {}), "phase": "Terminating"}}


STRATEGY = Strategy(
    set_defaults=set_defaults,
    prepare_for_create=prepare_for_create,
    prepare_for_update=prepare_for_update,
    initial_status=lambda _: {"phase": "Active"},
    holds_deletion=holds_deletion,
    mark_terminating=mark_terminating,
    validate_name=names.label,
    validate=validate,
    validate_status_update=validate_status_update,
    columns=(NAME, field_column("Status", "status.phase"), AGE),
    returns_deleted=True,
)
