"""The phases Copying and Holding of a move: when its pods may be stopped, and when they go on with the old volume after all."""

from collections.abc import Sequence

from moorings_core.base.component_helpers.pod_references import claims
from moorings_core.base.component_helpers.volume_marks import HOLD
from moorings_core.base.component_helpers.volume_matching import size
from moorings_core.base.component_helpers.volume_nodes import is_node_path, reaches
from moorings_core.client.resources import NODES, PODS
from moorings_core.kubernetes.controllers import pods
from moorings_core.kubernetes.controllers.framework import LiveRead, Result
from moorings_core.ports.client import ObjectList
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object, annotation_of, is_deleting, name_of, uid_of
from moorings_core.volumes.volume_moves import CLAIM_REQUEST, COPYING, HOLDING, SWITCHING, phase_of

from . import budgets, groups
from .cleanup import drop_snapshot_claim
from .objects import sides, sync_movers
from .placement import check_relocation
from .preflight import Refused, check_access_modes, check_pods, kubectl, must_end_first, requested
from .state import MoveState, users_of, workload_of
from .switch import IN_PLACE, Switch


def copying(state: MoveState, target: Object, switch: Switch = IN_PLACE) -> Result:
    """Keep the movers where the pods are, and hold those once little is left."""
    assert state.claim is not None
    if state.hold != state.token and (intents := switch.release(state)):
        return state.do(intents)
    nodes = {pod["spec"]["nodeName"] for pod in state.users}
    if len(nodes) == 1 and state.side("source")["node"] not in nodes:
        if is_node_path(target) or is_node_path(state.volume("source") or target):
            return state.fail(f"the pods have left node {state.side('source')['node']}, and the volume's path has other data elsewhere")
        unused = {"unused": "the pods have moved to another node"} if state.side("snapshot").get("volume") else state.side("snapshot")
        return _again(state, "", sender=None, receiver=None, snapshot=unused, **sides(state, nodes.pop()))
    if intents := [*sync_movers(state, switch), *([] if state.side("snapshot").get("volume") else drop_snapshot_claim(state))]:
        return state.do(intents)
    return _hold_when_ready(state, target, switch)


def _hold_when_ready(state: MoveState, target: Object, switch: Switch) -> Result:
    assert state.claim is not None
    partners = groups.awaited(state)
    if why := switch.obstacle(state) or _not_copied(state) or _partner_not_copied(partners) or _group_not_holdable([state, *partners]):
        return _again(state, why) if state.hold else state.wait(why)
    if intents := budgets.take(state, _users_of_all([state, *partners])):
        return state.do(intents)
    if partners and _count_ready(state.users) > state.status.get("readyPods", 0):  # a partner may stop them first
        return state.update(readyPods=_count_ready(state.users))
    if intents := switch.hold(state):
        return state.do(intents)
    if any(partner.hold != partner.token for partner in partners):
        return state.wait("waits until the pods' other claims are held")
    return _begin_hold(state, target)


def holding(state: MoveState, switch: Switch = IN_PLACE) -> Result:
    """Switch once the agent has verified this attempt; whatever delays that for an unknown time lets the pods go on."""
    sender = state.side("sender")
    if state.hold != state.token:
        return _again(state, f"the annotation {HOLD} was removed from the claim" if switch.has_agents else "the hold was removed")
    if sender.get("verifiedAttempt") == state.status["attempt"]:
        return state.update(phase=SWITCHING, message="")
    if sender.get("session") != state.status.get("session") or sender.get("error"):
        return _again(state, f"the copy was interrupted: {sender.get('error') or 'the mover has started again'}")
    if lost := [side for side in ("source", "target") if not state.is_node_ready(side)]:
        return _again(state, f"node {state.side(lost[0])['node']} is not Ready")
    if why := switch.obstacle(state):
        return _again(state, why)
    if intents := [*sync_movers(state, switch), *budgets.take(state, state.users)]:
        return state.do(intents)
    return switch.stop_pods(state) or state.do(())


def waits_for_pods(state: MoveState) -> bool:
    """Whether a move has made its copy but may not stop the pods, which can last indefinitely."""
    is_copied = phase_of(state.move) == COPYING and not _not_copied(state)
    return is_copied and bool(_group_not_holdable([state, *groups.awaited(state)]))


