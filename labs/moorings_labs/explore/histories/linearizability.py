"""Decides whether the calls on one register are linearizable. Calls whose times touch count as concurrent. Pure.

No checker on PyPI does this, and Porcupine and Knossos need Go or a JVM. `tests/upstream/porcupine` compares ours with the former.
Source: Gibbons and Korach, "Testing Shared Memories" (1997), for zones; Lowe, "Testing for Linearizability" (2017), for the search.
"""

import math
import time
from bisect import bisect_left
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise

from moorings_labs.explore.verdicts import Undecided

from .calls import UNSET, Call, Outcome

MAX_STATES = 3_000_000
"""About a gigabyte"""


class Budget:
    """The time and memory of one check."""

    def __init__(self, seconds: float) -> None:
        self._seconds = seconds
        self._end = time.monotonic() + seconds

    def require(self, states: int) -> None:
        """Raise Undecided if either is used up."""
        advice = "write values that are all different, or spread the calls over more keys"
        if states > MAX_STATES:
            raise Undecided(f"the checker has reached its limit of {MAX_STATES:,} states; {advice}")
        if time.monotonic() > self._end:
            raise Undecided(f"the checker has reached its limit of {self._seconds:g} s; {advice}")


@dataclass(slots=True, eq=False)
class _Change:
    """A call that needs one value, or any if that is UNSET, and leaves another. A read leaves what it needs."""

    call: Call
    needed: Hashable
    value: Hashable
    deadline: float


@dataclass(slots=True)
class _Zone:
    """The calls of one value. If `first` ends before `last` starts, the register has to keep the value in between."""

    first: Call
    last: Call


def conflict(calls: Sequence[Call], initial: Hashable, budget: Budget) -> list[Call]:
    """Return some calls that no order explains, or none. Failed calls have to be left out. Raises Undecided."""
    reads = [call for call in calls if call.operation == "read" and call.outcome is Outcome.SUCCEEDED]
    writes = [call for call in calls if call.operation != "read"]
    values = {initial, *(call.value for call in writes)}
    if stranger := next((call for call in reads if call.result not in values), None):
        return [stranger]
    if len(values) > len(writes) and all(call.expected is UNSET for call in writes):
        return _of_zones(reads, writes, initial)
    return _Search(_changes(reads, writes, initial), initial, budget).conflict()


def _of_zones(reads: Sequence[Call], writes: Sequence[Call], initial: Hashable) -> list[Call]:
    """If each value is written once, every read names its write, and no search is needed."""
    start = Call("initial", initial, started=-math.inf, ended=-math.inf, outcome=Outcome.SUCCEEDED)
    sources = {call.value: call for call in (start, *writes)}
    zones = {value: _Zone(call, call) for value, call in sources.items()}
    for read in reads:
        if read.ended < sources[read.result].started:
            return [read, sources[read.result]]
        zone = zones[read.result]
        zone.first = read if read.ended < zone.first.deadline else zone.first
        zone.last = read if read.started > zone.last.started else zone.last
    held = sorted((zone for zone in zones.values() if zone.first.deadline < zone.last.started), key=lambda zone: zone.first.deadline)
    beginnings = [zone.first.deadline for zone in held]
    pairs = list(pairwise(held))
    for zone in zones.values():
        if zone.first.deadline >= zone.last.started and (place := bisect_left(beginnings, zone.last.started)):
            pairs.append((held[place - 1], zone))
    for outer, inner in pairs:
        if inner.first.deadline < outer.last.started:
            return [call for call in dict.fromkeys((outer.first, inner.first, inner.last, outer.last)) if call is not start]
    return []


