"""Preemption victims: which lower-priority pods must leave a node so that a pod fits there. Pure.

All pods of lower priority are removed first; then as many as possible are reprieved, those protected by a PodDisruptionBudget first, the
more important before the less important. Source: kube-scheduler's DefaultPreemption plugin (SelectVictimsOnNode, MoreImportantVictim).
"""

from collections.abc import Callable, Collection, Container, Iterable, Mapping, Sequence
from dataclasses import dataclass
from operator import sub

from moorings_core.base.component_helpers.host_ports import collides
from moorings_core.kubernetes.scheduler.placement.equivalence_cache import CachedFilterResults
from moorings_core.kubernetes.scheduler.placement.inter_pod_affinity import InterPodAffinity
from moorings_core.kubernetes.scheduler.placement.schedule_one import PORTS_TAKEN
from moorings_core.kubernetes.scheduler.placement.topology_spread import Eligibility, SpreadAfterPreemption, domain_count
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.pod_info import PodInfo
from moorings_core.ports.objects import Key, name_of

from .disruption_budgets import DisruptionBudgets

NOT_STARTED = "~"
"""The start time of a pod without one: later than all others."""
StartTime = Callable[[Key], str]
"""A pod to its status.startTime: such timestamps sort chronologically as text"""
VolumeReason = Callable[[int, Container[Key]], str]
"""(position, victims) to the reason why the pod's volumes reject the node"""


@dataclass(frozen=True, slots=True)
class Victims:
    """Victims on a node, the most important first; violations: how many of them a PodDisruptionBudget protects."""

    node: str
    pods: Sequence[PodInfo]
    violations: int
    started: str
    """The earliest start of those with the highest priority"""


class VictimSearch:
    """Finds the victims for one pod, node by node."""

    def __init__(
        self,
        columns: NodeInfoTable,
        row: CachedFilterResults,
        budgets: DisruptionBudgets,
        started: StartTime,
        volumes: VolumeReason | None = None,
        neighbours: InterPodAffinity | None = None,
    ) -> None:
        self._columns, self._pods, self._budgets, self._started, self._volumes = columns, row.pods, budgets, started, volumes
        self._wanted = row.pods.checked
        self._rows = [columns.resource(name) for name in self._wanted]
        eligible = Eligibility(row.affine, row.tolerated)
        hard = [each for each in row.pods.spread if each.hard]
        spread = [SpreadAfterPreemption(each, domain_count(columns, each, hard, eligible)) for each in hard]
        self._placing: list[SpreadAfterPreemption | InterPodAffinity] = [*spread, *([neighbours] if neighbours else [])]
        self.is_local = not (volumes or self._placing)
        """Whether the victims on a node depend on no other node"""
        self.identity = row.pods.name, budgets.changes
        self._only_room = self.is_local and not row.pods.ports

    def victims(self, position: int) -> Victims | str:
        """Return the victims on the node at `position`, or why the pod does not fit there even without all lower-priority pods.

        The caller has checked that there are such pods, and that resources suffice without all of them.
        """
        lower = sorted(self._lower(position), key=self._importance)
        leaving = {pod.key: pod for pod in lower}
        if reason := self._reason(position, leaving):
            return reason
        takes = {pod.key: [pod.resources.requests.get(name, 0) for name in self._wanted] for pod in lower}
        left = self._left(position, takes.values())
        violating = self._budgets.violating(lower)
        first = {pod.key for pod in violating}
        left = self._reprieve(position, violating, takes, leaving, left)
        lost = sum(key in leaving for key in first)
        self._reprieve(position, [pod for pod in lower if pod.key not in first] if first else lower, takes, leaving, left)
        chosen = [pod for pod in lower if pod.key in leaving]
        node = self._columns.nodes[position]
        assert node is not None
        return Victims(name_of(node), chosen, lost, self._started_first(chosen))

    def _left(self, position: int, takes: Iterable[Sequence[int]]) -> list[int]:
        """Return what remains of each requested resource without the victims and with the pod."""
        columns, given_back = self._columns, map(sum, zip(*takes, strict=True))
        return [
            int(columns.allocatable[row, position] - columns.requested[row, position]) + back - amount
            for row, back, amount in zip(self._rows, given_back, self._wanted.values(), strict=True)
        ]

    def _reprieve(
        self, position: int, pods: Iterable[PodInfo], takes: Mapping[Key, Sequence[int]], leaving: dict[Key, PodInfo], left: list[int]
    ) -> list[int]:
        """Reprieve the pods that still fit; return what remains of each resource then."""
        for pod in pods:
            after = list(map(sub, left, takes[pod.key]))
            if min(after, default=0) < 0:
                continue
            del leaving[pod.key]
            if self._reason(position, leaving):
                leaving[pod.key] = pod
            else:
                left = after
        return left

    def _reason(self, position: int, leaving: Mapping[Key, PodInfo]) -> str:
        """Return the reason against the node other than resources."""
        if self._only_room:
            return ""
        ports = self._pods.ports
        if ports and collides(ports, self._columns.ports_in_use(position, leaving)):
            return PORTS_TAKEN
        if self._volumes is not None and (reason := self._volumes(position, leaving)):
            return reason
        return next(filter(None, (each.reason(position, leaving.values()) for each in self._placing)), "")

    def _lower(self, position: int) -> Iterable[PodInfo]:
        priority = self._pods.priority
        return (pod for pod in self._columns.pods_at(position) if pod.priority < priority and not pod.nominated)

    def _importance(self, pod: PodInfo) -> tuple[int, str, Key]:
        return -pod.priority, self._started(pod.key), pod.key

    def _started_first(self, pods: Collection[PodInfo]) -> str:
        highest = max((pod.priority for pod in pods), default=0)
        return min((self._started(pod.key) for pod in pods if pod.priority == highest), default=NOT_STARTED)
