"""The history of a set. Source: Jepsen's checkers `set` and `set-full`."""

import math
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Sequence
from contextlib import AbstractContextManager

from .calls import UNSET, Call, History, acknowledged, start_of_read


class Set(History):
    """A set, or a table or log that is used as one: what was added stays until it is removed, and is there once."""

    def add(self, value: Hashable = UNSET) -> AbstractContextManager[Call]:
        """Record an addition: `with numbers.add() as call: redis.sadd("numbers", call.value)`. The default is a new whole number."""
        return self._recorded(Call("add", self._unique(value)))

    def remove(self, value: Hashable) -> AbstractContextManager[Call]:
        """Record a removal."""
        return self._recorded(Call("remove", self._unique(value)))

    def check(self, elements: Iterable[Hashable]) -> None:
        """Compare all elements that the check has just read with the history.

        Raises:
            AssertionError: Elements are lost, duplicated, resurrected or unexpected.
        """
        started = start_of_read()
        counts = Counter(elements)
        calls = self._snapshot()
        by_value = defaultdict(list)
        for call in calls:
            by_value[call.value].append(call)
        anomalies: dict[str, list[Call]] = {"lost": [], "duplicated": [], "resurrected": [], "unexpected": []}
        for value, own in by_value.items():
            count = counts[value]
            additions = [call for call in own if call.operation == "add"]
            removals = [call for call in own if call.operation == "remove"]
            if not count and (addition := _prevailing(additions, removals, started)):
                anomalies["lost"].append(addition)
            elif count and (removal := _prevailing(removals, additions, started)):
                anomalies["resurrected"].append(removal)
            elif additions and count > len(additions):
                anomalies["duplicated"].append(additions[0])
        added = {call.value for call in calls if call.operation == "add"}
        strangers = [value for value in counts if value not in added]
        anomalies["unexpected"] = [Call("read", result=value, started=started, ended=started) for value in strangers]
        self._judge(anomalies, f"{acknowledged(calls, 'add'):,} additions were acknowledged")


def _prevailing(calls: Sequence[Call], rivals: Sequence[Call], read: float) -> Call | None:
    """Return a call that has certainly taken effect after all its rivals, and before a read."""
    last_rival = max((rival.deadline for rival in rivals), default=-math.inf)
    return next((call for call in calls if last_rival < call.started and call.deadline < read), None)