def _changes(reads: Sequence[Call], writes: Sequence[Call], initial: Hashable) -> list[_Change]:
    """An unknown write is left out if nothing needs its value. It gets a deadline if only it explains what a call has seen."""
    changes = [_Change(call, call.result, call.result, call.ended) for call in reads]
    changes += [_Change(call, call.expected, call.value, call.deadline) for call in writes]
    writers = Counter([initial, *(call.value for call in writes)])
    needs = Counter(change.needed for change in changes)
    first_seen: dict[Hashable, float] = {}
    for change in changes:
        first_seen[change.needed] = min(change.deadline, first_seen.get(change.needed, math.inf))
    kept = []
    for change in reversed(changes):
        if change.deadline == math.inf and not needs[change.value]:
            needs[change.needed] -= 1
            continue
        if change.deadline == math.inf and writers[change.value] == 1:
            change.deadline = max(change.call.started, first_seen[change.value])
        kept.append(change)
    return kept


_State = tuple[int, Hashable, tuple[_Change, ...], frozenset[_Change]]
"""The next event, the register's value, the calls that have begun without an effect so far, and the unknown ones that have had theirs"""


class _Search:
    """Goes through the starts and ends of calls, and lets calls take effect only when one is about to end without."""

    def __init__(self, changes: Sequence[_Change], initial: Hashable, budget: Budget) -> None:
        self._initial = initial
        self._budget = budget
        known = [change for change in changes if change.deadline < math.inf]
        events = [*((change.call.started, False, change) for change in known), *((change.deadline, True, change) for change in known)]
        self._events = sorted(events, key=lambda event: event[:2])
        self._unknown = defaultdict(list)
        for change in sorted((change for change in changes if change.deadline == math.inf), key=lambda change: change.call.started):
            self._unknown[change.needed, change.value].append(change)
        self._needed_by_unknown = {needed for needed, _ in self._unknown}
        writers = Counter([initial, *(change.value for change in changes if change.needed != change.value)])
        starts = ((place, change) for place, (_, is_end, change) in enumerate(self._events) if not is_end)
        self._last_needs = {change.needed: place for place, change in starts if writers[change.needed] == 1}
        """for each value that can't come back: the last event that starts a call which needs it"""

    def conflict(self) -> list[Call]:
        """Return the call that no order gets past, with a later one that needs the value before it; or none."""
        seen: set[_State] = set()
        stack: list[tuple[_State, _Change | None]] = [((0, self._initial, (), frozenset()), None)]
        furthest = (0, 0)
        while stack:
            state = self._after(*stack.pop())
            position, value, _, _ = state
            if position == len(self._events):
                return []
            last_need = self._last_needs.get(value, 0)
            furthest = max(furthest, (position, max(position, last_need)))
            if last_need <= position and state not in seen:
                seen.add(state)
                self._budget.require(len(seen))
                stack += [(state, change) for change in self._choices(state)]
        events = [self._events[place] for place in furthest]
        return list(dict.fromkeys(change.call for _, _, change in events))

    def _after(self, state: _State, effect: _Change | None) -> _State:
        """A read takes effect as soon as it can, since that rules nothing out."""
        position, value, waiting, used = state
        if effect:
            value = effect.value
            waiting = tuple(change for change in waiting if change is not effect and not change.needed == change.value == value)
            used = used | {effect} if effect.deadline == math.inf else used
        while position < len(self._events):
            _, is_end, change = self._events[position]
            if is_end and change in waiting:
                break
            if not is_end and not change.needed == change.value == value:
                waiting += (change,)
            position += 1
        return position, value, waiting, used

    def _choices(self, state: _State) -> Iterator[_Change]:
        """Yield the most likely one last. Of unknown calls that do the same, the earliest stands for all."""
        position, value, waiting, used = state
        if value in self._last_needs and (successor := next((change for change in waiting if change.needed == value), None)):
            yield successor
            return
        now, _, _ = self._events[position]
        if self._unknown:
            needs = {change.needed for change in waiting}
            for wanted in (*(self._needed_by_unknown - needs), *needs):
                for needed in (UNSET, value) if wanted != value else ():
                    change = next((change for change in self._unknown.get((needed, wanted), ()) if change not in used), None)
                    if change and change.call.started <= now:
                        yield change
        possible = [change for change in waiting if change.needed is UNSET or change.needed == value]
        yield from sorted(possible, key=lambda change: change.deadline, reverse=True)
