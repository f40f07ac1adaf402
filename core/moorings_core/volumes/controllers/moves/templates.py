"""The claim template of a moved claim's StatefulSet follows the move.

Templates are immutable, so the StatefulSet is deleted without its pods and created again. Its revisions depend only on the pod template,
so no pod restarts. Source: upstream's pkg/controller/statefulset, getPatch and adoptOrphanRevisions.
"""

from collections.abc import Iterable
from typing import NamedTuple

from moorings_core.base.component_helpers.storage_class import ANNOTATION, asks_for_class, class_of, is_default
from moorings_core.base.component_helpers.volume_matching import size
from moorings_core.client.resources import NAMESPACES, STATEFUL_SETS, STORAGE_CLASSES, VOLUME_MOVES
from moorings_core.kubernetes.controllers.controller_ref import controller_of
from moorings_core.kubernetes.controllers.framework import LiveRead, Result, View
from moorings_core.ports import timestamps
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Key, Object, annotation_of, annotations_of, finalizers_of, is_deleting, name_of, status_of, uid_of
from moorings_core.volumes.volume_moves import CLAIM_REQUEST, HOLDING, RECREATED_BY, SWITCHING, phase_of

from . import records
from .preflight import requested
from .state import MoveState

RECORD = "statefulSet"
MAX_ATTEMPTS = 3
"""A GitOps controller may be quicker to create the StatefulSet, with its old template"""
COLLECTOR_SECONDS = 3.0
"""The garbage collector orphans only the dependents that it has seen, and nothing shows when it has seen a new claim"""


class Origin(NamedTuple):
    """The StatefulSet that a claim is named after, and its template."""

    stateful_set: Object
    template: Object


def origin_of(claim: Key, stateful_sets: Iterable[Object]) -> Origin | None:
    """A StatefulSet names its claims TEMPLATE-NAME-ORDINAL, and need not own them."""
    prefix, _, ordinal = claim.name.rpartition("-")
    for stateful_set in stateful_sets if ordinal.isdecimal() else ():
        for template in stateful_set["spec"].get("volumeClaimTemplates") or ():
            template_name = (template.get("metadata") or {}).get("name")
            if f"{template_name}-{name_of(stateful_set)}" == prefix:
                return Origin(stateful_set, template)
    return None


def followed(template: Object, storage_class: str, wanted_size: str, view: View) -> Object:
    """Return a template whose claims get a class, and a size unless that is "". One without a class keeps following the default."""
    defaults = [name_of(each) for each in view.all(STORAGE_CLASSES) if is_default(each)]
    if asks_for_class(template) or defaults != [storage_class]:
        template = with_class(template, storage_class)
    return with_size(template, wanted_size) if wanted_size else template


def with_class(claim: Object, storage_class: str) -> Object:
    """Return a claim or a template with another class."""
    if class_of(claim) == storage_class:
        return claim
    if ANNOTATION in annotations_of(claim):
        annotations = {**annotations_of(claim), ANNOTATION: storage_class}
        claim = claim | {"metadata": claim["metadata"] | {"annotations": annotations}}
    return claim | {"spec": claim["spec"] | {"storageClassName": storage_class}}


def with_size(claim: Object, wanted: str) -> Object:
    """Return a claim or a template that asks for another size."""
    if size(requested(claim)) == size(wanted):
        return claim
    resources = claim["spec"]["resources"]
    return claim | {"spec": claim["spec"] | {"resources": resources | {"requests": resources["requests"] | {"storage": wanted}}}}


def obstacle(stateful_set: Object) -> str:
    """Return why a StatefulSet must not be created again, or ""."""
    status = status_of(stateful_set)
    if owner := controller_of(stateful_set):
        return f"it belongs to {owner['kind']} {owner['name']}, where you have to change it"
    if is_deleting(stateful_set) or finalizers_of(stateful_set):
        return "it has finalizers"
    if status.get("currentRevision") != status.get("updateRevision") and status.get("updatedReplicas", 0) != status.get("replicas", 0):
        return "it is in the middle of an update, whose state would be lost"
    return ""


def has_record(move: Object) -> bool:
    """Whether a move is creating a StatefulSet again."""
    return RECORD in status_of(move)


def record_stateful_set(state: MoveState) -> Result | None:
    """Begin to change the template, if the move asks for that."""
    if state.spec.get("updateTemplate") and any(map(has_record, state.view.within(VOLUME_MOVES, state.namespace))):
        return state.do(())  # another move may have the same StatefulSet in hand
    present = _outdated(state)
    attempts = state.status.get("templateAttempts", 0)
    if present is None or obstacle(present) or attempts >= MAX_ATTEMPTS:
        return None
    said = f"changes the claim template of StatefulSet {name_of(present)}"
    return state.update(statefulSet=_wanted(state, present), templateAttempts=attempts + 1, message=said)


