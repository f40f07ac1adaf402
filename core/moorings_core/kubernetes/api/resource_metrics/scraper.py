"""Scrapes kubelets when clients ask. Requests share the scrapes, and a node is forgotten a minute after its last one."""

import asyncio
import time
from collections.abc import Iterable
from contextlib import closing, suppress
from dataclasses import dataclass

from moorings_core.base.addresses import url_host
from moorings_core.base.log import get_logger
from moorings_core.base.tasks import cancel_all
from moorings_core.base.time_slice import TimeSlice
from moorings_core.client.transport import Connection, Endpoint
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.tunnels.node_relay import NodeRelay
from moorings_core.ports.errors import ApiError, ServiceUnavailable
from moorings_core.ports.objects import Key, Object, condition_status, name_of
from moorings_core.ports.simulation import is_simulated

from . import samples
from .samples import UNKNOWN, NodeUsage, Sample

log = get_logger(__name__)
FRESH_SECONDS = 10.0
"""How long a result is reused. This includes a failure, so that a silent node does not delay every request"""
KEEP_SECONDS = 60.0
FIRST_WINDOW_SECONDS = 1.0
"""A rate needs two samples. Without an earlier one, they are taken this far apart"""
SCRAPE_SECONDS = 5.0
REQUEST_SECONDS = 15.0
MAX_SCRAPES = 32
MAX_RESPONSE_BYTES = 4 << 20


@dataclass(frozen=True, slots=True)
class _Result:
    sample: Sample | None
    usage: NodeUsage
    finished: float
    expiry: asyncio.TimerHandle


class Scraper:
    """The usage of nodes, as one server knows it."""

    def __init__(self, cache: WatchCache, relay: NodeRelay) -> None:
        self._cache = cache
        self._relay = relay
        self._results: dict[str, _Result] = {}
        self._running: dict[str, asyncio.Task[None]] = {}
        self._slots = asyncio.Semaphore(MAX_SCRAPES)
        self._parsing = asyncio.Lock()  # more threads would only take the interpreter from the event loop

    async def refresh(self, names: Iterable[str]) -> None:
        """Bring `usage_of` up to date for some nodes. After REQUEST_SECONDS, the remaining scrapes go on for the next request."""
        tasks = set()
        time_slice = TimeSlice()
        for name in names:
            if name not in self._running and not self._is_fresh(name):
                self._start(name)
            if name in self._running:
                tasks.add(self._running[name])
            await time_slice.maybe_yield()
        with suppress(TimeoutError):
            async with asyncio.timeout(REQUEST_SECONDS):
                for task in tasks:
                    await asyncio.shield(task)

    def usage_of(self, name: str) -> NodeUsage:
        """Return the latest usage of a node."""
        result = self._results.get(name)
        return result.usage if result else UNKNOWN

    async def close(self) -> None:
        """End all scrapes and timers."""
        await cancel_all(self._running.values())
        for name in list(self._results):
            self._forget(name)

    def _is_fresh(self, name: str) -> bool:
        result = self._results.get(name)
        return result is not None and time.monotonic() - result.finished < FRESH_SECONDS

    def _start(self, name: str) -> None:
        node = self._cache.collection("", "nodes").get(Key("", name))
        if node is None or is_simulated(node.object) or condition_status(node.object, "Ready") == "Unknown":
            self._forget(name)
        else:
            self._running[name] = asyncio.create_task(self._measure(node.object))

    async def _measure(self, node: Object) -> None:
        name = name_of(node)
        try:
            before = await self._earlier_sample(node)
            after = await self._scrape(node)
            self._keep(name, after, samples.usage_between(before, after))
        except (ApiError, OSError, ValueError, LookupError, OverflowError) as error:  # the last three: a malformed response
            log.warning("reading a node's resource metrics failed", node=name, error=str(error)[:200] or "timed out")
            self._keep(name, None, UNKNOWN)
        finally:
            del self._running[name]

    async def _earlier_sample(self, node: Object) -> Sample:
        result = self._results.get(name_of(node))
        if result and result.sample:
            return result.sample
        sample = await self._scrape(node)
        await asyncio.sleep(FIRST_WINDOW_SECONDS)
        return sample

    async def _scrape(self, node: Object) -> Sample:
        async with self._slots:
            async with asyncio.timeout(SCRAPE_SECONDS):
                body = await self._get(node)
            async with self._parsing:
                return await asyncio.to_thread(samples.parse, body)

    async def _get(self, node: Object) -> bytes:
        agent = self._relay.agent(node)
        tls = agent.tls
        endpoint = Endpoint(agent.host, agent.port, (lambda: tls) if tls else None, agent.server_name, agent.dial)
        with closing(await Connection.open(endpoint)) as connection:
            response = await connection.exchange("GET", "/metrics/resource", {"Host": f"{url_host(agent.host)}:{agent.port}"}, b"")
            if response.status != 200:
                raise ServiceUnavailable(f"its agent answered with status {response.status}")
            return await response.read(MAX_RESPONSE_BYTES)

    def _keep(self, name: str, sample: Sample | None, usage: NodeUsage) -> None:
        self._forget(name)
        expiry = asyncio.get_running_loop().call_later(KEEP_SECONDS, self._forget, name)
        self._results[name] = _Result(sample, usage, time.monotonic(), expiry)

    def _forget(self, name: str) -> None:
        if result := self._results.pop(name, None):
            result.expiry.cancel()
