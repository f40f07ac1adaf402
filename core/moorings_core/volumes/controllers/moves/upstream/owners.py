"""Whether the owners of a claim's pods will replace them. Source: upstream's "StatefulSets", Pod Management Policies and Start Ordinal."""

from moorings_core.client.resources import DEPLOYMENTS, PODS, REPLICA_SETS, STATEFUL_SETS
from moorings_core.kubernetes.controllers import pods
from moorings_core.ports.objects import Key, Object, is_deleting, name_of
from moorings_core.volumes.controllers.moves import templates
from moorings_core.volumes.controllers.moves.state import MoveState


def awaited_predecessor(state: MoveState) -> str:
    """Return a pod that is not Ready, and without which a StatefulSet would not replace the claim's own, or ""."""
    stateful_set = _stateful_set(state)
    if not state.users or stateful_set is None or stateful_set["spec"].get("podManagementPolicy") == "Parallel":
        return ""
    ordinals = _ordinals(stateful_set)
    for ordinal in range(ordinals.start, min(_ordinal(state), ordinals.stop)):
        name = f"{name_of(stateful_set)}-{ordinal}"
        pod = state.view.get(PODS, name, state.namespace)
        if pod is None or is_deleting(pod) or not pods.is_ready(pod):
            return name
    return ""


def want_pods(state: MoveState) -> bool:
    """Whether an owner of the deleted pods still wants one with the claim. An owner of another kind is taken to."""
    if state.claim is None or is_deleting(state.claim):
        return False
    owners = [workload.split("/")[1:] for workload in state.status.get("workloads") or () if "/" in workload]
    return any(_wants_pod(state, kind, name) for kind, name in owners)


def _wants_pod(state: MoveState, kind: str, name: str) -> bool:
    if kind not in (STATEFUL_SETS.kind, REPLICA_SETS.kind):
        return True
    if kind == STATEFUL_SETS.kind and (stateful_set := _stateful_set(state)) is not None:
        return _ordinal(state) in _ordinals(stateful_set)
    resources = (STATEFUL_SETS,) if kind == STATEFUL_SETS.kind else (DEPLOYMENTS, REPLICA_SETS)
    found = filter(None, (state.view.get(resource, name, state.namespace) for resource in resources))
    return any(workload["spec"].get("replicas", 1) > 0 for workload in found)


def _stateful_set(state: MoveState) -> Object | None:
    origin = templates.origin_of(Key(state.namespace, state.spec["claimName"]), state.view.within(STATEFUL_SETS, state.namespace))
    return origin.stateful_set if origin else None


def _ordinal(state: MoveState) -> int:
    return int(state.spec["claimName"].rpartition("-")[2])


def _ordinals(stateful_set: Object) -> range:
    first = (stateful_set["spec"].get("ordinals") or {}).get("start", 0)
    return range(first, first + stateful_set["spec"].get("replicas", 1))