def replace_stateful_set(state: MoveState) -> Result | None:
    """Bring the recorded StatefulSet into being. Once the old one is deleted, this goes on even if the move is cancelled."""
    record = state.side(RECORD)
    if not record:
        return None
    question = LiveRead(STATEFUL_SETS, state.namespace, name_of(record))
    present = state.view.answers.get(question)
    if present is None:
        return Result(reads=[question])
    if isinstance(present, NotFound):
        return _create(state, record) if state.status.get("deletesStatefulSet") else _drop_record(state)
    if not isinstance(present, dict):
        return state.wait(f"waits to read StatefulSet {name_of(record)}: {present}")
    if uid_of(present) == uid_of(record):
        return _delete(state, present)
    if annotation_of(present, RECREATED_BY) == state.uid:
        return state.do([records.restore_managers(STATEFUL_SETS, present, record, RECREATED_BY)])
    return _drop_record(state)


def remark(state: MoveState) -> str:
    """Return the end of a move's last message, if the template has not followed."""
    present = _outdated(state)
    if present is None:
        return ""
    why = obstacle(present) or state.status.get("templateError") or "another program restores it"
    return f"; StatefulSet {name_of(present)} keeps its claim template: {why}"


def ending_namespace(state: MoveState) -> Result | bool:
    """Return whether the move's namespace is being deleted, where nothing can be created; or first the read that tells."""
    if not is_deleting(state.move):
        return False
    question = LiveRead(NAMESPACES, "", state.namespace)
    namespace = state.view.answers.get(question)
    return Result(reads=[question]) if namespace is None else isinstance(namespace, dict) and is_deleting(namespace)


def _drop_record(state: MoveState, **more: object) -> Result:
    return state.update(statefulSet=None, deletesStatefulSet=None, **more)


def _successor(state: MoveState, record: Object) -> Object:
    manifest = records.manifest_of(STATEFUL_SETS, record)
    manifest["metadata"]["annotations"] = {**annotations_of(record), RECREATED_BY: state.uid}
    return manifest


def _create(state: MoveState, record: Object) -> Result:
    if is_ending := ending_namespace(state):
        return is_ending if isinstance(is_ending, Result) else _drop_record(state)
    return state.do([records.create(STATEFUL_SETS, _successor(state, record))])


def _delete(state: MoveState, present: Object) -> Result:
    is_decided = state.status.get("deletesStatefulSet")
    if is_deleting(present) and is_decided:
        return state.do(())
    if is_deleting(state.move) or obstacle(present):
        return _drop_record(state)
    if state.side(RECORD) != (wanted := _wanted(state, present)):
        return state.update(statefulSet=wanted, deletesStatefulSet=None)
    if is_decided:
        return state.do([records.delete(STATEFUL_SETS, present)])
    if any(_may_create_claim(move, state) for move in state.view.within(VOLUME_MOVES, state.namespace)):
        return state.do(())
    trial = records.trial(STATEFUL_SETS, _successor(state, wanted))
    if trial not in state.view.answers:
        return Result(reads=[trial])
    if refusal := records.refusal(state.view.answers[trial]):
        return _drop_record(state, templateAttempts=MAX_ATTEMPTS, templateError=f"the API would not accept it again: {refusal}"[:900])
    return state.update(deletesStatefulSet=True)


def _may_create_claim(move: Object, state: MoveState) -> bool:
    """A claim that names the deleted StatefulSet as its owner would be collected as garbage."""
    switched = status_of(move).get("switchTime")
    return phase_of(move) in (HOLDING, SWITCHING) or (bool(switched) and timestamps.since(switched, state.now) < COLLECTOR_SECONDS)


def _outdated(state: MoveState) -> Object | None:
    """Return the claim's StatefulSet if its template has yet to follow."""
    if not state.spec.get("updateTemplate"):
        return None
    origin = origin_of(Key(state.namespace, state.spec["claimName"]), state.view.within(STATEFUL_SETS, state.namespace))
    if origin is None or _wanted(state, origin.stateful_set)["spec"] == origin.stateful_set["spec"]:
        return None
    return origin.stateful_set


def _wanted(state: MoveState, stateful_set: Object) -> Object:
    record = records.record_of(stateful_set)
    origin = origin_of(Key(state.namespace, state.spec["claimName"]), [stateful_set])
    target = state.volume("target")
    if origin is None or target is None:
        return record
    new = followed(origin.template, class_of(target), _size(state, origin.template), state.view)
    templates = [new if each is origin.template else each for each in stateful_set["spec"]["volumeClaimTemplates"]]
    return record | {"spec": record["spec"] | {"volumeClaimTemplates": templates}}


def _size(state: MoveState, template: Object) -> str:
    """On a return, a template that has asked for as much as the claim does so again."""
    source = state.volume("source")
    before = annotation_of(source, CLAIM_REQUEST) if source else ""
    if state.spec.get("volumeName") and state.claim and before and size(before) == size(requested(template)):
        return requested(state.claim)
    return str(state.spec.get("size", ""))
