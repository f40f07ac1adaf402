"""The node's service proxy component, and live swaps of its backend: the next one serves before the old one is removed.

Data: the ConfigMap kube-system/moorings in; annotations of the own Node out. Both backends serve the same table meanwhile, so which of
them a connection meets does not matter; established ones stay with the one that they began with (see ports/proxy: handover).
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from functools import lru_cache

import yaml

from moorings_core.backoff import Backoff
from moorings_core.client.cluster_file_informer import cluster_file_informer
from moorings_core.client.resources import NODES
from moorings_core.config import backends
from moorings_core.config.cloud_choice import FILE, NAME, NAMESPACE
from moorings_core.log import get_logger
from moorings_core.ports.errors import ApiError, MooringsError, reason_of
from moorings_core.ports.node import NodeContext
from moorings_core.ports.proxy import BACKEND, ERROR, ProxyComponent, ProxyError

log = get_logger(__name__)
RETRY, RETRY_MOST, CHECK = 0.5, 10.0, 5.0
Make = Callable[[str], ProxyComponent]


class ProxySwap:
    """The proxy of one node, as a `NodeComponent`: what the agent runs for `services:` of the cluster file."""

    def __init__(self, context: NodeContext, make: Make | None = None) -> None:
        """make returns the component of a backend by its name; default: by entry point."""
        self._context = context
        self._make = make or self._by_entry_point
        self._configs = cluster_file_informer(context.client)
        self._wake = asyncio.Event()
        self._leaving: dict[asyncio.Task[None], str] = {}
        """Backends that another one has replaced, until the kernel holds nothing of them"""
        self._current: tuple[str, ProxyComponent, asyncio.Task[None]] | None = None
        self._refused = ""
        """A backend that could not start here: not tried again before another one is chosen."""
        self._configs.on_change(lambda old, new: self._wake.set())

    async def run(self) -> None:
        """Serve and follow the choice until cancelled. Raises what ends a backend that served."""
        following = asyncio.create_task(self._configs.run())
        try:
            await self._begin()
            while True:
                await self._step()
                await self._next()
        finally:
            tasks = [following, *self._leaving, *([self._current[2]] if self._current else [])]
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

    @property
    def desired(self) -> str:
        """The backend that the cluster's configuration names now."""
        config = self._configs.get(NAME, NAMESPACE)
        return chosen(((config or {}).get("data") or {}).get(FILE, "")) or self._context.config.services.backend

    async def _begin(self) -> None:
        """Start what is chosen; at the very start there is nothing to go on with when it refuses, so that is tried again and again."""
        with suppress(TimeoutError):
            await self._configs.synced(timeout=CHECK)  # without the API the file of the start says what to do
        delay = RETRY
        while (started := await self._start(self.desired)) is None:
            with suppress(TimeoutError):  # another choice is tried at once
                async with asyncio.timeout(delay):
                    await self._wake.wait()
            self._wake.clear()
            delay = Backoff(RETRY, RETRY_MOST).after(delay)
            self._refused = ""
        self._current = started
        await self._announce()

    async def _step(self) -> None:
        assert self._current
        name, component, task = self._current
        if task.done():
            task.result()
            raise RuntimeError(f"the proxy {name} ended by itself")
        wanted = self.desired
        if wanted == name:
            if self._refused:
                self._refused = ""
                await self._announce()
            return
        if wanted == self._refused or (started := await self._start(wanted)) is None:
            return
        self._current = started
        self._dismiss(name, component, task)
        log.info("proxy swapped", backend=wanted, before=name)
        await self._announce()

    async def _start(self, name: str) -> tuple[str, ProxyComponent, asyncio.Task[None]] | None:
        """Start a backend and return it when it serves everything.

        None when it can't work here, which is announced, or when it is not to be waited for: another one is chosen, or the present one
        has ended.
        """
        await self._end_leaving(name)
        task = None
        try:
            component = self._make(name)
            task = asyncio.create_task(component.run(), name=f"proxy {name}")
            if await self._serves(name, component, task):
                return name, component, task
            self._dismiss(name, component, task)
        except Exception as error:  # a backend of any package: whatever it raises must not end the one that serves
            log.warning("proxy failed to start", backend=name, error=reason_of(error))
            self._refused = name
            if self._current is not None and task is not None:
                self._leave_to(name, asyncio.create_task(self._clean(name), name=f"removing proxy {name}"))
            await self._announce(f"{name}: {reason_of(error)}")
        except asyncio.CancelledError:
            if task is not None:
                task.cancel()
                await asyncio.gather(task, return_exceptions=True)
            raise
        return None

    async def _serves(self, name: str, component: ProxyComponent, task: asyncio.Task[None]) -> bool:
        """Wait until a backend serves; return False when it is not to be waited for. Raises what ends it."""
        serving = asyncio.create_task(component.serving.wait())
        present = {self._current[2]} if self._current else set()
        try:
            while True:
                woken = asyncio.create_task(self._wake.wait())
                await asyncio.wait({task, serving, woken, *present}, return_when=asyncio.FIRST_COMPLETED)
                woken.cancel()
                if task.done():
                    task.result()
                    raise ProxyError("it ended by itself")
                if serving.done():
                    return True
                if self.desired != name or any(other.done() for other in present):
                    return False  # with _wake as it is: the next step is due at once
                self._wake.clear()
        finally:
            serving.cancel()

    def _dismiss(self, name: str, component: ProxyComponent, task: asyncio.Task[None]) -> None:
        """Let a backend remove itself from the kernel: another one serves."""
        component.leave()
        self._leave_to(name, task)

    def _leave_to(self, name: str, task: asyncio.Task[None]) -> None:
        self._leaving[task] = name
        task.add_done_callback(self._left)

    async def _clean(self, name: str) -> None:
        """Remove what a backend that failed to start has left in the kernel."""
        component = self._make(name)
        component.leave()
        try:
            await component.run()
        except (MooringsError, OSError) as error:  # it can't even begin here, so it has made nothing
            log.debug("proxy removal failed", backend=name, error=str(error))

    async def _end_leaving(self, name: str) -> None:
        """End what is still removing a backend that is chosen again: it would remove what the next one makes."""
        tasks = [task for task, backend in self._leaving.items() if backend == name]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    def _by_entry_point(self, name: str) -> ProxyComponent:
        return backends.create("proxy", name, self._context, self._context.config.services.parameters)

    def _left(self, task: asyncio.Task[None]) -> None:
        self._leaving.pop(task, None)
        if not task.cancelled() and (error := task.exception()) is not None:
            log.warning("proxy shutdown failed", error=reason_of(error))

    async def _next(self) -> None:
        """Wait for another choice, for the end of the backend, or for a while."""
        assert self._current
        woken = asyncio.create_task(self._wake.wait())
        await asyncio.wait({woken, self._current[2]}, timeout=CHECK, return_when=asyncio.FIRST_COMPLETED)
        woken.cancel()
        self._wake.clear()

    async def _announce(self, error: str = "") -> None:
        wanted = {ERROR: error or None} | ({BACKEND: self._current[0]} if self._current else {})
        try:
            await self._context.client.patch(NODES, self._context.name, "", {"metadata": {"annotations": wanted}})
        except (ApiError, OSError) as failure:
            log.warning("announcing proxy state failed", error=failure)


@lru_cache(maxsize=2)
def chosen(text: str) -> str:
    """Return services.backend of a cluster file's text; "" when it does not say or cannot be read. Pure."""
    try:
        tree = yaml.safe_load(text)
    except yaml.YAMLError as error:
        log.warning("cluster configuration cannot be read", error=str(error).replace("\n", " "))
        return ""
    services = tree.get("services") if isinstance(tree, dict) else None
    return str(services.get("backend") or "") if isinstance(services, dict) else ""
