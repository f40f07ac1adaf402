"""The step before `helm uninstall` deletes anything: the chart's pods remove what they have put on their nodes."""

from collections.abc import Callable, Collection

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.name_lists import some
from moorings_core.base.polling import Attempts
from moorings_core.client.paging import pages_of
from moorings_core.client.resources import BACKEND_SWAPS, NODES, PODS
from moorings_core.ports import network, proxy, sites
from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.gateway import RECOGNIZED
from moorings_core.ports.objects import Object, annotations_of, name_of
from moorings_core.swaps import stored_file
from moorings_core.swaps.backend_swap import phase_of
from moorings_core.swaps.choice import Section
from moorings_core.swaps.directives import runs_standalone, standalone_annotation

from .node import RUNNING, UNINSTALLING

POLL_SECONDS = 1.0
OWN_ANNOTATIONS = (
    standalone_annotation(""),
    RECOGNIZED,
    "moorings.dev/swap-",
    "moorings.dev/network-",
    network.RANGES,
    network.EGRESS_HELD,
    network.WIREGUARD_KEY,
    network.WIREGUARD_PORT,
    sites.WIREGUARD_MTU,
    proxy.BACKEND,
)
"""Prefixes of what nodes write. Other annotations of moorings are their administrator's"""


async def uninstall(client: Client, ports: Collection[str], timeout: float, say: Callable[[str], None]) -> None:
    """Return when all Ready nodes are clean. Raises MooringsError, before anything is changed if the network is in use.

    ports: those whose pods the chart runs. A pod whose switch was turned off has left its annotation, and will never answer.
    """
    await _require_unused(client)
    await stored_file.annotate(client, {UNINSTALLING: "true"})
    async for _ in Attempts(timeout, POLL_SECONDS):
        nodes = [node async for node in pages_of(client, NODES)]
        remaining = {name_of(node): (node, work) for node in nodes if (work := _remaining_work(node, ports))}
        awaited = [f"{name} ({work})" for name, (node, work) in remaining.items() if is_ready(node)]
        if not awaited:
            break
    else:
        raise MooringsError(f"these nodes have not cleaned up: {some(awaited)}. Run `helm uninstall` again, or add --no-hooks")
    for node in nodes:
        if keys := [key for key in annotations_of(node) if key.startswith(OWN_ANNOTATIONS)]:
            await client.patch(NODES, name_of(node), "", {"metadata": {"annotations": dict.fromkeys(keys)}})
    say(f"not Ready, so not cleaned up: {some(remaining)}" if remaining else "all nodes are clean")


async def _require_unused(client: Client) -> None:
    if swaps := [name_of(swap) for swap in (await client.list(BACKEND_SWAPS)).items if not phase_of(swap).is_final]:
        raise MooringsError(f"the swap {swaps[0]} is running: wait for it, or cancel it with `kubectl delete backendswap`")
    if Section("network").read(await stored_file.read_file(client)).backend in EXTERNAL_NAMES:
        return
    nodes = {name_of(node) async for node in pages_of(client, NODES) if _is_taken_over(node) and is_ready(node)}
    pods = [pod["metadata"] async for pod in pages_of(client, PODS) if pod["spec"].get("nodeName") in nodes and _is_connected(pod)]
    if pods:
        names = some([f"{metadata['namespace']}/{metadata['name']}" for metadata in pods])
        raise MooringsError(f"nothing was removed, because pods use moorings' network: {names}. Swap it to `external`, or stop them")


def _is_taken_over(node: Object) -> bool:
    """On a node that the chart's pod has left to another plugin, it announces no transport."""
    return runs_standalone(node, "network") and network.SENDS in node["metadata"]["annotations"]


def _is_connected(pod: Object) -> bool:
    return not pod["spec"].get("hostNetwork") and bool(pod["status"].get("podIP")) and pod["status"]["phase"] in ("Pending", "Running")


def _remaining_work(node: Object, ports: Collection[str]) -> str:
    annotations = annotations_of(node)
    states = {port: annotations[standalone_annotation(port)] for port in ports if runs_standalone(node, port)}
    return "; ".join(f"{port}: {'no answer' if state == RUNNING else state}" for port, state in states.items())
