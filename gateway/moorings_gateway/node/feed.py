"""Gives the changes of fragments and EndpointSlices to a data plane, as many at once as have come."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from functools import partial

from moorings_core.base.polling import is_set_within
from moorings_core.base.threads import run_to_completion
from moorings_core.client.informer import Informer
from moorings_core.client.resources import ENDPOINT_SLICES, SECRETS
from moorings_core.ports.gateway import NAMESPACE
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Key, Object, key_of
from moorings_gateway import model
from moorings_gateway.resources import FRAGMENT
from moorings_gateway.routing_table import Changes, RoutingTable

from .endpoints import Endpoints, trim_slice
from .sources import SourceWatch

TICK_SECONDS = 0.25
SYNC_SECONDS = 600
SOURCE_SECONDS = 10.0
PAGE = 500
Pending = dict[Key, Object | None]
Sync = Callable[[RoutingTable, Endpoints, Changes, set[str]], Awaitable[None]]


class Feed:
    """frontends: those that the data plane has been given; `table` may be ahead, and changes in a thread."""

    def __init__(self, context: NodeContext) -> None:
        self.table = RoutingTable()
        self.endpoints = Endpoints(["IPv6" if ":" in address else "IPv4" for address in context.addresses])
        self.frontends: dict[str, model.Frontend] = {}
        self._wake = asyncio.Event()
        self._synced = asyncio.Condition()
        self._informers = (
            Informer(context.client, SECRETS, NAMESPACE, fields=f"type={FRAGMENT}", transform=_trim_secret, page=PAGE),
            Informer(context.client, ENDPOINT_SLICES, transform=trim_slice, page=PAGE),
        )
        self._sources = SourceWatch(context)
        self._pending: list[Pending] = [{}, {}]
        for number, informer in enumerate(self._informers):
            informer.on_change(partial(self._changed, number))

    async def run(self, sync: Sync) -> None:
        """Call `sync` after changes and at every tick, until cancelled."""
        async with self._following():
            while True:
                self._wake.clear()
                async with self._synced:
                    changes, services = await self._take_pending()
                    await sync(self.table, self.endpoints, changes, services)
                    if changes.frontends:
                        self.frontends = dict(self.table.frontends)
                    self._synced.notify_all()
                await is_set_within(self._wake, TICK_SECONDS)

    async def load(self) -> None:
        """Fill table and endpoints once."""
        async with self._following():
            await self._take_pending()

    async def await_sources(self) -> None:
        """Wait a while for the gateway's own addresses: backends that admit it by a selector drop its node's. Call it within a sync."""
        with suppress(TimeoutError):  # the pod network reports why there are none
            async with asyncio.timeout(SOURCE_SECONDS):
                while not self.endpoints.sources.addresses:
                    await asyncio.sleep(TICK_SECONDS)
                    self.endpoints.sources = self._sources.current()

    async def until(self, condition: Callable[[], bool]) -> None:
        """Wait for a condition, which is tested between syncs."""
        async with self._synced:
            await self._synced.wait_for(condition)

    def inject(self, key: Key, fragment: model.Fragment | None, piece: Object | None) -> None:
        """Set or remove a fragment and a trimmed EndpointSlice that only this node has."""
        self._pending[0][key] = None if fragment is None else {"metadata": key._asdict(), "data": model.encode(fragment)}
        self._pending[1][key] = piece
        self._wake.set()

    def is_current(self, key: Key) -> bool:
        """Whether the last change of a fragment has been taken in."""
        return key not in self._pending[0]

    @asynccontextmanager
    async def _following(self) -> AsyncIterator[None]:
        async with asyncio.TaskGroup() as group:
            informers = (*self._informers, self._sources.nodes)
            tasks = [group.create_task(informer.run()) for informer in informers]
            for informer in informers:
                await informer.synced(SYNC_SECONDS)
            yield
            for task in tasks:
                task.cancel()

    def _changed(self, number: int, old: Object | None, new: Object | None) -> None:
        self._pending[number][key_of(new or old or {})] = new
        self._wake.set()

    async def _take_pending(self) -> tuple[Changes, set[str]]:
        self.endpoints.sources = self._sources.current()
        fragments, slices = self._pending
        self._pending = [{}, {}]
        return await run_to_completion(self._take_in, fragments, slices) if fragments or slices else (Changes(), set())

    def _take_in(self, fragments: Pending, slices: Pending) -> tuple[Changes, set[str]]:
        changes = Changes()
        for key, secret in fragments.items():
            self.table.update(key.name, None if secret is None else model.decode(secret), changes)
        return changes, {service for key, piece in slices.items() for service in self.endpoints.update(key, piece)}


def _trim_secret(secret: Object) -> Object:
    return {"metadata": {name: secret["metadata"][name] for name in ("namespace", "name", "resourceVersion")}, "data": secret["data"]}
