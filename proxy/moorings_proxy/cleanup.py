"""The proxies' part of `moorings uninstall`: removes the backends that the agent has run from the kernel."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import TypeVar

from moorings_core.config import backends
from moorings_core.ports.cleanup import CleanupContext, Removal
from moorings_core.ports.proxy import InspectableProxy, Proxy, ProxySettings, StandaloneProxy

from .standalone.cleanup import clean_up

T = TypeVar("T")


def removals(context: CleanupContext) -> list[Removal]:
    """A `ports.cleanup.Cleanup`. The agent leaves a marker for each backend; agents of earlier releases left none."""
    markers = context.root / "proxies"
    names = [name for name in sorted(backends.installed("proxy")) if name == "nftables" or (markers / name).exists()]
    steps: list[Removal] = []
    for name in names:
        backend: object = backends.load("proxy", name)
        if isinstance(backend, StandaloneProxy) and (parts := _use(backend, context, _parts)):
            removal = partial(_use, backend, context, partial(clean_up, backend=name))
            steps.append(Removal(f"remove the proxy {name}: {', '.join(parts)}", removal))
    return steps


async def _parts(proxy: Proxy) -> Sequence[str]:
    return proxy.installed() if isinstance(proxy, InspectableProxy) else ()


def _use(backend: StandaloneProxy, context: CleanupContext, work: Callable[[Proxy], Awaitable[T]]) -> T:
    async def opened() -> T:
        proxy = backend.standalone(ProxySettings(cgroup=context.cgroup))
        try:
            return await work(proxy)
        finally:
            await proxy.close()

    return asyncio.run(opened())
