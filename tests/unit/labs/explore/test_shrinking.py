from random import Random

import pytest

from moorings_labs.explore import Step
from moorings_labs.explore.shrinking import shrink
from moorings_labs.explore.steps import count

PARTITION = Step("partition", "sts/db", at=1.5, duration=16)
POWER_CUT = Step("power-cut", "node-2", at=4, duration=8)
SWAP = Step("swap-proxy", "ebpf", at=1)


def noise(number, at=0):
    return Step("delay", f"node-{number}", at=at, duration=2)


def history(*middle):
    earlier = [[noise(number), noise(-number, 1)] for number in range(1, 10)]
    earlier[4] += middle
    return [*earlier, [noise(0), PARTITION, POWER_CUT, noise(99, 5)]]


def needs_both(steps):
    durations = {step.kind: step.duration for step in steps}
    return durations.get("partition", 0) >= 4 and "power-cut" in durations


def shrunk(rounds, fails):
    replays = []

    def replay(candidate):
        replays.append(candidate)
        return candidate if fails(candidate) else None

    return [rounds, *shrink(rounds, replay, lambda: True)][-1], len(replays)


def test_steps_are_removed_and_shortened():
    result, replays = shrunk(history(), lambda rounds: needs_both(rounds[-1]))
    assert result == [[PARTITION.timed(0, 4), POWER_CUT.timed(1, 1)]]
    assert replays < 27


def test_a_single_step_takes_few_replays():
    result, replays = shrunk(history(), lambda rounds: any(step.kind == "power-cut" for step in rounds[-1]))
    assert result == [[POWER_CUT.timed(0, 1)]]
    assert replays == 4


def test_a_duration_that_fails_only_now_and_then_is_not_kept():
    outcomes = iter([True, False])

    def fails(rounds):
        duration = rounds[0][0].duration
        return duration > 2 or (duration == 2 and next(outcomes))

    assert shrunk([[PARTITION.timed(0, 8)]], fails)[0] == [[PARTITION.timed(0, 4)]]


@pytest.mark.parametrize("cause", [SWAP, Step("kill", "node-1", at=1)])
def test_a_cause_in_an_earlier_round_stays(cause):
    def fails(rounds):
        return any(step.kind == cause.kind for steps in rounds[:-1] for step in steps) and needs_both(rounds[-1])

    result, _ = shrunk(history(cause), fails)
    assert [[step.kind for step in steps] for steps in result] == [[cause.kind], ["partition", "power-cut"]]


@pytest.mark.parametrize("seed", range(20))
def test_a_failure_that_recurs_seven_times_in_ten_still_shrinks(seed):
    random = Random(seed)
    result, _ = shrunk(history(), lambda rounds: needs_both(rounds[-1]) and random.random() < 0.7)
    assert count(result) <= 4
    assert needs_both(result[-1])


def test_one_that_never_recurs_stays_whole():
    assert shrunk(history(), lambda rounds: False)[0] == history()


def test_it_stops_when_the_time_is_over():
    turns = iter([True, False])
    assert list(shrink(history(), lambda rounds: rounds, lambda: next(turns))) == [history()[-1:]]
