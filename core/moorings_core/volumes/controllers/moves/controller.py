"""The VolumeMove controller: leads each move through its phases, by (namespace, name)."""

from collections.abc import Iterable, Sequence
from datetime import datetime

from moorings_core.base.component_helpers import volume_marks
from moorings_core.base.component_helpers.pod_references import claims as claims_of
from moorings_core.base.component_helpers.volume_marks import move_of, role_of
from moorings_core.client import resources
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, VOLUME_MOVES
from moorings_core.kubernetes.controllers import pods, writes
from moorings_core.kubernetes.controllers.controller_ref import controller_of, no_keys
from moorings_core.kubernetes.controllers.framework import LiveRead, Result, View, Watch, WorkKey
from moorings_core.kubernetes.controllers.volumes.attachdetach import claim_keys
from moorings_core.ports import timestamps
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Object, Resource, finalizers_of, is_deleting, key_of, name_of, namespace_of, status_of
from moorings_core.volumes import volume_moves as moves
from moorings_core.volumes.controllers.future_pods import WORKLOADS
from moorings_core.volumes.controllers.mover_objects import BY_CLAIM, BY_MOVE, made_by
from moorings_core.volumes.volume_moves import phase_of

from . import budgets, cleanup, groups, hold, measuring, placement, start, templates
from .objects import SNAPSHOT
from .preflight import must_end_first
from .start import FINALIZER, is_over
from .state import NEW, MoveState
from .switch import IN_PLACE, Switch, has_switched

OF_CLAIM = "claim"
AFTER = "after"
GONE_SECONDS = 60.0
"""How long after the switch a claim without pods is expected to get new ones"""


