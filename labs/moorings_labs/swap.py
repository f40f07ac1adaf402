"""`moorings swap`: writes the new backend into the cluster's configuration, waits for every node to follow, rolls back otherwise."""

from __future__ import annotations

import asyncio
import json
import time
from collections.abc import Awaitable, Callable, Mapping
from pathlib import Path

from moorings_core.client.cloud_view import ADDRESSES, addresses_by_cloud
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import CONFIG_MAPS, NODES, SERVICES
from moorings_core.config import load_text, with_backend, with_cloud, with_store
from moorings_core.config.cloud_choice import DRAIN, IN_USE, LEAVING, written
from moorings_core.config.cloud_choice import ERROR as CLOUD_ERROR
from moorings_core.ports.cluster import CloudConfig
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object, key_of
from moorings_core.ports.simulation import REAL_NODES

FILE, NAME, NAMESPACE = "cluster.yaml", "moorings", "kube-system"
SENDS, ACCEPTS, ERROR = "moorings.dev/network-sends", "moorings.dev/network-accepts", "moorings.dev/network-error"
PROXY, PROXY_ERROR = "moorings.dev/proxy", "moorings.dev/proxy-error"
STORE, STORE_ERROR = "moorings.dev/store", "moorings.dev/store-error"
POLL_SECONDS, CLOUD_POLL_SECONDS = 0.1, 1.0


class SwapRefused(MooringsError):
    """The swap is not possible; it was rolled back."""


class SwapTimeout(MooringsError):
    """Not every node has followed in time; the swap was rolled back."""

    exit_code = 3


async def swap_network(kubeconfig: Path, backend: str, timeout: float) -> float:
    """Swap the network backend and return the seconds it took. Raises UnknownBackend, SwapRefused, SwapTimeout."""
    late = f"not every node sends by {backend}"
    return await _swap(kubeconfig, lambda text: with_backend(text, "network", backend), lambda c: _followed(c, backend), late, timeout)


async def swap_proxy(kubeconfig: Path, backend: str, timeout: float) -> float:
    """Swap the service proxy and return the seconds it took. Raises UnknownBackend, SwapRefused, SwapTimeout."""
    late = f"not every node serves by {backend}"
    return await _swap(kubeconfig, lambda text: with_backend(text, "services", backend), lambda c: _proxied(c, backend), late, timeout)


async def swap_store(kubeconfig: Path, backend: str, parameters: Mapping[str, object], timeout: float) -> float:
    """Swap the store and return the seconds it took. Raises UnknownBackend, SwapRefused, SwapTimeout."""
    wanted: Object = {"backend": backend, "parameters": dict(parameters)}
    late = f"the server does not use {backend}"
    return await _swap(kubeconfig, lambda text: with_store(text, backend, parameters), lambda c: _stored(c, wanted), late, timeout)


async def swap_cloud(kubeconfig: Path, backend: str, parameters: Mapping[str, object], drain: float, timeout: float) -> float:
    """Swap the cloud and return the seconds it took. Raises UnknownBackend, SwapRefused, SwapTimeout.

    drain: for how many seconds a Service keeps its old address after the new one serves.
    """
    wanted = written(CloudConfig(backend, parameters))

    def choose(text: str) -> str:
        return with_other_cloud(text, backend, parameters)

    waiting: list[str] = []

    async def followed(client: HttpClient) -> None:
        await _clouded(client, wanted, waiting)

    client = HttpClient.from_kubeconfig(kubeconfig)
    try:
        await client.patch(CONFIG_MAPS, NAME, NAMESPACE, {"metadata": {"annotations": {DRAIN: f"{drain:g}", CLOUD_ERROR: None}}})
    finally:
        await client.close()
    try:
        return await _swap(kubeconfig, choose, followed, f"the cloud is not {backend} alone", timeout)
    except SwapTimeout as late:
        names = f"; {backend} did not serve {', '.join(waiting[:10])}: `kubectl describe service` says why" if waiting else ""
        raise SwapTimeout(f"{late}{names}") from None


def with_other_cloud(text: str, backend: str, parameters: Mapping[str, object]) -> str:
    """Return a cluster file with another cloud. Raises UnknownBackend, SwapRefused."""
    if load_text(text).cloud.backend == backend:
        raise SwapRefused(f"{backend} is the cloud already; `moorings up -f FILE` changes its parameters in a lab")
    return with_cloud(text, backend, parameters)


