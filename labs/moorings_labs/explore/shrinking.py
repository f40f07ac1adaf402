"""Makes a failing sequence shorter while its failure recurs. Pure, given the function that replays.

Each replay costs a new lab, so the likeliest reductions come first, and there are few of them.
Source of the halving: Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input" (2002).
"""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence

from .steps import SWAPS, Round, Step, count, swap_of

Rounds = Sequence[Round]
Replay = Callable[[Rounds], Rounds | None]
"""Returns the rounds up to the same failure, or None if it does not recur"""
SHORTEST_DURATION = 1
SHORT_ENOUGH = 2
DESTRUCTIVE = ("power-cut", "io-error", "kill", "delete-pod")


def shrink(rounds: Rounds, replay: Replay, has_time: Callable[[], bool]) -> Iterator[Rounds]:
    """Yield ever simpler sequences that have failed. A lab is not deterministic, so a long result gets a second try of each removal."""
    tries = Counter[str]()
    while has_time():
        for candidate, allowed_tries in _candidates(rounds):
            if tries[repr(candidate)] >= allowed_tries:
                continue
            tries[repr(candidate)] += 1
            failed = replay(candidate)
            if failed and count(failed) == count(rounds):  # a fault that is barely long enough would make the saved test unreliable
                failed = replay(candidate)
            if failed:
                rounds = failed
                yield rounds
            break
        else:
            return


def _candidates(rounds: Rounds) -> Iterator[tuple[Rounds, int]]:
    """The lab was well before the last round, so that one is the first suspect, perhaps on the backends that earlier swaps have left."""
    *earlier, last = rounds
    if earlier:
        yield [last], 1
        swaps = _last_swaps(earlier)
        if 0 < len(swaps) < count(earlier):
            yield [*swaps, last], 1
        yield [last], 2
    for candidate in _removals(rounds):
        yield candidate, 1
    if count(rounds) > SHORT_ENOUGH:
        for candidate in _removals(rounds):
            yield candidate, 2
    for candidate in _shortenings(rounds):
        yield candidate, 1


def _last_swaps(rounds: Rounds) -> list[Round]:
    swaps = {swap_of(step)[0]: step for steps in rounds for step in steps if step.kind in SWAPS}
    return [_from_zero([step]) for step in swaps.values()]


def _removals(rounds: Rounds) -> Iterator[Rounds]:
    *earlier, last = rounds
    size = (len(earlier) + 1) // 2
    while size:
        for start in range(0, len(earlier), size):
            yield [*earlier[:start], *earlier[start + size :], last]
        size //= 2
    for index in reversed(range(len(rounds))):
        steps = rounds[index]
        if len(steps) > 1:
            singles = [[step] for step in sorted(steps, key=_suspicion, reverse=True)]
            others = [[*steps[:place], *steps[place + 1 :]] for place in range(len(steps))]
            for rest in (*singles, *others):
                yield _with(rounds, index, _from_zero(rest))


def _suspicion(step: Step) -> tuple[bool, float]:
    """What destroys state comes first, and then what lasts long."""
    return step.kind in DESTRUCTIVE and "program" not in step.options, step.duration


def _shortenings(rounds: Rounds) -> Iterator[Rounds]:
    for index, steps in enumerate(rounds):
        for place, step in enumerate(steps):
            for shorter in _shorter(step):
                yield _with(rounds, index, sorted([*steps[:place], shorter, *steps[place + 1 :]], key=lambda each: each.at))


def _shorter(step: Step) -> Iterator[Step]:
    if step.duration > SHORTEST_DURATION:
        yield step.timed(step.at, SHORTEST_DURATION)
        yield step.timed(step.at, max(step.duration // 2, SHORTEST_DURATION))
    if step.at > SHORTEST_DURATION:
        yield step.timed(SHORTEST_DURATION, step.duration)


def _from_zero(steps: Round) -> Round:
    first = min(step.at for step in steps)
    return [step.timed(round(step.at - first, 1) or 0, step.duration) for step in steps]


def _with(rounds: Rounds, index: int, steps: Round) -> Rounds:
    return [*rounds[:index], steps, *rounds[index + 1 :]]
