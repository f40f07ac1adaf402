"""Counting arguments: they show at once that too few devices are left, where a search would try every combination of them first."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from .assignment import Assignment
from .devices import Device
from .errors import AllocationError
from .pools import PoolView
from .requests import Alternative, Request
from .steps import Steps
from .usage import Usage

DEVICE_STEPS = 5


def too_few_devices(requests: Sequence[Request], views: Sequence[PoolView], usage: Usage, steps: Steps) -> bool:
    """Whether the requests can't be satisfied for certain; False proves nothing. Raises SearchTooLong."""
    try:
        usable = {each: _usable(each, views, usage, steps) for request in requests for each in request}
    except AllocationError:
        return False  # it counts only if the search gets as far as that device
    possible = [[each for each in request if _most(each, usable[each]) >= _least(each)] for request in requests]
    if not all(possible):
        return True
    exclusive = [request for request in possible if not any(each.admin or any(d.shareable for d in usable[each]) for each in request)]
    devices = {device for request in exclusive for each in request for device in usable[each]}
    return sum(min(map(_least, request)) for request in exclusive) > len(devices)


def _least(alternative: Alternative) -> int:
    return 1 if alternative.wants_all else alternative.count


def _usable(alternative: Alternative, views: Sequence[PoolView], usage: Usage, steps: Steps) -> list[Device]:
    """Return the devices that an alternative could have if it were alone."""
    empty = Assignment(usage)
    steps.spend(DEVICE_STEPS * sum(len(view.devices) for view in views))
    free = ((view, device) for view in views for device in view.devices if empty.is_free(alternative, device))
    return [device for view, device in free if alternative.selects(device, steps) and empty.offer(alternative, view, device)]


def _most(alternative: Alternative, devices: Sequence[Device]) -> int:
    """Return an upper bound of how many of the devices keep the constraints together."""
    most = len(devices)
    for constraint in alternative.constraints:
        values = Counter(value for device in devices if (value := device.attribute(constraint.attribute)) is not None)
        most = min(most, len(values) if constraint.distinct else max(values.values(), default=0))
    return most
