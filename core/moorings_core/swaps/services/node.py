"""The node's service proxies: the active one, and during a swap a second one.

Both serve the same table, so it does not matter which of them a connection meets; established connections stay with the one that they
began with (see ports/proxy: handover). A file for each backend that may have state in the kernel lets a restarted agent remove it.
"""

import asyncio
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from ipaddress import ip_network

from moorings_core.base.log import get_logger
from moorings_core.base.tasks import in_background
from moorings_core.client.resources import NODES
from moorings_core.config import backends
from moorings_core.config.backend_calls import STOP_SECONDS, call_backend, rehearse_create
from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.errors import ApiError, first_cause, reason_of
from moorings_core.ports.node import NodeContext
from moorings_core.ports.proxy import BACKEND, ERROR, DrainingProxy, ProxyComponent, ProxyError
from moorings_core.swaps.choice import Choice
from moorings_core.swaps.directives import Stage
from moorings_core.swaps.follower import Assignment, SwapFollower
from moorings_core.swaps.node_loop import cancel_tasks, follow_assignments, is_ending
from moorings_core.swaps.probing import has_route

from .pod_path import PodPath
from .probe import probe_addresses

log = get_logger(__name__)
RETRY_SECONDS = 0.5
OUTGOING_SECONDS = 10.0
"""How long a stage waits for the backend that it leads away from"""
HUNG = "its removal hangs, so its rules may remain: restart the agent"
Make = Callable[[str], ProxyComponent]


@dataclass(frozen=True, slots=True)
class _Proxy:
    choice: Choice
    component: ProxyComponent
    task: asyncio.Task[None]

    async def wait(self, event: asyncio.Event, seconds: float | None) -> None:
        """Wait for an event, the end of the backend, or the end of the time."""
        async with in_background(event.wait()) as waiting:
            await asyncio.wait((waiting, self.task), timeout=seconds, return_when=asyncio.FIRST_COMPLETED)


