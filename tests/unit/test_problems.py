"""A failing component shows on its Node, as an Event and in the cluster's status, until it works again."""

import asyncio
from functools import partial

import pytest

from moorings_core.base import problems, supervise
from moorings_core.base.monitoring import problem_watch
from moorings_core.client import problem_reports
from moorings_core.client.events import EventRecorder
from moorings_core.client.resources import EVENTS, NODES
from moorings_core.health import cluster_findings
from moorings_core.processes.standalone.status import Status
from moorings_testing import node, until


@pytest.fixture(autouse=True)
def new_process(monkeypatch):
    monkeypatch.setattr(problems, "_messages", {})
    monkeypatch.setattr(problem_reports, "PERIOD_SECONDS", 0.01)
    monkeypatch.setattr(supervise, "RECOVERED_SECONDS", 0.05)


async def test_a_crash_is_published_and_cleared_after_recovery(api):
    await api.create(node("n1"))
    events = EventRecorder(api.client, "kubelet", "n1")
    write = partial(problem_reports.write_node_condition, api.client, "n1")
    installed = asyncio.Event()

    async def gateway():
        if not installed.is_set():
            raise OSError("no\nhaproxy")
        await asyncio.Event().wait()

    async def status_is(*texts):
        return tuple(finding.text for finding in cluster_findings.nodes([await api.client.get(NODES, "n1")]) if finding.advice) == texts

    async def recorded():
        return [(event["involvedObject"]["name"], event["reason"], event["message"]) for event in (await api.client.list(EVENTS)).items]

    await write({"dns": "of the previous process"})
    components = {"gateway": gateway, "events": events.run, "problems": partial(problem_reports.publish_problems, write, events)}
    async with asyncio.TaskGroup() as tasks:
        running = tasks.create_task(supervise.run_all(components))
        await until(partial(status_is, "n1: gateway: OSError: no haproxy"))
        assert await until(recorded) == [("n1", "ComponentFailed", "gateway: OSError: no haproxy")]
        installed.set()
        await until(status_is)
        running.cancel()
    assert problem_reports.CONDITION not in str((await api.client.get(NODES, "n1"))["status"])


async def test_a_removed_component_takes_only_its_own_problem_along():
    problems.report("storage", "the pool is full")
    drivers = supervise.ChangingComponents("storage")
    await drivers.keep({"one": partial(asyncio.sleep, 0)})
    await until(lambda: problems.current() == {"storage": "it exited unexpectedly; the pool is full"})
    await drivers.keep({})
    assert problems.current() == {"storage": "the pool is full"}


def test_what_is_shown_is_bounded():
    for number in range(100):
        problems.report(str(number), "x" * 10_000)
    assert [len(message) for message in problems.current().values()] == [problems.MAX_MESSAGE] * problems.MAX_COMPONENTS


@pytest.mark.parametrize(
    ("grace", "expected"), [(0, [None, "down", "its state can't be read: broken", None]), (60, [None, None, None, None])]
)
async def test_a_watch_reports_failures_that_outlast_its_grace(monkeypatch, grace, expected):
    monkeypatch.setattr(problem_watch, "GRACE_SECONDS", grace)
    monkeypatch.setattr(problem_watch, "RECHECK_SECONDS", 0)
    reported = []

    async def probe():
        reported.append(problems.current().get("bgp"))
        if len(reported) == 2:
            raise OSError("broken")
        return "" if len(reported) == 3 else "down"

    async with asyncio.TaskGroup() as tasks:
        watching = tasks.create_task(problem_watch.watch("bgp", probe, 0))
        await until(lambda: len(reported) > 4)
        watching.cancel()
    assert reported[:4] == expected
    assert not problems.current()


def test_a_standalone_process_counts_its_problems_as_a_server_does():
    problems.report("ceph", "no monitor answers")
    value_of = partial(Status().registry.get_sample_value, "moorings_health_problems")
    assert (value_of({"topic": "storage"}), value_of({"topic": "bgp"})) == (1, 0)