async def _swap(
    kubeconfig: Path, choose: Callable[[str], str], followed: Callable[[HttpClient], Awaitable[None]], late: str, timeout: float
) -> float:
    """Write a choice into the cluster's configuration and wait until it is followed; take it back otherwise."""
    client = HttpClient.from_kubeconfig(kubeconfig)
    started = time.monotonic()
    try:
        before = (await client.get(CONFIG_MAPS, NAME, NAMESPACE))["data"][FILE]
        after = choose(before)
        load_text(after, "cluster.yaml")
        try:
            async with asyncio.timeout(timeout):
                await _write(client, after)
                await followed(client)
        except SwapRefused:
            await _write(client, before)
            raise
        except TimeoutError:
            await _write(client, before)
            raise SwapTimeout(f"{late} after {timeout:g}s; the choice was taken back") from None
    finally:
        await client.close()
    return time.monotonic() - started


async def _stored(client: HttpClient, wanted: Object) -> None:
    while True:
        annotations = (await client.get(CONFIG_MAPS, NAME, NAMESPACE))["metadata"].get("annotations") or {}
        if json.loads(annotations.get(STORE, "{}")) == wanted:
            return
        if annotations.get(STORE_ERROR):
            raise SwapRefused(f"{annotations[STORE_ERROR]}; the choice was taken back")
        await asyncio.sleep(POLL_SECONDS)


async def _clouded(client: HttpClient, wanted: Object, waiting: list[str]) -> None:
    """Wait until a cloud is the only one. waiting: the Services that it does not serve yet."""
    while True:
        annotations = (await client.get(CONFIG_MAPS, NAME, NAMESPACE))["metadata"].get("annotations") or {}
        if json.loads(annotations.get(IN_USE, "null")) == wanted and not annotations.get(LEAVING):
            return
        if annotations.get(CLOUD_ERROR, "").startswith(f"{wanted['backend']}: "):
            raise SwapRefused(f"{annotations[CLOUD_ERROR]}; the choice was taken back")
        marked = [each for each in (await client.list(SERVICES)).items if ADDRESSES in (each["metadata"].get("annotations") or {})]
        waiting[:] = [str(key_of(each)) for each in marked if wanted["backend"] not in addresses_by_cloud(each)]
        await asyncio.sleep(CLOUD_POLL_SECONDS)


async def _proxied(client: HttpClient, backend: str) -> None:
    while True:
        live = await _live_nodes(client)
        marks = {n["metadata"]["name"]: n["metadata"].get("annotations", {}) for n in live}
        raise_refusal(backend, {name: a.get(PROXY_ERROR, "") for name, a in marks.items()})
        if all(a.get(PROXY) == backend for a in marks.values()):
            return
        await asyncio.sleep(POLL_SECONDS)


async def _write(client: HttpClient, text: str) -> None:
    await client.patch(CONFIG_MAPS, NAME, NAMESPACE, {"data": {FILE: text}})


async def _followed(client: HttpClient, backend: str) -> None:
    while True:
        live = await _live_nodes(client)
        marks = {n["metadata"]["name"]: n["metadata"].get("annotations", {}) for n in live}
        raise_refusal(backend, {name: a.get(ERROR, "") for name, a in marks.items()})
        if all(a.get(SENDS) == backend and a.get(ACCEPTS) == backend for a in marks.values()):
            return
        await asyncio.sleep(POLL_SECONDS)


def raise_refusal(backend: str, said: Mapping[str, str]) -> None:
    """Raise SwapRefused where nodes say why they can't follow; said: the annotation of each, "BACKEND: REASON; BACKEND: REASON".

    What they say of other backends does not count: it may be the very reason for the exchange, or of an earlier one.
    """
    refused = {node: text for node, text in said.items() if f"; {backend}: " in f"; {text}"}
    if refused:
        listed = "; ".join(f"{node}: {text}" for node, text in sorted(refused.items()))
        raise SwapRefused(f"{listed}; the choice was taken back")


async def absent_nodes(kubeconfig: Path) -> list[str]:
    """Return the nodes that can't confirm a swap because they are not Ready. Raises SwapRefused if no node can."""
    client = HttpClient.from_kubeconfig(kubeconfig)
    try:
        nodes = (await client.list(NODES, labels=REAL_NODES)).items
    finally:
        await client.close()
    if not any(map(_is_live, nodes)):
        raise SwapRefused("no node is Ready to confirm the swap: see `kubectl get nodes`")
    return [node["metadata"]["name"] for node in nodes if not _is_live(node)]


async def _live_nodes(client: HttpClient) -> list[Object]:
    """Return the Ready nodes. If there are nodes and none is Ready, wait: silence confirms nothing."""
    while (nodes := (await client.list(NODES, labels=REAL_NODES)).items) and not any(map(_is_live, nodes)):
        await asyncio.sleep(POLL_SECONDS)
    return list(filter(_is_live, nodes))


def _is_live(node: Object) -> bool:
    return any(c["type"] == "Ready" and c["status"] == "True" for c in node.get("status", {}).get("conditions", ()))
