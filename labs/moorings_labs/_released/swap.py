"""`moorings_labs.swap`: swaps by a kubeconfig. Each returns its seconds, and raises UnknownBackend, SwapRefused, SwapTimeout."""

from __future__ import annotations

import time
from collections.abc import Mapping
from pathlib import Path

from moorings_core.base.command_errors import SwapTimeout as SwapTimeout
from moorings_core.client.admin_client import connected
from moorings_core.config.cluster_map import FILE as FILE
from moorings_core.config.cluster_map import NAME as NAME
from moorings_core.config.cluster_map import NAMESPACE as NAMESPACE
from moorings_core.ports.client import Client
from moorings_core.swaps.backend_swap import Spec
from moorings_core.swaps.requests import SwapRefused as SwapRefused
from moorings_core.swaps.requests import run_swap
from moorings_core.swaps.swapping import present_choice

SENDS = "moorings.dev/network-sends"
ACCEPTS = "moorings.dev/network-accepts"
ERROR = "moorings.dev/network-error"
PROXY = "moorings.dev/proxy"
PROXY_ERROR = "moorings.dev/proxy-error"
STORE = "moorings.dev/store"
STORE_ERROR = "moorings.dev/store-error"
POLL_SECONDS = 0.1
CLOUD_POLL_SECONDS = 1.0


async def swap_network(kubeconfig: Path, backend: str, timeout: float) -> float:
    """Swap the network backend."""
    return await _swap(kubeconfig, Spec(port="network", backend=backend, timeoutSeconds=timeout))


async def swap_proxy(kubeconfig: Path, backend: str, timeout: float) -> float:
    """Swap the service proxy."""
    return await _swap(kubeconfig, Spec(port="services", backend=backend, timeoutSeconds=timeout))


async def swap_store(kubeconfig: Path, backend: str, parameters: Mapping[str, object], timeout: float) -> float:
    """Swap the store."""
    return await _swap(kubeconfig, Spec(port="store", backend=backend, parameters=dict(parameters), replace=True, timeoutSeconds=timeout))


async def swap_cloud(kubeconfig: Path, backend: str, parameters: Mapping[str, object], drain: float, timeout: float) -> float:
    """Swap the cloud. drain: for how many seconds a Service keeps its old address after the new one serves."""
    spec = Spec(port="cloud", backend=backend, parameters=dict(parameters), replace=True, timeoutSeconds=timeout)
    return await _swap(kubeconfig, spec | {"options": {"drainSeconds": drain}})


def raise_refusal(backend: str, said: Mapping[str, str]) -> None:
    """Raise SwapRefused if nodes refuse this backend. said: each node's annotation, "BACKEND: REASON; BACKEND: REASON"."""
    if refusals := [f"{node}: {text}" for node, text in sorted(said.items()) if f"; {backend}: " in f"; {text}"]:
        raise SwapRefused(f"{'; '.join(refusals)}; the swap was rolled back")


async def _swap(kubeconfig: Path, spec: Spec) -> float:
    async def work(client: Client) -> None:
        await present_choice(client, spec)
        await run_swap(client, spec)

    started = time.monotonic()
    await connected(kubeconfig, work)
    return time.monotonic() - started