class VolumeMoveController:
    """Moves claims. It learns of its own kind as of any custom one, so that no other controller waits for the definition."""

    name = "volumemove-controller"

    def __init__(self, switch: Switch = IN_PLACE) -> None:
        self._switch = switch

    def watches(self) -> Sequence[Watch]:
        """Reads claims, volumes and pods, and what decides where and when."""
        quiet = (resources.NODES, resources.CSI_NODES, resources.CSI_DRIVERS, resources.STORAGE_CLASSES)
        return (
            Watch(PERSISTENT_VOLUME_CLAIMS, _of_claim),
            Watch(PERSISTENT_VOLUMES, _of_volume),
            Watch(PODS, _of_pod, {BY_CLAIM: claim_keys, BY_MOVE: made_by}),
            Watch(resources.CSI_STORAGE_CAPACITIES, no_keys, {placement.BY_CLASS: placement.class_of_capacity}),
            Watch(resources.POD_DISRUPTION_BUDGETS, no_keys, {budgets.BY_LABEL: budgets.required_label}),
            *(Watch(resource, no_keys if resource != resources.STATEFUL_SETS else _of_stateful_set) for resource in WORKLOADS),
            *(Watch(resource, no_keys) for resource in (*quiet, resources.VOLUME_ATTRIBUTES_CLASSES)),
        )

    def adopt(self, resource: Resource) -> Watch | None:
        """Watch VolumeMoves."""
        indexes = {OF_CLAIM: _moved_claim, AFTER: _after, start.BY_WORKLOAD: start.workloads_of, groups.BY_GROUP: groups.group_of}
        return Watch(resource, _of_move, indexes) if resource == VOLUME_MOVES else None

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Return the next step of a move."""
        move = view.get(VOLUME_MOVES, key[1], key[0]) if _is_adopted(view) else None
        if move is not None and move["spec"].get("dryRun"):
            return measuring.measuring(MoveState(move, view, now), self._switch)
        if move is None or is_over(move):
            return Result()
        state, phase = MoveState(move, view, now), phase_of(move)
        if phase in (moves.RESUMING, moves.COMPLETED):
            return _resume(state, self._switch)
        if result := self._switch.complete(state):
            return result
        if phase in (moves.SWITCHING, moves.FAILED) and has_switched(state):  # also where the answer to that write was lost
            return state.update(phase=moves.RESUMING, message="", switchTime=timestamps.stamp(now))
        if phase == moves.FAILED or is_deleting(move):
            return _undo(state, self._switch)
        return start.pending(state, self._switch) if phase == moves.PENDING else _advance(state, phase, self._switch)


def _advance(state: MoveState, phase: str, switch: Switch) -> Result:
    source, target = state.volume("source"), state.volume("target")
    if state.claim is None or is_deleting(state.claim) or source is None:
        return state.fail("the claim or its volume was deleted")
    if phase in (moves.PROVISIONING, moves.COPYING) and (intents := groups.track_stall(state)):
        return state.do(intents)
    if phase == moves.PROVISIONING:
        return start.provisioning(state, source, switch)
    new = state.own_claim(NEW)
    if target is None or is_deleting(target) or (not state.spec.get("discardChanges") and (new is None or is_deleting(new))):
        return state.fail("the new volume or its claim was deleted")
    if cleanup.is_occupied(state):
        return state.fail(
            f"the new volume {name_of(target)} has files already, so it may be another claim's directory: it is left as it is"
        )
    if phase == moves.SWITCHING:
        return switch.switching(state, source, target)
    if why := state.side("sender").get("error") if state.side("sender").get("failed") else hold.outgrown(state, target):
        return state.fail(why)
    return hold.copying(state, target, switch) if phase == moves.COPYING else hold.holding(state, switch)


def _resume(state: MoveState, switch: Switch) -> Result:
    if intents := cleanup.replace_pods(state) or switch.release(state):
        return state.do(intents)
    if intents := [*cleanup.drop_own(state), *cleanup.settle_switched(state), *budgets.give_back(state)]:
        return state.do(intents)
    if role_of(state.volume("target") or {"metadata": {}}) == volume_marks.INCOMING:
        return state.wait("waits for the new volume to be bound")
    if waiting := _waiting_movers(state):
        return waiting
    if result := templates.replace_stateful_set(state):
        return result
    if phase_of(state.move) == moves.COMPLETED and (intents := cleanup.start_expiry(state)):
        return state.do(intents)
    if phase_of(state.move) == moves.COMPLETED or is_deleting(state.move):
        return _finish(state, switch)
    lasting = [pod for pod in state.users if not must_end_first(pod)]  # a Job's pod says nothing of those that were held
    ready = sum(pods.is_ready(pod) and not is_deleting(pod) for pod in lasting)
    expected = max(len(lasting), switch.expected_pods(state))
    is_expected = expected or timestamps.since(state.status.get("switchTime"), state.now) < GONE_SECONDS
    if ready < min(state.status.get("readyPods", 0), expected or 1) and (is_expected or _has_unscheduled_pod(state)):
        return state.wait(f"waits for its pods to be Ready; `moorings volume back -n {state.namespace} {state.spec['claimName']}` returns")
    if result := templates.record_stateful_set(state):
        return result
    said = f"the old volume {state.side('source')['volume']} is kept{templates.remark(state)}"
    return state.update(phase=moves.COMPLETED, message=said, completionTime=timestamps.stamp(state.now))


def _has_unscheduled_pod(state: MoveState) -> bool:
    unscheduled = (pod for pod in state.view.within(PODS, state.namespace) if not pod["spec"].get("nodeName") and pods.is_active(pod))
    return any(state.spec["claimName"] in claims_of(pod) for pod in unscheduled)


def _undo(state: MoveState, switch: Switch) -> Result:
    """The hold goes first: once it has, no write that switches the claim can succeed any more."""
    if FINALIZER not in finalizers_of(state.move):
        return Result()
    if phase_of(state.move) == moves.PENDING:
        return _finish(state, switch)
    if intents := switch.release(state):
        return state.do(intents)
    if phase_of(state.move) != moves.FAILED:
        return state.fail("the move was cancelled")
    if intents := cleanup.retain_occupied(state) or [*cleanup.drop_own(state), *budgets.give_back(state)]:
        return state.do(intents)
    if waiting := _waiting_movers(state):
        return waiting
    if cleanup.awaits_binding(state):
        return state.do(())
    return state.do(intents) if (intents := cleanup.settle_undone(state)) else _finish(state, switch)


def _waiting_movers(state: MoveState) -> Result | None:
    """Wait until the agents have released the volumes; a node that is away does that when it is back."""
    nodes = {state.side(side).get("node") for side in ("source", "target") if state.is_node_ready(side)}
    return state.do(()) if any(pod["spec"]["nodeName"] in nodes for pod in state.movers) else None


def _finish(state: MoveState, switch: Switch) -> Result:
    """Delete the snapshot, if this move has made it, and let the move go. No cache has snapshots."""
    if result := switch.clean_up(state):
        return result
    question = LiveRead(resources.VOLUME_SNAPSHOTS, state.namespace, state.name_of(SNAPSHOT))
    snapshot = state.view.answers.get(question)
    if snapshot is None:
        return Result(reads=[question])
    if isinstance(snapshot, ApiError) and not isinstance(snapshot, NotFound):
        raise snapshot
    intents = cleanup.drop_snapshot_claim(state)
    if isinstance(snapshot, dict) and move_of(snapshot) == state.uid:
        intents.append(writes.delete(resources.VOLUME_SNAPSHOTS, snapshot))
    return state.do([*intents, writes.without_finalizer(VOLUME_MOVES, state.move, FINALIZER)])


def _is_adopted(view: View) -> bool:
    return VOLUME_MOVES in view.caches and view.caches[VOLUME_MOVES].has_index(OF_CLAIM)


def _moved_claim(move: Object) -> Iterable[str]:
    return () if is_over(move) else (f"{namespace_of(move)}/{move['spec']['claimName']}",)


def _after(move: Object) -> Iterable[str]:
    return (move["spec"]["after"],) if move["spec"].get("after") else ()


def _of_move(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    key = key_of(new or old or {})
    yield key
    if new is None or is_over(new):
        yield from map(key_of, view.by_index(VOLUME_MOVES, AFTER, "/".join(key)))
    if _step_of(old) != _step_of(new):
        for group in groups.group_of(new or old or {}):
            yield from map(key_of, view.by_index(VOLUME_MOVES, groups.BY_GROUP, group))


def _step_of(move: Object | None) -> tuple[str, str] | None:
    """A copier's reports of its progress wake no partner."""
    return None if move is None else (phase_of(move), status_of(move).get("message", ""))


