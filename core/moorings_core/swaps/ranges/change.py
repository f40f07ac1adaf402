"""How the ranges that a cluster has differ from those that it is to get. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from ipaddress import ip_network

from moorings_core.config.range_record import recorded_ranges
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.objects import Object
from moorings_core.ports.ranges import ClusterRanges, assigned_ranges, fits, is_within, overlapping, versions_of
from moorings_core.swaps.backend_swap import Phase, last_effective, phase_of
from moorings_core.swaps.choice import POD_CIDRS, RANGES, SERVICE_CIDRS, Choice, Section


def ranges_of(choice: Choice) -> ClusterRanges:
    """Return the ranges that a valid choice names."""
    default = ClusterConfig()
    pods = choice.settings.get(POD_CIDRS, default.network.pod_cidrs)
    services = choice.settings.get(SERVICE_CIDRS, default.services.cidrs)
    return ClusterRanges(_canonical(pods), _canonical(services))


def present_ranges(config_map: Object, source: Choice) -> ClusterRanges:
    """Return the ranges in use. After a swap that has failed, they are more than the file names."""
    return recorded_ranges(config_map) or ranges_of(source)


def leftover_pods(record: ClusterRanges, swaps: Iterable[Object]) -> tuple[str, ...]:
    """Return the ranges that a failed and deleted swap has not emptied. A swap that runs or has failed speaks for itself."""
    swap = last_effective(swaps).get(Section(RANGES))
    return record.standby_pods if swap is None or phase_of(swap) is Phase.COMPLETED else ()


@dataclass(frozen=True, slots=True)
class RangeChange:
    """The way from the ranges in use to the wanted ones."""

    present: ClusterRanges
    wanted: ClusterRanges

    @property
    def new_pods(self) -> list[str]:
        """The wanted ranges of pods that have addresses which no pod could have so far."""
        return _beyond(self.wanted.pods, self.present.pods_in_use)

    @property
    def former_pods(self) -> list[str]:
        """The present ranges of pods that go, in whole or in part."""
        return _beyond(self.present.pods_in_use, self.wanted.pods)

    @property
    def unused_pods(self) -> list[str]:
        """The new ranges of pods. Of one that enlarges present ranges, only its largest new part."""
        parts = (_largest_part_beside(cidr, self.present.pods_in_use) for cidr in self.new_pods)
        return [part for part in parts if part]

    @property
    def new_services(self) -> list[str]:
        """The wanted ranges of Services that have new addresses."""
        return _beyond(self.wanted.services, self.present.services)

    @property
    def new_pod_versions(self) -> set[int]:
        """The IP versions that pods gain."""
        return set(versions_of(self.wanted.pods)) - set(versions_of(self.present.pods))

    @property
    def changes_families(self) -> bool:
        """Whether pods or Services gain or lose an IP family."""
        pairs = (self.present.pods, self.wanted.pods), (self.present.services, self.wanted.services)
        return any(set(versions_of(before)) != set(versions_of(after)) for before, after in pairs)

    def moves_pods(self, nodes: Iterable[Object]) -> bool:
        """Whether nodes may need other ranges. Otherwise ranges are only added, and no pod restarts."""
        if self.former_pods or self.new_pod_versions:
            return True
        return bool(self.present.standby_pods) and any(needs_other_ranges(node, self.wanted.pods) for node in nodes)


def needs_other_ranges(node: Object, wanted: Sequence[str]) -> bool:
    """Whether a Node has ranges, and they are not one of each family within the wanted ones."""
    own = assigned_ranges(node)
    return bool(own) and not fits(own, wanted)


def _beyond(ranges: Iterable[str], others: Sequence[str]) -> list[str]:
    return [cidr for cidr in ranges if not is_within(cidr, others)]


def _largest_part_beside(cidr: str, taken: Sequence[str]) -> str:
    """Return "" if the taken ranges fill it."""
    parts = [cidr]
    while parts:
        if free := [part for part in parts if not overlapping(part, taken)]:
            return free[0]
        parts = [str(half) for part in _beyond(parts, taken) for half in ip_network(part).subnets()]
    return ""


def _canonical(cidrs: Iterable[str]) -> tuple[str, ...]:
    return tuple(str(ip_network(cidr)) for cidr in cidrs)
