"""The phases Pending and Provisioning of a move."""

from collections.abc import Iterable, Sequence

from moorings_core.base.component_helpers.storage_class import class_of
from moorings_core.base.component_helpers.volume_marks import INCOMING, ROLE
from moorings_core.client.resources import PERSISTENT_VOLUMES, VOLUME_MOVES
from moorings_core.kubernetes.controllers import writes
from moorings_core.kubernetes.controllers.framework import Result, View
from moorings_core.kubernetes.controllers.volumes.pv_claim_binder import SELECTED_NODE
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Key, Object, annotation_of, finalizers_of, name_of, namespace_of, status_of, uid_of
from moorings_core.volumes.volume_moves import (
    COMPLETED,
    COPYING,
    FAILED,
    INCOMPLETE,
    PENDING,
    PLANNED_NODE,
    PROVISIONING,
    RESUMING,
    is_former,
    phase_of,
)

from . import groups, hold, snapshot
from .confinement import Confinement
from .objects import create_claim, sides
from .placement import MovePlan, plan_move
from .preflight import Refused
from .state import NEW, MoveState, patch, workload_of
from .switch import IN_PLACE, Switch, reference

FINALIZER = "storage.moorings.dev/move"
QUEUED = "waits for the move of"
BY_WORKLOAD = "workload"
READY_SECONDS = 60.0
"""How long other namespaces wait behind a move that can't begin, or whose pods are not Ready again"""


def is_over(move: Object) -> bool:
    """Whether a move has ended, and has nothing left to clean up."""
    return phase_of(move) in (COMPLETED, FAILED) and FINALIZER not in finalizers_of(move)


def is_queued(move: Object) -> bool:
    """Whether a move only waits for its turn."""
    return phase_of(move) == PENDING and status_of(move).get("message", QUEUED).startswith(QUEUED)


def workloads_of(move: Object) -> Iterable[str]:
    """Index function: the workloads for which a move has its turn, or waits for it."""
    return () if is_over(move) else status_of(move).get("workloads") or ()


def pending(state: MoveState, switch: Switch = IN_PLACE) -> Result:
    """Begin a move that can succeed, once it is its turn."""
    if (before := _predecessor(state.move, state.view)) is not None:
        namespace = namespace_of(before)
        waiting = state.wait(f"{QUEUED} {namespace}/{before['spec']['claimName']}")
        if namespace == state.namespace:
            return Result(waiting.intents)
        if not _is_held_up(before, state, switch):
            return waiting
    if intents := groups.track_stall(state):
        return state.do(intents)
    if groups.awaits_members(state):
        return state.wait("waits until the moves of the pods' other claims are created")
    try:
        plan = _plan(state, switch)
    except Refused as refusal:
        return state.update(phase=PENDING, message=str(refusal), workloads=None)
    assert state.claim is not None
    workloads = sorted({switch.claim_uid(state.claim), *map(workload_of, state.users)})
    if state.status.get("workloads") != workloads:  # a step of its own: two moves that begin together see each other
        return state.update(phase=PENDING, workloads=workloads)
    if rival := _rival(state, workloads, groups.partners(state) if plan.source_node == plan.target_node else ()):
        return state.wait(f"{QUEUED} {rival['spec']['claimName']}: the pods of a workload are held one at a time")
    if FINALIZER not in finalizers_of(state.move):
        return state.do([writes.with_finalizer(VOLUME_MOVES, state.move, FINALIZER)])
    source = {"volume": name_of(plan.source), "node": plan.source_node, "size": str(plan.source["spec"]["capacity"]["storage"])}
    target = {"node": plan.target_node, "size": plan.wanted.size} | ({"volume": name_of(plan.wanted.volume)} if plan.wanted.volume else {})
    begun = {"claimUID": switch.claim_uid(state.claim), "startTime": timestamps.stamp(state.now), "attempt": 1}
    return state.update(phase=PROVISIONING, message="", source=source, target=target, **begun)


def uses_volume(move: Object, name: str) -> bool:
    """Whether an unfinished move returns to a volume, or still needs it as its way back."""
    source = status_of(move).get("source") or {}
    return not is_over(move) and name in (move["spec"].get("volumeName"), source.get("volume"))


