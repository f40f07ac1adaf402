"""Resource fit on the node: whether its allocatable resources suffice for a pod alongside the others. Pure.

Source: kube-scheduler's NodeResourcesFit, which the kubelet asks before it takes a pod or lets one grow.
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from moorings_core.base.component_helpers.resource_lists import ZERO, ResourceList, add_resources, parse_resources, total_pod_resources
from moorings_core.base.values.names import HUGE_PAGES
from moorings_core.ports.objects import Object

PODS = "pods"
CPU = "cpu"
TAKEN = (PODS, CPU, "memory", "ephemeral-storage")
"""What a pod takes of any node"""


@dataclass(frozen=True, slots=True)
class InsufficientResource:
    """A resource that does not suffice: cpu in thousandths, everything else in units."""

    resource: str
    requested: int
    used: int
    capacity: int

    def __str__(self) -> str:
        """Return upstream's words."""
        numbers = f"requested: {self.requested}, used: {self.used}, capacity: {self.capacity}"
        return f"Node didn't have enough resource: {self.resource}, {numbers}"


def insufficient_resource(
    pod: Object, others: Iterable[Object], allocatable: Mapping[str, str], resources: Sequence[str] = TAKEN
) -> InsufficientResource | None:
    """Return the first insufficient resource of a node for a pod alongside others, all with their allocated resources."""
    wanted, used, count = total_pod_resources(pod, "requests", overhead=True), ResourceList(), 0
    for other in others:
        used, count = add_resources(used, total_pod_resources(other, "requests", overhead=True)), count + 1
    room = parse_resources(allocatable)
    for name in (*resources, *(each for each in wanted if each.startswith(HUGE_PAGES))):
        need, taken, all_ = (_whole(name, found) for found in (wanted, used, room))
        if name == PODS:
            need, taken = 1, count
        if need and (name in room or name.startswith(HUGE_PAGES)) and need + taken > all_:
            return InsufficientResource(name, need, taken, all_)
    return None


def _whole(name: str, found: ResourceList) -> int:
    value = found.get(name, ZERO).value
    return int(value * 1000) if name == CPU else int(value)
