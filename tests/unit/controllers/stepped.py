"""A controller on the real API in memory, stepped by the test: what it has not done after `settle`, it does not do."""

from datetime import UTC, datetime, timedelta

from moorings_core.kubernetes.controllers.framework import Cache, ControllerLoop
from moorings_core.ports.objects import key_of

from .simulator import Silent


class Stepped:
    def __init__(self, api, controller):
        self.client, self.recorder, self.seconds, self.keys = api.client, Silent(), 0.0, []
        self.caches = {watch.resource: Cache(watch.resource, self.clock) for watch in controller.watches()}
        self.seen = {resource: {} for resource in self.caches}
        self.loop = ControllerLoop(controller, self.caches, self.client, self.recorder, clock=self.clock, now=self.now)
        self.loop.subscribe()

    def clock(self):
        return self.seconds

    def now(self):
        return datetime.now(UTC) + timedelta(seconds=self.seconds)

    async def settle(self, after=0.0, stale=()):
        """Let time pass, then work until nothing is left; stale: resources whose cache gets no news."""
        self.seconds += after
        for _ in range(50):
            for resource in self.caches.keys() - set(stale):
                await self.deliver(resource)
            self.seconds += 0.05  # the back-off after a conflict
            batch = self.loop.plan()
            if not batch.keys:
                return
            self.keys += batch.keys
            await self.loop.apply(batch)
        raise AssertionError("does not come to rest")

    async def deliver(self, resource):
        before, now = self.seen[resource], {key_of(obj): obj for obj in (await self.client.list(resource)).items}
        for key in before.keys() | now.keys():
            if before.get(key) != now.get(key):
                self.caches[resource].observe(before.get(key), now.get(key))
        self.seen[resource] = now
