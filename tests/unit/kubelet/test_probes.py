"""Streaks of answers, and the probers that make verdicts of them."""

import asyncio
from types import SimpleNamespace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.base import patience
from moorings_core.kubernetes.kubelet.handlers import HandlerError, HandlerResult
from moorings_core.kubernetes.kubelet.pod_actions import ProbeView
from moorings_core.kubernetes.kubelet.probes import ContainerProbes, ProberManager, Streak, reported, step

from .builders import container

NOTHING = ProbeView()
AT_ONCE = {"periodSeconds": 0, "failureThreshold": 1}


@given(st.lists(st.booleans(), max_size=30), st.integers(1, 4), st.integers(1, 4))
def test_a_probe_result_changes_after_its_threshold(answers, successes, failures):
    streak, expected = Streak(), None
    for position, answer in enumerate(answers):
        streak = step(streak, answer, successes, failures)
        needed = successes if answer else failures
        if answers[max(position - needed + 1, 0) : position + 1] == [answer] * needed:
            expected = answer
        assert streak.result is expected


class Asked:
    """A container whose probes are answered by the test; what its view becomes is waited for."""

    def __init__(self, answers, known, **probes):
        self.answers, self.changes, self.told = answers, asyncio.Queue(), []
        self.probes = ContainerProbes(container(**probes), self.check, self.changed, self.report, known)

    async def check(self, probe):
        await asyncio.sleep(0)
        answer = self.answers[probe["name"]]
        if isinstance(answer, Exception):
            raise answer
        return answer if isinstance(answer, HandlerResult) else HandlerResult(answer, "seen")

    def changed(self):
        self.changes.put_nowait(self.probes.view)

    def report(self, reason, message):
        self.told.append((reason, message))

    async def next(self):
        return await patience.wait_for(self.changes.get(), 5)


@pytest.fixture
async def ask():
    made = []

    def make(answers, known=NOTHING, **probes):
        made.append(Asked(answers, known, **{kind: {"name": name, **AT_ONCE} for kind, name in probes.items()}))
        return made[-1]

    yield make
    for one in made:
        one.probes.stop()


async def test_readiness_can_change_in_both_directions(ask):
    asked = ask({"r": True}, readinessProbe="r")
    assert asked.probes.view == ProbeView(started=True, ready=False, alive=None)
    assert (await asked.next()).ready is True
    asked.answers["r"] = False
    assert (await asked.next()).ready is False


async def test_liveness_and_readiness_wait_for_the_startup_probe(ask):
    answers = {"s": True, "r": True, "l": False}
    asked = ask(answers, startupProbe="s", readinessProbe="r", livenessProbe="l")
    first = await asked.next()
    assert (first.started, first.ready, first.alive) == (True, False, None)
    seen = {(await asked.next()).alive, (await asked.next()).alive}
    assert False in seen
    assert set(asked.told) == {("Unhealthy", "Liveness probe failed: seen")}


async def test_a_failed_startup_probe_is_the_end_of_the_run(ask):
    asked = ask({"s": False, "l": True}, startupProbe="s", livenessProbe="l")
    assert await asked.next() == ProbeView(started=False, ready=False, alive=False)


async def test_a_probe_that_could_not_be_carried_out_changes_nothing(ask):
    asked = ask({"r": True, "l": HandlerError("no way")}, readinessProbe="r", livenessProbe="l")
    assert (await asked.next()).ready is True
    asked.answers["r"] = HandlerError("no way")
    told = ("Unhealthy", "Readiness probe errored and resulted in unknown state: no way")
    while told not in asked.told:
        await asyncio.sleep(0)
    assert asked.probes.view == ProbeView(started=True, ready=True, alive=None)


async def test_a_success_with_a_warning_is_a_success(ask):
    asked = ask({"r": HandlerResult(True, "elsewhere", warning=True)}, readinessProbe="r")
    assert (await asked.next()).ready is True
    assert asked.told[0] == ("ProbeWarning", "Readiness probe warning: elsewhere")


async def test_a_run_that_was_ready_stays_so_when_the_agent_starts_until_its_probes_decide(ask):
    asked = ask({"s": False, "r": False}, ProbeView(started=True, ready=True), startupProbe="s", readinessProbe="r")
    assert asked.probes.view == ProbeView(started=True, ready=True)
    assert await asked.next() == ProbeView(started=True, ready=False)


def test_what_an_earlier_agent_found_out_holds_for_the_same_run_alone():
    status = {"name": "main", "containerID": "containerd://a1", "started": True, "ready": True}
    pod = {"status": {"containerStatuses": [status], "conditions": [{"type": "Ready", "status": "True"}]}}
    assert reported(pod, "a1") == ProbeView(started=True, ready=True)
    assert reported(pod, "b2") == reported({}, "a1") == NOTHING
    pod["status"]["conditions"][0]["status"] = "False"  # its node was lost meanwhile
    assert reported(pod, "a1") == ProbeView(started=True, ready=False)


async def test_a_probe_that_a_pause_has_overlapped_does_not_count():
    asked, answers = asyncio.Queue(), asyncio.Queue()

    async def probe(*_):
        asked.put_nowait(None)
        return await answers.get()

    manager = ProberManager(SimpleNamespace(probe=probe), None, None, lambda uid: None)
    probes = manager._prober({"metadata": {"uid": "1"}}, container(livenessProbe=AT_ONCE), "id", "")
    async with asyncio.timeout(10):
        await asked.get()
        with manager.suspended("1"):
            answers.put_nowait(HandlerResult(False, "timed out"))
        await asked.get()
    probes.stop()
    assert probes.view.alive is None