def provisioning(state: MoveState, source: Object, switch: Switch = IN_PLACE) -> Result:
    """Get the new volume, then the snapshot."""
    if state.spec.get("volumeName") and state.volume("target") is None:
        return state.fail(f"the former volume {state.spec['volumeName']} is no longer kept")
    if state.spec.get("discardChanges"):
        return switch.prepare(state) or state.update(phase=COPYING, **sides(state, state.side("source")["node"]))
    new, target = state.own_claim(NEW), state.side("target")
    if new is None:
        return state.do([create_claim(state, NEW, target["node"], target["size"], _new_spec(state, source))])
    if (former := state.volume("target")) is not None and is_former(former) and state.spec.get("volumeName"):
        first_writer = annotation_of(former, INCOMPLETE) or state.uid
        marks = {"metadata": {"annotations": {ROLE: INCOMING, INCOMPLETE: first_writer}}, "spec": {"claimRef": reference(new)}}
        return state.do([patch(PERSISTENT_VOLUMES, former, marks)])
    if annotation_of(new, SELECTED_NODE) != target["node"]:  # how provisioners give a claim back
        return state.fail(f"the driver has refused the new volume on {target['node']}: see {events_of(state)}")
    if status_of(new).get("phase") != "Bound":
        return state.wait(f"waits for the new volume: {events_of(state)}")
    if target.get("volume") != new["spec"]["volumeName"]:
        return state.update(target=target | {"volume": new["spec"]["volumeName"]})
    if switch.has_agents and not state.side("snapshot"):
        return snapshot.prepare(state, source)
    return switch.prepare(state) or state.update(phase=COPYING, message="", **sides(state, state.side("source")["node"]))


def events_of(state: MoveState) -> str:
    """Return the command that shows what the driver says of the new volume."""
    return f"`kubectl -n {state.namespace} events --for pvc/{state.name_of(NEW)}`"


def _plan(state: MoveState, switch: Switch) -> MovePlan:
    planned = {Key(state.namespace, state.spec["claimName"]): annotation_of(state.move, PLANNED_NODE)}
    return plan_move(state.spec, state.claim, state.users, state.view, {}, Confinement(state.view, planned=planned), switch)


def _predecessor(move: Object, view: View) -> Object | None:
    namespace, _, name = move["spec"].get("after", "").partition("/")
    before = view.get(VOLUME_MOVES, name, namespace)
    return None if before is None or is_over(before) else before


def _is_held_up(move: Object, state: MoveState, switch: Switch) -> bool:
    """Whether a move may wait indefinitely for its pods or its preflight, itself or behind other moves of its namespace."""
    namespace = namespace_of(move)
    for _ in range(state.view.count(VOLUME_MOVES, "namespace", namespace)):  # `after` may form a cycle
        before = _predecessor(move, state.view)
        if phase_of(move) != PENDING or before is None or namespace_of(before) != namespace:
            break
        move = before
    blocker = MoveState(move, state.view, state.now)
    if phase_of(move) == RESUMING:
        return timestamps.since(blocker.status.get("switchTime"), state.now) > READY_SECONDS
    if phase_of(move) == PENDING:
        return _predecessor(move, state.view) is None and _is_refused(blocker, switch)
    return hold.waits_for_pods(blocker)


def _is_refused(state: MoveState, switch: Switch) -> bool:
    try:
        _plan(state, switch)
    except Refused:
        return timestamps.since(state.move["metadata"]["creationTimestamp"], state.now) > READY_SECONDS
    return False


def _new_spec(state: MoveState, source: Object) -> Object:
    assert state.claim is not None
    if (former := state.volume("target")) is not None and state.spec.get("volumeName"):
        return {"volumeName": name_of(former), "storageClassName": class_of(former), "accessModes": former["spec"]["accessModes"]}
    attributes = state.claim["spec"].get("volumeAttributesClassName")
    return {
        "storageClassName": state.spec.get("storageClassName") or class_of(source),
        "accessModes": state.spec.get("accessModes") or source["spec"]["accessModes"],
    } | ({"volumeAttributesClassName": attributes} if attributes else {})


def _rival(state: MoveState, workloads: Iterable[str], partners: Sequence[MoveState]) -> Object | None:
    """Return a move of the same claim or workload that has begun, or is older and does not wait for a partner of this one."""
    begun = {partner.uid: partner.move for partner in partners if phase_of(partner.move) != PENDING}
    taken = {key for move in begun.values() for key in workloads_of(move)}
    own = timestamps.created(state.move)
    for key in workloads:
        for move in state.view.by_index(VOLUME_MOVES, BY_WORKLOAD, key):
            is_ahead = phase_of(move) != PENDING or (key not in taken and timestamps.created(move) < own)
            if is_ahead and uid_of(move) not in begun:
                return move
    return None
