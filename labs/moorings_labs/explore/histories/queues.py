"""The history of a queue. Source: Jepsen's checker `total-queue`."""

import math
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager

from .calls import UNSET, Call, Failures, History, Outcome, acknowledged, start_of_read

TICK = 1e-6
"""Seconds between the messages that remain, which count as dequeued in their order"""


class Queue(History):
    """A queue: each message that was enqueued is dequeued once, or is still there.

    Args:
        failures: The exceptions after which a call has certainly had no effect.
        at_least_once: Whether a message may be delivered again.
        ordered: Whether messages have to come out in the order in which they went in.
    """

    def __init__(self, *, failures: Failures = (), at_least_once: bool = False, ordered: bool = False) -> None:
        super().__init__(failures=failures)
        self._may_repeat = at_least_once
        self._is_ordered = ordered

    def enqueue(self, value: Hashable = UNSET) -> AbstractContextManager[Call]:
        """Record that a message is sent. The default is a new whole number."""
        return self._recorded(Call("enqueue", self._unique(value)))

    def dequeue(self) -> AbstractContextManager[Call]:
        """Record that a message is taken. The block sets the call's `result` to it, or to None if the queue is empty."""
        return self._recorded(Call("dequeue"), has_result=True)

    def check(self, remaining: Iterable[Hashable] = ()) -> None:
        """Compare the history with the messages that are still in the queue, oldest first. Each dequeue without a result explains one loss.

        Raises:
            AssertionError: Messages are lost, duplicated, unexpected or reordered.
        """
        started = start_of_read()
        rest = [_remainder(value, started + place * TICK) for place, value in enumerate(remaining)]
        calls = self._snapshot()
        sent = defaultdict(list)
        for call in calls:
            if call.operation == "enqueue":
                sent[call.value].append(call)
        dequeues = [call for call in calls if call.operation == "dequeue" and call.result is not None]
        deliveries = [call for call in dequeues if call.deadline < started]
        arrivals = Counter(call.result for call in (*dequeues, *rest))
        missing = [call for value, own in sent.items() for call in _due(own, started)[arrivals[value] :]]
        certain = [*deliveries, *rest]
        anomalies = {
            "lost": missing if len(missing) > arrivals[UNSET] else [],
            "duplicated": [] if self._may_repeat else list(_surplus(certain, sent)),
            "unexpected": [call for call in certain if call.result not in sent],
            "reordered": list(_overtaking([*dequeues, *rest], sent)) if self._is_ordered else [],
        }
        excuses = f", and {arrivals[UNSET]:,} dequeues have no result" if arrivals[UNSET] else ""
        self._judge(anomalies, f"{acknowledged(calls, 'enqueue'):,} messages were acknowledged{excuses}")


def _remainder(value: Hashable, moment: float) -> Call:
    return Call("read", result=value, started=moment, ended=moment, outcome=Outcome.SUCCEEDED)


def _due(enqueues: Sequence[Call], read: float) -> list[Call]:
    return [call for call in enqueues if call.deadline < read]


def _surplus(arrivals: Sequence[Call], sent: dict[Hashable, list[Call]]) -> Iterator[Call]:
    counts = Counter[Hashable]()
    for call in arrivals:
        counts[call.result] += 1
        if call.result in sent and counts[call.result] > len(sent[call.result]):
            yield call


def _overtaking(dequeues: Sequence[Call], sent: dict[Hashable, list[Call]]) -> Iterator[Call]:
    """Yield the deliveries that ended before the first one of an earlier message began, unless a dequeue without a result took that."""
    firsts: dict[Hashable, Call] = {}
    for call in dequeues:
        if len(sent.get(call.result, ())) == 1:
            firsts.setdefault(call.result, call)
    blind = min((call.started for call in dequeues if call.result is UNSET), default=math.inf)
    pairs = [(sent[value][0], dequeue) for value, dequeue in firsts.items()]
    earlier = sorted(pairs, key=lambda pair: pair[0].deadline, reverse=True)
    last_start = -math.inf
    for enqueue, dequeue in sorted(pairs, key=lambda pair: pair[0].started):
        while earlier and earlier[-1][0].deadline < enqueue.started:
            last_start = max(last_start, earlier.pop()[1].started)
        if dequeue.outcome is Outcome.SUCCEEDED and dequeue.ended < min(last_start, blind):
            yield dequeue