class ProxySwap:
    """What the agent runs for `services:` of the cluster file."""

    def __init__(
        self, context: NodeContext, make: Make | None = None, *, on_start: Callable[[ProxyComponent], None] = lambda component: None
    ) -> None:
        """make returns the component of a backend by its name; default: by entry point. on_start gets each one that is to serve."""
        self._on_start = on_start
        self._context = context
        self._make = make
        self._pod_path = PodPath(context)
        self._markers = context.root / "proxies"
        self._running: dict[str, _Proxy] = {}
        self._leaving: dict[str, _Proxy] = {}
        self._hung: set[str] = set()
        """Backends whose removal was given up"""

    async def run(self) -> None:
        """Serve and follow swaps until cancelled."""
        context = self._context
        self._markers.mkdir(parents=True, exist_ok=True)
        try:
            await follow_assignments(SwapFollower(context.client, "services", context.name), self, "proxy")
        finally:
            await cancel_tasks([proxy.task for proxy in (*self._running.values(), *self._leaving.values())])

    def is_serving(self) -> bool:
        """Whether a backend serves all Services."""
        return any(proxy.component.serving.is_set() and not proxy.task.done() for proxy in self._running.values())

    def tasks(self) -> Collection[asyncio.Task[None]]:
        """Return the backends that have to keep running."""
        return [proxy.task for proxy in self._running.values()]

    async def apply(self, assignment: Assignment) -> Mapping[str, object]:
        """Run an assignment's backends and do its stage. Raises MooringsError."""
        directive = assignment.directive
        # Two sets of parameters of one backend share its state in the kernel, so only the active one runs.
        wanted = {choice.backend: choice for choice in (assignment.standby, assignment.active) if choice}
        # A source that fails or hangs must not hold up the swap that replaces it.
        is_forward = assignment.stage not in (Stage.REVERT, Stage.DISCARD)
        needed = directive.target if directive and is_forward else assignment.active
        failures = {name: reason for name, choice in reversed(wanted.items()) if (reason := await self._serve(choice, choice == needed))}
        if assignment.active.backend not in failures:
            await self._remove({marker.name for marker in self._markers.iterdir()} - wanted.keys())
        elif any(not task.done() for task in self.tasks()):
            await self._remove(failures)
        reasons = failures | dict.fromkeys(sorted(self._hung), HUNG)
        error = "; ".join(f"{name}: {reason}" for name, reason in reasons.items())
        await self._announce(None if assignment.active.backend in failures else assignment.active.backend, error)
        if needed.backend in failures and (needed == wanted[needed.backend]):
            raise ProxyError(error)
        if directive and directive.stage is Stage.RETIRE and directive.source.backend in self._hung:
            raise ProxyError(error)
        if directive and directive.stage is Stage.CHECK:
            await self._check(needed)
            ranges = map(ip_network, self._context.config.services.cidrs)
            return {"unrouted": not any(has_route(str(cidr[1])) for cidr in ranges)}
        if directive and directive.stage is Stage.VERIFY:
            probed = await probe_addresses(directive.detail["addresses"], needed.backend in EXTERNAL_NAMES)
            if needed.backend not in EXTERNAL_NAMES:  # another proxy may serve only the pods that it knows
                await self._pod_path.verify(probed)
            return {"probed": probed}
        return {}

    async def _check(self, target: Choice) -> None:
        name = target.backend
        if name in self._hung and not self._leaving[name].task.done():
            raise ProxyError(f"{name}: {HUNG}")
        await call_backend(name, partial(backends.check, "proxy", name, target.parameters))
        await rehearse_create("proxy", name, self._context_of(target), target.parameters)
        await self._pod_path.take_baseline()

    async def _serve(self, choice: Choice, is_needed: bool) -> str:
        """Return "" when a backend serves all Services, or why it can't. One that is not needed may still be starting."""
        name = choice.backend
        proxy = self._running.get(name)
        try:
            if proxy is None or proxy.choice != choice or is_ending(proxy.task):
                component = self._create(choice)
                self._on_start(component)
                await cancel_tasks([other.task for other in (proxy, self._leaving.get(name)) if other])
                self._leaving.pop(name, None)
                self._hung.discard(name)
                (self._markers / name).touch()
                proxy = self._running[name] = _Proxy(choice, component, asyncio.create_task(component.run(), name=f"proxy {name}"))
            await proxy.wait(proxy.component.serving, None if is_needed else OUTGOING_SECONDS)
            if not proxy.task.done():
                return ""
            del self._running[name]
            proxy.task.result()
            return "it exited unexpectedly"
        except Exception as error:  # a backend of any package
            return reason_of(first_cause(error))

    async def _remove(self, names: Collection[str]) -> None:
        """Return when backends take no new connections; they leave the kernel when their established ones have ended."""
        for name in sorted(set(names) - self._hung):
            try:
                proxy = self._leaving.get(name) or self._dismiss(name)
                if isinstance(proxy.component, DrainingProxy):
                    await proxy.wait(proxy.component.withdrawn, STOP_SECONDS)
                    if not (proxy.component.withdrawn.is_set() or proxy.task.done()):
                        self._hung.add(name)
                        proxy.task.cancel()
                        raise ProxyError(f"it has not withdrawn after {STOP_SECONDS:g}s")
                if not proxy.task.done():
                    continue
                del self._leaving[name]
                if proxy.task.cancelled():
                    await self._remove([name])
                    continue
                proxy.task.result()
            except Exception as error:  # it may be unable to start on this node; its marker stays for another try
                log.warning("removing a proxy backend failed", backend=name, error=reason_of(error))
            else:
                (self._markers / name).unlink(missing_ok=True)

    def _dismiss(self, name: str) -> _Proxy:
        proxy = self._running.pop(name, None)
        if proxy is None or proxy.task.done():
            component = self._create(Choice(name))
            proxy = _Proxy(Choice(name), component, asyncio.create_task(component.run(), name=f"removing proxy {name}"))
        proxy.component.leave()
        self._leaving[name] = proxy
        return proxy

    def _create(self, choice: Choice) -> ProxyComponent:
        if self._make is not None:
            return self._make(choice.backend)
        return backends.create("proxy", choice.backend, self._context_of(choice), choice.parameters)

    def _context_of(self, choice: Choice) -> NodeContext:
        config = self._context.config
        services = replace(config.services, backend=choice.backend, parameters=choice.parameters)
        return replace(self._context, config=replace(config, services=services))

    async def _announce(self, backend: str | None, error: str) -> None:
        """Write the annotations that show the active backend and its error."""
        annotations = {ERROR: error or None} | ({BACKEND: backend} if backend else {})
        while True:
            with suppress(ApiError, OSError):
                await self._context.client.patch(NODES, self._context.name, "", {"metadata": {"annotations": annotations}})
                return
            await asyncio.sleep(RETRY_SECONDS)
