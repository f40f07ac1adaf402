"""The checkers accept what a correct system could have done, and name what it could not."""

import asyncio
import time
from collections import deque
from random import Random

import pytest
from tests.support import drawn_histories
from tests.support.drawn_histories import holding, passes, timed_calls

from moorings_labs.explore import Counter, Queue, Register, Set, Undecided
from moorings_labs.explore.histories import calls, linearizability
from moorings_labs.explore.histories.calls import UNSET, Outcome, Turn

SHAPES = [{}, {"with_cas": True}, {"values": 3}, {"values": 3, "with_cas": True}]


def done(block, result=UNSET):
    with block as call:
        call.result = result
    return call


def timed_out(block, error=TimeoutError, result=UNSET):
    with pytest.raises(error), block as call:
        call.result = result
        raise error
    return call


def test_a_block_records_its_outcome():
    numbers = Set(failures=ConnectionRefusedError)
    with numbers.add() as refused:
        refused.fail()
    made = [done(numbers.add()), timed_out(numbers.add()), timed_out(numbers.add(), ConnectionRefusedError), refused]
    made.append(timed_out(numbers.add(), asyncio.CancelledError))
    assert [call.outcome for call in made] == ["succeeded", "unknown", "failed", "failed", "unknown"]
    assert sorted(call.value for call in made) == [1, 2, 3, 4, 5]


@pytest.mark.parametrize(("result", "message"), [(UNSET, "has to set the `result`"), ([1], "unhashable")])
def test_a_read_needs_a_result(result, message):
    with pytest.raises(TypeError, match=message):
        done(Register().read("a"), result)


@pytest.mark.parametrize(
    ("elements", "message"),
    [
        (["kept"], ""),
        (["kept", "unknown", "perhaps removed"], ""),
        ([], r"1 lost: add\('kept'\) \(3 additions were acknowledged\)"),
        (["kept", "kept"], r"1 duplicated: add\('kept'\)"),
        (["kept", "removed"], r"1 resurrected: remove\('removed'\)"),
        (["kept", "refused"], r"1 unexpected: read\(\) = 'refused'"),
    ],
)
def test_a_set(elements, message):
    numbers = Set(failures=ConnectionRefusedError)
    for value in ("kept", "removed", "perhaps removed"):
        done(numbers.add(value))
    done(numbers.remove("removed"))
    timed_out(numbers.remove("perhaps removed"))
    timed_out(numbers.add("unknown"))
    timed_out(numbers.add("refused"), ConnectionRefusedError)
    assert passes(numbers, elements) == (not message)
    assert len(numbers.culprits) == bool(message)
    if message:
        with pytest.raises(AssertionError, match=message):
            numbers.check(elements)
        assert passes(numbers, ["kept"]) and not numbers.culprits


def test_a_check_may_miss_what_was_added_since_it_began():
    numbers = Set()
    done(numbers.add())
    token = calls.turn.set(Turn("check", time.monotonic()))
    try:
        done(numbers.add())
        with numbers.add():
            assert [passes(numbers, seen) for seen in ([1], [1, 2, 3], [2])] == [True, True, False]
    finally:
        calls.turn.reset(token)


@pytest.mark.parametrize(
    ("options", "taken", "remaining", "message"),
    [
        ({}, [2, 1, None], [3], ""),
        ({}, [1, UNSET], [3], ""),
        ({}, [1], [3], r"1 lost: enqueue\(2\)"),
        ({}, [UNSET], [3], "2 lost"),
        ({}, [1, 2, 2], [3], r"1 duplicated: dequeue\(\) = 2"),
        ({}, [1, 2, 3], [3], "1 duplicated"),
        ({"at_least_once": True, "ordered": True}, [1, 2, 1], [3], ""),
        ({}, [1, 2, 3, 9], [], "1 unexpected"),
        ({"ordered": True}, [2, 1], [3], r"1 reordered: dequeue\(\) = 2"),
        ({"ordered": True}, [3], [1, 2], r"1 reordered: dequeue\(\) = 3"),
        ({"ordered": True}, [], [1, 3, 2], r"1 reordered: read\(\) = 3"),
        ({"ordered": True, "at_least_once": True}, [UNSET, 2, 1], [3], ""),
    ],
)
def test_a_queue(options, taken, remaining, message):
    messages = Queue(**options)
    for _ in range(3):
        done(messages.enqueue())
    for value in taken:
        timed_out(messages.dequeue()) if value is UNSET else done(messages.dequeue(), value)
    assert passes(messages, remaining) == (not message)
    if message:
        with pytest.raises(AssertionError, match=message):
            messages.check(remaining)


