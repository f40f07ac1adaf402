"""Whether the owners of a claim's pods will replace them. Source: upstream's "StatefulSets", Pod Management Policies and Start Ordinal."""

from moorings_core.client.resources import DAEMON_SETS, DEPLOYMENTS, JOBS, PODS, REPLICA_SETS, REPLICATION_CONTROLLERS, STATEFUL_SETS
from moorings_core.kubernetes.controllers import pods
from moorings_core.ports.objects import Key, Object, is_deleting, name_of
from moorings_core.volumes.controllers.moves import templates
from moorings_core.volumes.controllers.moves.state import MoveState

WORKLOADS = {
    REPLICA_SETS.kind: (DEPLOYMENTS, REPLICA_SETS),
    **{resource.kind: (resource,) for resource in (STATEFUL_SETS, DAEMON_SETS, REPLICATION_CONTROLLERS)},
}
"""Where a workload's name is found, by the kind of its pods' owner"""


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


def wanted_pods(state: MoveState) -> int:
    """Return how many pods with the claim the owners of the deleted ones want. An operator is taken to want one."""
    if state.claim is None or is_deleting(state.claim):
        return 0
    owners = [workload.split("/")[1:] for workload in state.status.get("workloads") or () if "/" in workload]
    return sum(_wanted_by(state, kind, name) for kind, name in owners if kind != JOBS.kind)


def _wanted_by(state: MoveState, kind: str, name: str) -> int:
    if kind not in WORKLOADS:
        return 1
    if kind == STATEFUL_SETS.kind and (stateful_set := _stateful_set(state)) is not None:
        return int(_ordinal(state) in _ordinals(stateful_set))
    found = filter(None, (state.view.get(resource, name, state.namespace) for resource in WORKLOADS[kind]))
    return next((int(workload["spec"].get("replicas", 1)) for workload in found), 0)


def _stateful_set(state: MoveState) -> Object | None:
    origin = templates.origin_of(Key(state.namespace, state.spec["claimName"]), state.view.within(STATEFUL_SETS, state.namespace))
    return origin.stateful_set if origin else None


def _ordinal(state: MoveState) -> int:
    return int(state.spec["claimName"].rpartition("-")[2])


def _ordinals(stateful_set: Object) -> range:
    first = (stateful_set["spec"].get("ordinals") or {}).get("start", 0)
    return range(first, first + stateful_set["spec"].get("replicas", 1))
