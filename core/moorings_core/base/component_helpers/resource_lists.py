"""Resource lists ({"cpu": "500m", ...}): sums, comparisons, and the total requests and limits of a pod.

Source: upstream's quota.Add and its kin, and component-helpers/resource PodRequests and PodLimits.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from fractions import Fraction
from typing import NamedTuple

from moorings_core.base.values.names import HUGE_PAGES
from moorings_core.base.values.quantity import parse, render
from moorings_core.ports.objects import Object, status_of

from .sidecars import is_sidecar

POD_LEVEL = ("cpu", "memory")


class Quantity(NamedTuple):
    """A resource quantity: an exact value, and whether it is written with binary suffixes."""

    value: Fraction
    binary: bool = False

    def __str__(self) -> str:
        return render(self.value, binary=self.binary)

    def plus(self, other: Quantity) -> Quantity:
        """Return the sum; it is written as the first that is not zero."""
        return Quantity(self.value + other.value, self.binary if self.value else other.binary)

    def minus(self, other: Quantity) -> Quantity:
        """Return the difference."""
        return Quantity(self.value - other.value, self.binary if self.value else other.binary)


ResourceList = dict[str, Quantity]
ONE = Quantity(Fraction(1))
ZERO = Quantity(Fraction(0))


def is_pod_level_resource(name: str) -> bool:
    """Whether pod-level requests and limits support a resource."""
    return name in POD_LEVEL or name.startswith(HUGE_PAGES)


def parse_quantity(text: str | float) -> Quantity:
    """Parse a quantity. Raises ValueError."""
    return Quantity(parse(str(text)), str(text).endswith("i"))


def parse_resources(resources: Mapping[str, str] | None) -> ResourceList:
    """Parse a resource list. Raises ValueError."""
    return {name: parse_quantity(value) for name, value in (resources or {}).items()}


def format_resources(resources: Mapping[str, Quantity]) -> dict[str, str]:
    """Return a resource list as the API writes it."""
    return {name: str(value) for name, value in sorted(resources.items())}


def add_resources(left: Mapping[str, Quantity], right: Mapping[str, Quantity]) -> ResourceList:
    """Return the sum of two resource lists."""
    return {name: left.get(name, ZERO).plus(right.get(name, ZERO)) for name in (*left, *(n for n in right if n not in left))}


def max_resources(left: Mapping[str, Quantity], right: Mapping[str, Quantity]) -> ResourceList:
    """Return the maximum of two resource lists, by resource."""
    names = (*left, *(n for n in right if n not in left))
    return {name: max(left.get(name, ZERO), right.get(name, ZERO), key=lambda a: a.value) for name in names}


def total_pod_resources(pod: Object, field: str, *, overhead: bool = False, actual: bool = False) -> ResourceList:
    """Return the total requests ("requests") or limits ("limits") of a pod.

    Containers add up; an init container needs its own in addition to the sidecars before it; pod-level resources take precedence.
    overhead: add the runtime's (to limits only where there is a limit). actual: count what a running container holds while it is
    being resized, too.
    """
    total = aggregate_container_resources(pod, field, _held(pod, field) if actual else {})
    own = parse_resources((pod["spec"].get("resources") or {}).get(field))
    if own and actual:
        own = max_resources(own, _given(status_of(pod), field))
    total |= {name: value for name, value in own.items() if is_pod_level_resource(name)}
    extra = parse_resources(pod["spec"].get("overhead")) if overhead else {}
    if field == "limits":
        extra = {name: value for name, value in extra.items() if total.get(name, ZERO).value}
    return add_resources(total, extra)


def effective_pod_limits(pod: Object) -> ResourceList:
    """Return the cpu and memory limits of a whole pod: its pod-level limits, or the sum of its containers' where each has one."""
    spec = pod["spec"]
    own, total = parse_resources((spec.get("resources") or {}).get("limits")), total_pod_resources(pod, "limits", overhead=True)
    each = [parse_resources((c.get("resources") or {}).get("limits")) for c in (*spec["containers"], *(spec.get("initContainers") or ()))]
    limited = (n for n in POD_LEVEL if own.get(n, ZERO).value or all(limits.get(n, ZERO).value for limits in each))
    return {name: total[name] for name in limited}


def aggregate_container_resources(pod: Object, field: str, held: Mapping[str, ResourceList] = {}) -> ResourceList:
    """Return the total resources of a pod's containers, each at least what `held` says that it has now."""
    spec = pod["spec"]
    total = _sum(_of(c, field, held) for c in spec.get("containers") or ())
    sidecars: ResourceList = {}
    peak: ResourceList = {}
    for container in spec.get("initContainers") or ():
        need = _of(container, field, held)
        if is_sidecar(container):
            total, sidecars = add_resources(total, need), add_resources(sidecars, need)
            need = sidecars
        else:
            need = add_resources(need, sidecars)
        peak = max_resources(peak, need)
    return max_resources(total, peak)


def _of(container: Object, field: str, held: Mapping[str, ResourceList]) -> ResourceList:
    wanted = parse_resources((container.get("resources") or {}).get(field))
    had = held.get(container.get("name", ""))
    return wanted if had is None else max_resources(wanted, had)


def _sum(lists: Iterable[ResourceList]) -> ResourceList:
    total: ResourceList = {}
    for found in lists:
        total = add_resources(total, found)
    return total


def _held(pod: Object, field: str) -> dict[str, ResourceList]:
    """Return the resources that containers have by their status."""
    status = status_of(pod)
    found: dict[str, ResourceList] = {}
    for container in [*(status.get("containerStatuses") or ()), *(status.get("initContainerStatuses") or ())]:
        found[container["name"]] = _given(container, field)
    return found


def _given(status: Object, field: str) -> ResourceList:
    """Return the resources of a pod or container by its status: the allocated or the actual ones, whichever is more."""
    allocated = parse_resources(status.get("allocatedResources")) if field == "requests" else {}
    return max_resources(parse_resources((status.get("resources") or {}).get(field)), allocated)
