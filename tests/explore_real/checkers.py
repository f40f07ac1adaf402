"""Times the checkers of histories at two sizes: `python -m tests.explore_real.checkers`. The exit code is 1 if one misses its mark."""

import sys
import time
from collections import deque
from functools import partial
from random import Random

from moorings_labs.explore import Counter, Queue, Set
from moorings_labs.explore.histories.calls import Outcome
from tests.support.drawn_histories import holding, register, timed_calls

CALLS = 100_000
MAX_SECONDS = 10
MAX_GROWTH = 15
CLIENTS = 10
UNKNOWN = 0.01


def of_additions(kind, operation, count):
    calls = [call for call, _ in timed_calls(Random(1), count, CLIENTS, UNKNOWN)]
    added = deque()
    for number, call in enumerate(calls):
        if number % 2 and kind is not Set and call.outcome is Outcome.SUCCEEDED:
            call.operation = "read" if kind is Counter else "dequeue"
            call.result = len(added) if kind is Counter else added.popleft()
        else:
            call.operation = operation
            call.value = 1 if kind is Counter else number
            added.append(number)
    history = holding(Queue(ordered=True) if kind is Queue else kind(), calls)
    return partial(history.check, len(added) if kind is Counter else added)


def of_register(count, **shape):
    return register(1, count, clients=CLIENTS, unknown=UNKNOWN, seconds=MAX_SECONDS * MAX_GROWTH, **shape).check


CHECKS = {
    "set": partial(of_additions, Set, "add"),
    "queue": partial(of_additions, Queue, "enqueue"),
    "counter": partial(of_additions, Counter, "add"),
    "register": of_register,
    "register with compare-and-set": partial(of_register, with_cas=True),
}


def seconds_of(check) -> float:
    start = time.perf_counter()
    check()
    return time.perf_counter() - start


def main() -> None:
    misses = 0
    for name, prepare in CHECKS.items():
        small = seconds_of(prepare(CALLS))
        large = seconds_of(prepare(10 * CALLS))
        misses += small > MAX_SECONDS or large > MAX_GROWTH * small
        print(f"{name}: {CALLS:,} calls in {small:.2f} s, ten times as many in {large:.2f} s ({large / small:.1f} times)", flush=True)
    sys.exit(bool(misses))


main()