def test_a_counter():
    visits = Counter()
    done(visits.add(5))
    timed_out(visits.add(2))
    timed_out(visits.add(-1))
    assert [value for value in (None, *range(10)) if passes(visits, value)] == [4, 5, 6, 7]
    done(visits.read(), 3)
    with pytest.raises(AssertionError, match=r"1 too low.*had to be from 4 to 7"):
        visits.check()


@pytest.mark.parametrize("seed", range(10))
def test_correct_sets_queues_and_counters_pass(seed):
    random = Random(seed)
    members = set()
    drawn = timed_calls(random, 200, 5, 0.1)
    for call, has_effect in drawn:
        call.operation = random.choice(("add", "remove"))
        call.value = random.randrange(60)
        if has_effect:
            (members.add if call.operation == "add" else members.discard)(call.value)
    history = holding(Set(), [call for call, _ in drawn])
    assert passes(history, members) and not passes(history, [])

    waiting = deque()
    drawn = timed_calls(random, 200, 5, 0.05)
    for number, (call, has_effect) in enumerate(drawn):
        call.operation = random.choice(("enqueue", "dequeue"))
        if call.operation == "enqueue":
            call.value = number
            waiting.extend([number] if has_effect else [])
        elif has_effect:
            message = waiting.popleft() if waiting else None
            call.result = message if call.outcome is Outcome.SUCCEEDED else UNSET
    history = holding(Queue(ordered=True), [call for call, _ in drawn])
    assert passes(history, waiting) and not passes(history, [*waiting, -1])

    total = 0
    drawn = timed_calls(random, 200, 5, 0.1)
    for call, has_effect in drawn:
        call.operation = random.choice(("add", "read"))
        call.value = random.randrange(-3, 4)
        call.result = total
        total += call.value if has_effect and call.operation == "add" else 0
    history = holding(Counter(), [call for call, _ in drawn])
    assert passes(history, total) and not passes(history, total + 1000)


def has_an_order(remaining, value=None):
    """The definition, by trying every order."""
    if all(call.outcome is Outcome.UNKNOWN for call in remaining):
        return True
    for call in remaining:
        needed = call.result if call.operation == "read" else call.expected
        may_be_first = all(other.deadline >= call.started for other in remaining) and needed in (UNSET, value)
        others = [other for other in remaining if other is not call]
        if may_be_first and has_an_order(others, value if call.operation == "read" else call.value):
            return True
    return False


@pytest.mark.parametrize("shape", SHAPES, ids=str)
def test_a_register_agrees_with_the_definition(shape):
    verdicts = []
    for seed in range(300):
        history = drawn_histories.register(seed, 9, clients=2 + seed % 2, unknown=0.2, wrong_reads=2, **shape)
        verdicts.append(passes(history))
        assert verdicts[-1] == has_an_order([call for call in history.calls if call.outcome is not Outcome.FAILED]), seed
    assert 20 < sum(verdicts) < 280


def test_a_stale_read_is_marked_with_the_writes_before_it():
    keys = Register()
    made = [done(keys.write("a")), done(keys.write("a")), done(keys.read("a"), 1)]
    done(keys.read("b"), None)
    with pytest.raises(AssertionError, match=r"write\('a', 1\), write\('a', 2\), read\('a'\) = 1"):
        keys.check()
    assert list(keys.culprits) == made


def test_a_checker_without_time_or_memory_is_undecided_but_hides_no_finding(monkeypatch):
    history = drawn_histories.register(1, 100, values=3, seconds=0)
    with pytest.raises(Undecided, match=r"the key 0 of register.*limit of 0 s"):
        history.check()
    done(history.read("other"), "never written")
    assert not passes(history)
    monkeypatch.setattr(linearizability, "MAX_STATES", 5)
    with pytest.raises(Undecided, match="limit of 5 states"):
        drawn_histories.register(1, 100, values=3).check()


def test_a_full_history_is_undecided(monkeypatch):
    monkeypatch.setattr(calls, "MAX_CALLS", 2)
    numbers = Set()
    for _ in range(3):
        done(numbers.add())
    with pytest.raises(Undecided, match="limit of 2 calls"):
        numbers.check([1, 2, 3])
