"""The devices that a search has picked so far, and the rules by which another may join them.

Source: k8s.io/dynamic-resource-allocation/structured, allocateDevice.
"""

from collections import defaultdict
from collections.abc import Hashable, Mapping
from typing import NamedTuple

from .capacity import consumption, nanos
from .devices import Counters, Device
from .pools import PoolView
from .requests import Alternative, Constraint
from .usage import UNUSED, Usage


class Pick(NamedTuple):
    """A device for a request; `consumed` of its capacity, and `counters` of its pool, which only the first share of a device takes."""

    alternative: Alternative
    view: PoolView
    device: Device
    consumed: Mapping[str, str]
    counters: Counters


class Assignment:
    """A stack of picks on top of what other claims use."""

    def __init__(self, usage: Usage) -> None:
        self._usage = usage
        self.picks: list[Pick] = []
        self.of_claim: defaultdict[int, int] = defaultdict(int)
        """The number of picks"""
        self._on: defaultdict[Device, list[Pick]] = defaultdict(list)
        self._values: defaultdict[Constraint, list[Hashable]] = defaultdict(list)
        self._counters: dict[PoolView, Counters] = {}

    def is_free(self, alternative: Alternative, device: Device) -> bool:
        """Whether no other request has the device to itself; admin access yields only to requests of its own claim."""
        picks = () if device.shareable else self._on.get(device, ())
        if alternative.admin:
            return all(pick.alternative.claim != alternative.claim for pick in picks)
        return not picks and device.name not in self._usage.get(device.pool, UNUSED).exclusive

    def offer(self, alternative: Alternative, view: PoolView, device: Device) -> Pick | None:
        """Return the pick of a free device if its taints, capacity and counters allow it; constraints are not checked."""
        if device.taints and not alternative.tolerates(device):
            return None
        consumed = consumption(alternative.capacity, device.capacity)
        if consumed is None or not self._has_room(device, consumed):
            return None
        counters = {} if self._is_shared(device) else device.counters
        if counters and any(left < counters.get(name, 0) for name, left in self._counters_left(view).items()):
            return None
        return Pick(alternative, view, device, consumed, counters)

    def keeps_constraints(self, pick: Pick) -> bool:
        """Whether a pick agrees with the earlier ones."""
        for constraint in pick.alternative.constraints:
            value, earlier = pick.device.attribute(constraint.attribute), self._values[constraint]
            if value is None or (earlier and (value in earlier) == constraint.distinct):
                return False
        return True

    def push(self, pick: Pick) -> None:
        """Add a pick."""
        self.picks.append(pick)
        self._on[pick.device].append(pick)
        for constraint in pick.alternative.constraints:
            self._values[constraint].append(pick.device.attribute(constraint.attribute))
        self._count(pick, 1)

    def pop(self) -> None:
        """Take the last pick back."""
        pick = self.picks.pop()
        self._on[pick.device].pop()
        for constraint in pick.alternative.constraints:
            self._values[constraint].pop()
        self._count(pick, -1)

    def _count(self, pick: Pick, sign: int) -> None:
        self.of_claim[pick.alternative.claim] += sign
        for name, amount in pick.counters.items():
            self._counters[pick.view][name] -= sign * amount

    def _is_shared(self, device: Device) -> bool:
        return device.shareable and (bool(self._on.get(device)) or device.name in self._usage.get(device.pool, UNUSED).shares)

    def _has_room(self, device: Device, consumed: Mapping[str, str]) -> bool:
        by_others, picks = self._usage.get(device.pool, UNUSED).consumed, self._on.get(device, ()) if device.shareable else ()
        for name, amount in consumed.items():
            taken = by_others.get((device.name, name), 0) + sum(nanos(pick.consumed[name]) for pick in picks)
            if taken + nanos(amount) > nanos(device.capacity[name]["value"]):
                return False
        return True

    def _counters_left(self, view: PoolView) -> Counters:
        if view not in self._counters:
            left, used = dict(view.counters), self._usage.get(view.id, UNUSED)
            for device in view.consumers:
                if device.name in used.exclusive or device.name in used.shares:
                    left.update({name: left[name] - amount for name, amount in device.counters.items()})
            self._counters[view] = left
        return self._counters[view]
