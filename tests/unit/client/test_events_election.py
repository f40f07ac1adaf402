"""Events are counted, combined and never block; of two candidates one leads, and a leader that cannot renew stops."""

from __future__ import annotations

import asyncio
import tracemalloc

import pytest

from moorings_core.base import patience
from moorings_core.client.events import BURST, MAX_QUEUE, EventRecorder
from moorings_core.client.leader_election import LeaderElector
from moorings_core.client.resources import EVENTS, LEASES
from moorings_core.ports.errors import Forbidden, ServiceUnavailable
from tests.unit.controllers.simulator import Api

POD = {"kind": "Pod", "apiVersion": "v1", "metadata": {"name": "p", "namespace": "d", "uid": "u", "resourceVersion": "7"}}


class Client:
    """The simulator's API as far as recorders and electors need a client; `broken` answers every call."""

    def __init__(self, api: Api | None = None) -> None:
        self.api, self.broken = api or Api(), None

    async def _call(self, method, *arguments):
        await asyncio.sleep(0)
        if self.broken:
            raise self.broken
        return method(*arguments)

    async def get(self, resource, name, namespace=""):
        return await self._call(self.api.read, resource, name, namespace)

    async def create(self, resource, obj, **_):
        return await self._call(self.api.create, resource, obj)

    async def update(self, resource, obj, **_):
        return await self._call(self.api.update, resource, obj)

    async def patch(self, resource, name, namespace, patch, **_):
        current = await self._call(self.api.read, resource, name, namespace)
        return self.api.update(resource, {**current, **patch})


class Recording:
    """A recorder that runs within a block."""

    def __init__(self, client, **options):
        self.recorder = EventRecorder(client, "kubelet", "n1", **options)

    async def __aenter__(self):
        self.task = asyncio.create_task(self.recorder.run())
        return self.recorder

    async def __aexit__(self, *_):
        self.task.cancel()
        await asyncio.gather(self.task, return_exceptions=True)


async def test_an_event_is_recorded_once_per_interval_when_it_repeats():
    client, now = Client(), [0.0]
    async with Recording(client, clock=lambda: now[0]) as recorder:
        for second, text in ((0, "a"), (1, "a"), (1, "b"), (29, "a"), (30, "a")):
            now[0] = float(second)
            recorder.event(POD, "Warning", "Failed", text, every=30)
        await recorder.flush()
    assert {e["message"]: e["count"] for e in client.api.all(EVENTS)} == {"a": 2, "b": 1}


async def test_a_backlog_is_written_in_batches_and_whole(api):
    async with Recording(api.client) as recorder:
        for number in range(300):
            about = {**POD, "metadata": {"name": f"p{number // 2}", "namespace": "default"}}
            recorder.event(about, "Normal", "Scheduled", "there")
        await recorder.flush(timeout=30)
    assert [each["count"] for each in (await api.client.list(EVENTS, "default")).items] == [2] * 150


async def test_a_repeated_event_increments_its_count():
    client = Client()
    async with Recording(client) as recorder:
        for _ in range(3):
            recorder.event(POD, "Warning", "BackOff", "again")
        recorder.event(POD, "Normal", "Pulled", "image is there")
        await recorder.flush()
    found = {e["reason"]: e for e in client.api.all(EVENTS)}
    assert found["BackOff"]["count"] == 3 and found["Pulled"]["count"] == 1
    event = found["BackOff"]
    assert event["involvedObject"] == {
        "kind": "Pod",
        "apiVersion": "v1",
        "name": "p",
        "namespace": "d",
        "uid": "u",
        "resourceVersion": "7",
    }
    assert event["source"] == {"component": "kubelet", "host": "n1"} and event["metadata"]["namespace"] == "d"
    assert event["metadata"]["name"].startswith("p.") and event["firstTimestamp"] <= event["lastTimestamp"]


async def test_an_expired_event_is_created_again():
    client = Client()
    async with Recording(client) as recorder:
        recorder.event(POD, "Normal", "R", "m")
        await recorder.flush()
        (first,) = client.api.all(EVENTS)
        client.api.delete(EVENTS, first["metadata"]["name"], "d")
        recorder.event(POD, "Normal", "R", "m")
        await recorder.flush()
    assert [e["count"] for e in client.api.all(EVENTS)] == [1]


async def test_similar_events_are_combined():
    client = Client()
    async with Recording(client) as recorder:
        for number in range(20):
            recorder.event(POD, "Warning", "Failed", f"message {number}")
        await recorder.flush()
    found = client.api.all(EVENTS)
    assert len(found) == 11
    (combined,) = [e for e in found if e["count"] > 1]
    assert combined["count"] == 10


