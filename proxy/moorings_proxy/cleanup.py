"""The proxies' part of `moorings uninstall`: removes the backends that the agent has run from the kernel, and stops the DNS standby."""

from __future__ import annotations

import asyncio
import shutil
from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from pathlib import Path
from typing import TypeVar

from moorings_core.base.component_helpers import dns_standby
from moorings_core.config import backends
from moorings_core.ports.backend import require_base
from moorings_core.ports.cleanup import CleanupContext, Removal
from moorings_core.ports.proxy import Proxy, ProxySettings, StandaloneProxy

from .standalone.cleanup import clean_up

T = TypeVar("T")


def removals(context: CleanupContext) -> list[Removal]:
    """A `ports.cleanup.Cleanup`. The agent leaves a marker for each backend, but nftables is looked for even without one."""
    markers = context.root / "proxies"
    names = [name for name in sorted(backends.installed("proxy")) if name == "nftables" or (markers / name).exists()]
    steps: list[Removal] = []
    if (context.run / dns_standby.DIRECTORY / dns_standby.AGENT_LOCK).exists():
        steps.append(Removal("stop the DNS standby and delete its files", partial(_remove_standby, context.run)))
    for name in names:
        backend: object = backends.load("proxy", name)
        if isinstance(backend, StandaloneProxy) and (parts := _use(backend, context, _parts)):
            removal = partial(_use, backend, context, partial(clean_up, backend=name))
            steps.append(Removal(f"remove the proxy {name}: {', '.join(parts)}", removal))
    return steps


def _remove_standby(run: Path) -> None:
    dns_standby.stop(run)
    shutil.rmtree(run / dns_standby.DIRECTORY)


async def _parts(proxy: Proxy) -> Sequence[str]:
    return proxy.installed() or ()


def _use(backend: StandaloneProxy, context: CleanupContext, work: Callable[[Proxy], Awaitable[T]]) -> T:
    async def opened() -> T:
        proxy = require_base(backend.standalone(ProxySettings(cgroup=context.cgroup)), Proxy)
        try:
            return await work(proxy)
        finally:
            await proxy.close()

    return asyncio.run(opened())
