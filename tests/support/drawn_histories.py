"""Histories of simulated clients, whose calls overlap and sometimes time out."""

from random import Random

from moorings_labs.explore import Register
from moorings_labs.explore.histories.calls import Call, Outcome


def timed_calls(random: Random, count: int, clients: int, unknown: float) -> list[tuple[Call, bool]]:
    """Return calls without an operation in the order of their effects, each with whether it has one. Some times are equal."""
    clocks = [0] * clients
    moments = []
    for _ in range(count):
        client = min(range(clients), key=clocks.__getitem__)
        started = clocks[client] + random.randrange(3)
        ended = clocks[client] = started + random.randrange(1, 12)
        is_unknown = random.random() < unknown
        call = Call("", started=started, ended=ended, outcome=Outcome.UNKNOWN if is_unknown else Outcome.SUCCEEDED)
        moments.append((random.uniform(started, ended + 20 * is_unknown), call, not is_unknown or random.random() < 0.5))
    return [(call, has_effect) for _, call, has_effect in sorted(moments, key=lambda moment: moment[0])]


def holding(history, calls):
    """Give a history some calls, which all lie in the past."""
    for call in calls:
        call.started -= 1e9
        call.ended -= 1e9
    history.calls = sorted(calls, key=lambda call: call.started)
    return history


def register(seed, count, *, clients=5, values=0, with_cas=False, unknown=0.05, keys=1, wrong_reads=0, **options) -> Register:
    """values: how many different ones there are, or 0 for a new one in each write. wrong_reads: get a recent value, which may be right."""
    random = Random(seed)
    past = {key: [None] for key in range(keys)}
    calls = timed_calls(random, count, clients, unknown)
    wrong = set(random.sample(range(count), wrong_reads))
    for number, (call, has_effect) in enumerate(calls):
        call.key = random.randrange(keys)
        own = past[call.key]
        call.operation = "read" if number in wrong else random.choice(("read", "write", "compare_and_set" if with_cas else "read"))
        if call.operation == "read":
            call.result = random.choice(own[-3:]) if number in wrong else own[-1]
            call.outcome = Outcome.FAILED if call.outcome is Outcome.UNKNOWN else call.outcome
            continue
        call.value = random.randrange(values) if values else number
        if call.operation == "compare_and_set":
            call.expected = random.choice(own[-2:])
            if call.expected != own[-1]:
                has_effect = False
                call.outcome = Outcome.FAILED if call.outcome is Outcome.SUCCEEDED else call.outcome
        if has_effect:
            own.append(call.value)
    return holding(Register(**options), [call for call, _ in calls])


def passes(history, *arguments) -> bool:
    try:
        history.check(*arguments)
    except AssertionError:
        return False
    return True
