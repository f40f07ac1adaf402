"""The address ranges of pods and Services, which can change while a cluster runs. The module does no I/O."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterable, Sequence
from dataclasses import dataclass
from ipaddress import ip_network
from typing import TYPE_CHECKING, NoReturn

from .kinds import Node
from .objects import Object, annotation_of, name_of, spec_of

if TYPE_CHECKING:
    import asyncio

STANDBY_RANGES = "moorings.dev/standby-pod-ranges"
"""Node annotation: ranges that are routed to the node beside spec.podCIDRs, but give new pods no address; separated by commas."""
RETIRED_SECONDS = 16 * 60
"""Linux retransmits to a pod that is gone for about 925 s. Source: Documentation/networking/ip-sysctl.rst, tcp_retries2."""


@dataclass(frozen=True, slots=True)
class RetiredRange:
    """A range that pods have left, and to which others may still be sending.

    Attributes:
        cidr: The range.
        until: When that ends, in seconds since the epoch.
    """

    cidr: str
    until: int


@dataclass(frozen=True, slots=True)
class ClusterRanges:
    """The ranges that a cluster uses.

    Attributes:
        pods: The ranges from which nodes get theirs.
        services: The ranges from which Services get their addresses.
        standby_pods: Further ranges of pods, which a swap is adding or emptying.
        offered: Ranges in which nodes get a standby range of each family, unless they have a range there.
        offered_to: The names of those nodes. If empty, all of them.
        retired: Former ranges of pods, also those whose time is over.
    """

    pods: tuple[str, ...]
    services: tuple[str, ...]
    standby_pods: tuple[str, ...] = ()
    offered: tuple[str, ...] = ()
    offered_to: tuple[str, ...] = ()
    retired: tuple[RetiredRange, ...] = ()

    @property
    def pods_in_use(self) -> tuple[str, ...]:
        """All ranges in which pods may have addresses. None of them is within another."""
        ranges = dict.fromkeys((*self.pods, *self.standby_pods))
        return tuple(cidr for cidr in ranges if not is_within(cidr, ranges.keys() - {cidr}))

    def retired_at(self, now: float) -> tuple[RetiredRange, ...]:
        """Return the retired ranges whose time is not over."""
        return tuple(each for each in self.retired if now < each.until)

    def retired_beside(self, pods: Sequence[str], now: float, unused: Sequence[str] = ()) -> tuple[RetiredRange, ...]:
        """Return the retired ranges for the moment when all pods are within some ranges. No pod has been in the unused ones."""
        left = [cidr for cidr in dict.fromkeys((*self.pods, *self.standby_pods)) if not is_within(cidr, pods) and cidr not in unused]
        earlier = [each for each in self.retired_at(now) if each.cidr not in left and not is_within(each.cidr, pods)]
        return (*earlier, *(RetiredRange(cidr, int(now) + RETIRED_SECONDS) for cidr in left))

    def lacking_versions(self, node: Node | Object) -> list[int]:
        """Return the IP versions in which a Node has yet to get its offered range."""
        if not assigned_ranges(node) or (self.offered_to and name_of(node) not in self.offered_to):
            return []
        present = versions_of(cidr for cidr in routed_ranges(node) if is_within(cidr, self.offered))
        return [version for version in versions_of(self.offered) if version not in present]


class RangeFeed:
    """Tells the components of a node about new ranges, and a swap which of them have yet to follow.

    Attributes:
        current: The ranges, or None while they are those that the cluster was created with.
    """

    def __init__(self, current: ClusterRanges | None = None) -> None:
        self.current = current
        self._followers: list[_Follower] = []

    def publish(self, ranges: ClusterRanges | None) -> None:
        """Set the ranges, and wake the followers if they differ."""
        if ranges != self.current:
            self.current = ranges
            for follower in self._followers:
                follower.is_current = False
                follower.changed.set()

    async def follow(self, name: str, adopt: Callable[[], Awaitable[None]]) -> NoReturn:
        """Call `adopt` whenever the ranges have changed, until cancelled. An error of `adopt` ends this call.

        Args:
            name: The component's name in messages.
            adopt: Returns once the component works with the context's `pod_cidrs` and `service_cidrs`.
        """
        import asyncio  # commands that only read declarations start faster without it

        follower = _Follower(name, asyncio.Event())
        self._followers.append(follower)
        try:
            while True:
                follower.changed.clear()
                if self.current is not None:
                    await adopt()
                follower.is_current = not follower.changed.is_set()
                await follower.changed.wait()
        finally:
            self._followers.remove(follower)

    @property
    def followers(self) -> set[str]:
        """The names of the components that follow."""
        return {follower.name for follower in self._followers}

    @property
    def lagging(self) -> set[str]:
        """The names of those that don't work with the present ranges yet."""
        return {follower.name for follower in self._followers if not follower.is_current}


@dataclass(slots=True, eq=False)
class _Follower:
    name: str
    changed: asyncio.Event
    is_current: bool = False


def assigned_ranges(node: Node | Object) -> list[str]:
    """Return the ranges from which a Node's spec has new pods get their addresses."""
    spec = spec_of(node)
    return list(spec.get("podCIDRs") or filter(None, [spec.get("podCIDR")]))


def standby_ranges(node: Node | Object) -> list[str]:
    """Return the valid ranges of a Node's annotation STANDBY_RANGES. A Node without assigned ranges has none."""
    listed = annotation_of(node, STANDBY_RANGES) if "metadata" in node else ""
    return list(filter(_is_range, listed.split(","))) if listed and assigned_ranges(node) else []


def routed_ranges(node: Node | Object) -> list[str]:
    """Return all ranges that have to be routed to a Node, the assigned ones first."""
    return [*assigned_ranges(node), *standby_ranges(node)]


def is_within(part: str, ranges: Iterable[str]) -> bool:
    """Whether one of some ranges contains an address or a range."""
    inner = ip_network(part, strict=False)
    outers = (ip_network(cidr, strict=False) for cidr in ranges)
    return any(inner.network_address in outer and inner.prefixlen >= outer.prefixlen for outer in outers)


def overlapping(cidr: str, ranges: Iterable[str]) -> list[str]:
    """Return those of some ranges that share an address with a range."""
    return [other for other in ranges if is_within(cidr, [other]) or is_within(other, [cidr])]


def versions_of(ranges: Iterable[str]) -> list[int]:
    """Return the IP versions of some ranges or addresses, in the order of their first appearance."""
    return list(dict.fromkeys(6 if ":" in cidr else 4 for cidr in ranges))


def first_of_each_family(ranges: Sequence[str]) -> list[str]:
    """Return at most two ranges, in their order."""
    return [next(cidr for cidr in ranges if versions_of([cidr]) == [version]) for version in versions_of(ranges)]


def fits(own: Sequence[str], ranges: Sequence[str]) -> bool:
    """Whether a pod's addresses or a node's ranges are within some ranges, and cover all their families."""
    return set(versions_of(own)) == set(versions_of(ranges)) and all(is_within(part, ranges) for part in own)


def _is_range(text: str) -> bool:
    try:
        return str(ip_network(text)) == text
    except ValueError:
        return False