async def test_events_of_one_object_are_rate_limited():
    client, now = Client(), [0.0]
    async with Recording(client, clock=lambda: now[0]) as recorder:
        for number in range(100):
            recorder.event(POD, "Normal", f"R{number}", "m")
        recorder.event({**POD, "metadata": {"name": "other", "namespace": "d"}}, "Normal", "R", "m")
        await recorder.flush()
        assert len(client.api.all(EVENTS)) == BURST + 1 and recorder.dropped == 100 - BURST
        now[0] = 301.0
        recorder.event(POD, "Normal", "Later", "m")
        await recorder.flush()
    assert len(client.api.all(EVENTS)) == BURST + 2


async def test_the_event_queue_never_blocks_and_is_bounded():
    client = Client()
    recorder = EventRecorder(client, "c")
    for number in range(MAX_QUEUE + 5):
        recorder.event({**POD, "metadata": {"name": f"p{number}"}}, "Normal", "R", "text")
    assert recorder.dropped == 5
    with pytest.raises(TimeoutError):
        await recorder.flush(timeout=0.01)


@pytest.mark.parametrize("error", [Forbidden("namespace is going"), ServiceUnavailable("no")])
async def test_an_event_that_cannot_be_written_is_dropped(error):
    client = Client()
    client.broken = error
    async with Recording(client) as recorder:
        recorder.event(POD, "Normal", "R", "m")
        await recorder.flush()
        client.broken = None
        recorder.event(POD, "Normal", "R", "m")
        await recorder.flush()
    assert len(client.api.all(EVENTS)) == 1


def elector(client, identity, duration=0.4, renew=0.25):
    return LeaderElector(client, "x", identity, duration=duration, renew=renew, retry=0.02)


class Worker:
    """Work that says when it runs."""

    def __init__(self, log, name):
        self.log, self.name, self.started, self.stopped = log, name, asyncio.Event(), asyncio.Event()

    async def __call__(self):
        self.log.append(f"+{self.name}")
        self.started.set()
        try:
            await asyncio.Event().wait()
        finally:
            self.log.append(f"-{self.name}")
            self.stopped.set()


async def stop(*tasks):
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


async def test_a_second_candidate_becomes_leader_when_the_first_resigns():
    api, log = Api(), []
    a, b = Worker(log, "a"), Worker(log, "b")
    first = asyncio.create_task(elector(Client(api), "a").run(a))
    await patience.wait_for(a.started.wait(), 5)
    second = asyncio.create_task(elector(Client(api), "b").run(b))
    await asyncio.sleep(0.6)  # longer than the lease: it is being renewed
    assert log == ["+a"]
    await stop(first)
    await patience.wait_for(b.started.wait(), 5)
    assert log == ["+a", "-a", "+b"]
    lease = api.read(LEASES, "x", "kube-system")
    assert lease["spec"]["holderIdentity"] == "b" and lease["spec"]["leaseTransitions"] == 1
    await stop(second)
    assert api.read(LEASES, "x", "kube-system")["spec"]["holderIdentity"] == ""


@pytest.mark.slow
async def test_a_partitioned_leader_stops_before_the_next_one_starts():
    api, log = Api(), []
    a, b = Worker(log, "a"), Worker(log, "b")
    cut, patient = Client(api), {"duration": 1.5, "renew": 0.3}  # a busy machine may stop the first for a second
    first = asyncio.create_task(elector(cut, "a", **patient).run(a))
    await patience.wait_for(a.started.wait(), 5)
    second = asyncio.create_task(elector(Client(api), "b", **patient).run(b))
    cut.broken = ServiceUnavailable("network is gone")
    await patience.wait_for(b.started.wait(), 5)
    assert log == ["+a", "-a", "+b"]
    cut.broken = None
    await asyncio.sleep(0.1)
    assert log == ["+a", "-a", "+b"], "back on the network it waits its turn"
    await stop(first, second)


async def test_an_error_of_the_leader_s_work_ends_the_election():
    async def work():
        raise ValueError("broken")

    with pytest.raises(ValueError, match="broken"):
        await patience.wait_for(elector(Client(), "a").run(work), 5)


def test_lease_durations_that_allow_two_leaders_are_rejected():
    with pytest.raises(ValueError, match="renew < duration"):
        LeaderElector(Client(), "x", "a", duration=5, renew=5, retry=1)


async def test_what_is_remembered_of_an_event_is_small():
    class Discarding:
        async def create(self, resource, event):
            return event

    recorder, count = EventRecorder(Discarding(), "kubelet", "n1"), 500
    running = asyncio.create_task(recorder.run())
    tracemalloc.start()
    try:
        for number in range(count):
            recorder.event({"metadata": {"name": f"pod-{number}", "uid": f"{number:36}"}}, "Normal", "Pulled", f"{number:500}")
            await recorder.flush()
        held, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
        running.cancel()
        await asyncio.wait([running])
    assert held / count < 1000