def outgrown(state: MoveState, target: Object) -> str:
    """Return how the claim has become too large for the new volume, or ""."""
    assert state.claim is not None
    capacity = str(target["spec"]["capacity"]["storage"])
    may_shrink = state.spec.get("size") or annotation_of(target, CLAIM_REQUEST)
    accepted = max(size(capacity), size(state.side("source")["size"])) if may_shrink else size(capacity)
    if size(requested(state.claim)) > accepted:
        return f"the claim has grown to {requested(state.claim)}, and the new volume has {capacity}: move it again"
    return ""


def _begin_hold(state: MoveState, target: Object) -> Result:
    """No pod starts from now on, and one that has started before is in a live list, whatever the cache has."""
    question = LiveRead(PODS, state.namespace)
    answer = state.view.answers.get(question)
    if isinstance(answer, ApiError):
        raise answer
    if not isinstance(answer, ObjectList):
        return Result(reads=[question])
    users = users_of(pod for pod in answer.items if state.spec["claimName"] in claims(pod))
    if (why := _not_holdable(state, users, target)) or budgets.take(state, users):
        return _again(state, why)
    ready = max(_count_ready(users), state.status.get("readyPods", 0))
    if state.spec.get("discardChanges") and not users:
        return state.update(phase=SWITCHING, message="", readyPods=0)
    names = ", ".join(name_of(pod) for pod in users[:5])
    said = f"holds {names} for the final comparison" if users else "makes the final comparison"
    workloads = sorted({*(state.status.get("workloads") or ()), *map(workload_of, users)})  # pods may have started since the move began
    held = {"heldPods": list(map(uid_of, users)), "readyPods": ready, "workloads": workloads}
    return state.update(phase=HOLDING, message=said, session=state.side("sender").get("session"), **held)


def _count_ready(users: Sequence[Object]) -> int:
    return sum(pods.is_ready(pod) and not is_deleting(pod) for pod in users)


def _users_of_all(group: Sequence[MoveState]) -> list[Object]:
    return list({uid_of(pod): pod for member in group for pod in member.users}.values())


def _partner_not_copied(partners: Sequence[MoveState]) -> str:
    for partner in partners:
        if phase_of(partner.move) != COPYING or is_deleting(partner.move) or _not_copied(partner):
            return f"waits for the copy of {partner.spec['claimName']}, so that the pods are paused once"
    return ""


def _group_not_holdable(group: Sequence[MoveState]) -> str:
    for member in group:
        target = member.volume("target")
        if target is not None and (why := _not_holdable(member, member.users, target)):
            return why
    return budgets.obstacle(group[0].view, _users_of_all(group))


def _not_copied(state: MoveState) -> str:
    sender = state.side("sender")
    if state.spec.get("discardChanges") and not state.users:
        return ""
    for side in ("source", "target"):
        if not state.is_node_ready(side):
            return f"waits for node {state.side(side)['node']}, which is not Ready{_dead_node_advice(state) if side == 'source' else ''}"
    if error := state.side("receiver").get("error") or sender.get("error"):
        return f"tries again: {error}"
    if not sender:
        return f"waits for the agent of {state.side('source')['node']}"
    return "" if sender.get("converged") else "copies while the pods run" if state.users else "copies"


def _dead_node_advice(state: MoveState) -> str:
    if not state.spec.get("discardChanges"):
        return ""
    return f"; if it is powered off, `{kubectl('delete pod', state.users[0])} --force` lets the move continue"


def _not_holdable(state: MoveState, users: Sequence[Object], target: Object) -> str:
    node = state.side("source")["node"]
    try:
        relocates = not reaches(state.view.get(NODES, node) or {"metadata": {"name": node}}, target)
        check_pods(users, force=bool(state.spec.get("force")), relocates=relocates)
        check_access_modes(users, target["spec"]["accessModes"])
        if relocates and (destination := state.view.get(NODES, state.side("target")["node"])) is not None:
            check_relocation(users, state.spec["claimName"], destination, state.view)
    except Refused as refusal:
        return f"waits: {refusal}"
    for pod in users:
        if must_end_first(pod) or pod["spec"]["nodeName"] != node:
            return f"waits for pod {name_of(pod)} to end: its containers would not be restarted"
    return budgets.obstacle(state.view, users)


def _again(state: MoveState, why: str, **more: object) -> Result:
    """Go back to copying with a new attempt: nothing that was verified for the one before counts."""
    return state.update(phase=COPYING, message=why, attempt=state.status["attempt"] + 1, session=None, heldPods=None, **more)
