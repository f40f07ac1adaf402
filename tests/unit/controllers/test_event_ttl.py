"""Events end an hour after their last write, and there are never many more than the limit."""

import asyncio
import time

import pytest

from moorings_core.client.resources import EVENTS
from moorings_core.kubernetes.controllers import event_ttl
from moorings_testing import until


class Events:
    def __init__(self, client):
        self.client, self.ahead = client, 0

    def clock(self):
        return time.time() + self.ahead

    async def create(self, *names):
        for name in names:
            about = {"kind": "Pod", "namespace": "default", "name": "a"}
            await self.client.create(EVENTS, {"metadata": {"name": name, "namespace": "default"}, "involvedObject": about})

    async def until_left(self, *names):
        async def are_left():
            return [each["metadata"]["name"] for each in (await self.client.list(EVENTS)).items] == sorted(names)

        await until(are_left)


@pytest.fixture
async def events(api, monkeypatch):
    monkeypatch.setattr(event_ttl, "PERIOD", 0.01)
    made = Events(api.client)
    await made.create("from-before")
    controller = event_ttl.EventTtl(api.client, made.clock)
    running = asyncio.create_task(controller.run())
    made.known = lambda: controller._written
    await until(made.known)
    yield made
    running.cancel()
    await asyncio.gather(running, return_exceptions=True)


async def test_an_event_that_is_written_again_lasts_an_hour_from_then(events):
    await events.create("repeated", "single")
    await until(lambda: len(events.known()) == 3)
    events.ahead = 3000
    await events.client.patch(EVENTS, "repeated", "default", {"count": 2})
    await until(lambda: list(events.known())[-1].name == "repeated")
    events.ahead = 3700
    await events.until_left("repeated")
    events.ahead = 6700
    await events.until_left()


async def test_beyond_the_limit_the_oldest_go(events, monkeypatch):
    monkeypatch.setattr(event_ttl, "MAX_EVENTS", 2)
    await events.create(*(f"e{number}" for number in range(250)))
    await events.until_left("e248", "e249")