def _moves_of(view: View, obj: Object, claims: Iterable[str]) -> Iterable[WorkKey]:
    if move_of(obj) and (owner := controller_of(obj)) is not None:
        yield namespace_of(obj), owner["name"]
    if _is_adopted(view) and len(view.caches[VOLUME_MOVES]):
        yield from (key_of(move) for claim in claims for move in view.by_index(VOLUME_MOVES, OF_CLAIM, claim))


def _of_claim(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    claim = new or old or {}
    return _moves_of(view, claim, ["/".join(key_of(claim))])


def _of_pod(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    if not _is_adopted(view) or not view.count(VOLUME_MOVES, "namespace", namespace_of(new or old or {})):
        return ()
    return _moves_of(view, new or old or {}, (claim for pod in (old, new) if pod is not None for claim in claim_keys(pod)))


def _of_volume(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    claim = (new or old or {})["spec"].get("claimRef") or {}
    holder = view.get(PERSISTENT_VOLUME_CLAIMS, claim.get("name", ""), claim.get("namespace", ""))  # it may be a move's own
    return _moves_of(view, holder or {"metadata": {}}, [f"{claim.get('namespace')}/{claim.get('name')}"])


def _of_stateful_set(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    if not _is_adopted(view):
        return ()
    return [key_of(move) for move in view.within(VOLUME_MOVES, namespace_of(new or old or {})) if templates.has_record(move)]
