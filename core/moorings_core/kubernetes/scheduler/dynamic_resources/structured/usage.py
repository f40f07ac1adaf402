"""What allocated claims take of each pool. Source: kube-scheduler's plugins/dynamicresources/allocateddevices.go."""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import TypeVar

from moorings_core.ports.objects import Object

from .capacity import nanos
from .devices import PoolID

K = TypeVar("K", bound=Hashable)


@dataclass(frozen=True, slots=True, eq=False)
class PoolUsage:
    """By device name: the number of exclusive allocations and of shares; by device and capacity: what the shares consume."""

    exclusive: Mapping[str, int] = field(default_factory=dict)
    shares: Mapping[str, int] = field(default_factory=dict)
    consumed: Mapping[tuple[str, str], int] = field(default_factory=dict)

    def counting(self, result: Object, sign: int) -> PoolUsage:
        """Return the usage with (1) or without (-1) one result of an allocation."""
        device = result["device"]
        if not result.get("shareID"):
            return PoolUsage(_added(self.exclusive, {device: sign}), self.shares, self.consumed)
        amounts = {(device, name): sign * nanos(amount) for name, amount in (result.get("consumedCapacity") or {}).items()}
        return PoolUsage(self.exclusive, _added(self.shares, {device: sign}), _added(self.consumed, amounts))


UNUSED = PoolUsage()
Usage = Mapping[PoolID, PoolUsage]


def count_results(usage: dict[PoolID, PoolUsage], results: Iterable[Object], sign: int) -> set[PoolID]:
    """Add (1) or remove (-1) the results of an allocation, and return the pools that changed; admin access takes nothing."""
    changed = set()
    for result in results:
        if not result.get("adminAccess"):
            pool = PoolID(result["driver"], result["pool"])
            usage[pool] = usage.get(pool, UNUSED).counting(result, sign)
            changed.add(pool)
            if not (usage[pool].exclusive or usage[pool].shares):
                del usage[pool]
    return changed


def _added(counts: Mapping[K, int], more: Mapping[K, int]) -> dict[K, int]:
    total = dict(counts)
    for key, amount in more.items():
        total[key] = total.get(key, 0) + amount
        if not total[key]:
            del total[key]
    return total
