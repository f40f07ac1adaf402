"""The search for devices: depth first, requests and devices in order, until all requests are satisfied.

Source: k8s.io/dynamic-resource-allocation/structured, Allocate and allocateOne.
"""

from collections import Counter
from collections.abc import Iterator, Sequence

from moorings_core.ports.objects import Object

from .assignment import Assignment, Pick
from .capacity import consumption, nanos
from .devices import Device
from .errors import AllocationError
from .pools import PoolView
from .requests import Alternative, Request
from .steps import Steps
from .usage import Usage

MAX_RESULTS = 32
"""Devices of one claim"""
PICK_STEPS = 8
PICKS_BEFORE_COUNTING = 64
"""Most searches end sooner, and evaluate selectors on few devices; counting evaluates them on all"""
Candidate = tuple[PoolView, Device]
DEVICE_STEPS = 5


class _TooFew(Exception):
    """Counting has shown that the search can't succeed."""


def allocate(requests: Sequence[Request], views: Sequence[PoolView], usage: Usage, steps: Steps) -> list[Pick] | None:
    """Return the first picks that satisfy all requests, or None. Raises AllocationError, SearchTooLong."""
    try:
        return _Search(requests, views, usage, steps).run()
    except _TooFew:
        return None


class _Search:
    def __init__(self, requests: Sequence[Request], views: Sequence[PoolView], usage: Usage, steps: Steps) -> None:
        self._requests, self._views, self._usage, self._steps = requests, views, usage, steps
        self._assignment, self._tried = Assignment(usage), 0
        self._candidates = [(view, device) for view in views for device in view.devices]
        self._all: dict[Alternative, list[Candidate]] = {}
        self._room = self._room_for_requests()

    def run(self) -> list[Pick] | None:
        """Keep a stack of its own, one entry a request: a pod may have more requests than Python has frames."""
        stack: list[Iterator[bool]] = []
        while len(stack) < len(self._requests):
            stack.append(self._ways(len(stack)))
            while not next(stack[-1], False):
                stack.pop()
                if not stack:
                    return None
        return self._assignment.picks

    def _room_for_requests(self) -> list[int]:
        """Return how many devices the claim may have after each request, so that its later ones still fit. Raises AllocationError."""
        least: dict[int, int] = {}
        so_far = []
        for request in self._requests:
            count, before = min(map(self._count, request)), least.get(request[0].claim, 0)
            if before + count > MAX_RESULTS:
                text = f"adding {count} devices exceeds the claim limit of {MAX_RESULTS}, with {before} already accounted for"
                raise AllocationError(f", request {request[0].request}: {text}", request[0].claim)
            least[request[0].claim] = before + count
            so_far.append(before + count)
        return [MAX_RESULTS - least[request[0].claim] + count for request, count in zip(self._requests, so_far, strict=True)]

    def _count(self, alternative: Alternative) -> int:
        if not alternative.wants_all:
            return alternative.count
        if alternative not in self._all:
            self._all[alternative] = [each for view in self._views for each in self._matching(alternative, view)]
        return len(self._all[alternative])

    def _matching(self, alternative: Alternative, view: PoolView) -> list[Candidate]:
        if view.problem:
            raise alternative.error(f"asks for all devices, but resource pool {view.id} is currently {view.problem}")
        self._steps.spend(PICK_STEPS * len(view.devices))
        selected = (device for device in view.devices if alternative.selects(device, self._steps))
        return [(view, device) for device in selected if _large_enough(alternative, device.capacity)]

    def _ways(self, index: int) -> Iterator[bool]:
        """Yield once for each way to satisfy a request, with its picks in the assignment."""
        for alternative in self._requests[index]:
            count = self._count(alternative)
            if count and self._assignment.of_claim[alternative.claim] + count <= self._room[index]:
                yield from self._take_all(alternative, 0) if alternative.wants_all else self._take(alternative, count, 0)

    def _take(self, alternative: Alternative, count: int, start: int) -> Iterator[bool]:
        for index in range(start, len(self._candidates)):
            view, device = self._candidates[index]
            self._steps.spend(1)
            if self._assignment.is_free(alternative, device) and alternative.selects(device, self._steps):
                pick = self._offer(alternative, view, device)
                if pick is not None and self._assignment.keeps_constraints(pick):
                    self._assignment.push(pick)
                    yield from self._take(alternative, count - 1, index + 1) if count > 1 else (True,)
                    self._assignment.pop()

    def _take_all(self, alternative: Alternative, index: int) -> Iterator[bool]:
        view, device = self._all[alternative][index]
        pick = self._offer(alternative, view, device) if self._assignment.is_free(alternative, device) else None
        if pick is None:
            return
        if not self._assignment.keeps_constraints(pick):
            raise alternative.error(f"cannot add device {device} because a claim constraint would not be satisfied")
        self._assignment.push(pick)
        yield from self._take_all(alternative, index + 1) if index + 1 < len(self._all[alternative]) else (True,)
        self._assignment.pop()

    def _offer(self, alternative: Alternative, view: PoolView, device: Device) -> Pick | None:
        self._steps.spend(PICK_STEPS + len(device.capacity) + (len(view.counters) // 8 if device.counters else 0))
        self._tried += 1
        if self._tried == PICKS_BEFORE_COUNTING and too_few_devices(self._requests, self._views, self._usage, self._steps):
            raise _TooFew
        return self._assignment.offer(alternative, view, device)


def _large_enough(alternative: Alternative, capacity: dict[str, Object]) -> bool:
    """Whether a device would have the requested capacity if it were unused."""
    consumed = consumption(alternative.capacity, capacity)
    return consumed is not None and all(nanos(amount) <= nanos(capacity[name]["value"]) for name, amount in consumed.items())


def too_few_devices(requests: Sequence[Request], views: Sequence[PoolView], usage: Usage, steps: Steps) -> bool:
    """Whether the requests can't be satisfied for certain; False proves nothing. Raises SearchTooLong.

    Counting shows at once that too few devices are left, where a search would try every combination of them first.
    """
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
