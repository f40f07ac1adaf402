"""`moorings wireguard rotate-key`: asks nodes for new keys, one at a time, through an annotation of their Nodes."""

import asyncio
import uuid
from collections.abc import AsyncIterator, Sequence

from moorings_core.base.terminal.plan_review import TEXT_PREVIEW, Preview
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.client.resources import NODES
from moorings_core.network.announcements import view_of
from moorings_core.ports.client import Client
from moorings_core.ports.network import ERROR, WIREGUARD_KEY, WIREGUARD_ROTATION, NetworkError
from moorings_core.ports.objects import Object, annotation_of, name_of
from moorings_core.ports.simulation import REAL_NODES

POLL_SECONDS = 0.1


async def rotate(
    client: Client, names: Sequence[str], *, wait: float, dry_run: bool, preview: Preview = TEXT_PREVIEW
) -> AsyncIterator[str]:
    """Rotate the keys of some nodes, or of all that have one, and yield a line for each. Raises NetworkError, ApiError.

    A node that is down is asked too, and reported at the end. One that is up and does not follow stops the rotation.
    """
    nodes = _chosen((await client.list(NODES, labels=REAL_NODES)).items, names)
    if dry_run:
        preview.show(*(PlanStep(name_of(node), f"replace the key {annotation_of(node, WIREGUARD_KEY)}", Method.LIVE) for node in nodes))
        return
    absent = []
    for name in map(name_of, nodes):
        asked = await client.patch(NODES, name, "", {"metadata": {"annotations": {WIREGUARD_ROTATION: str(uuid.uuid4())}}})
        if view_of(asked).live:
            yield f"{name}: new public key {await _new_key(client, asked, wait)}"
        else:
            absent.append(name)
    if absent:
        raise NetworkError(f"these nodes are down, and keep their keys until they return: {', '.join(absent)}")


def _chosen(nodes: Sequence[Object], names: Sequence[str]) -> list[Object]:
    by_name = {name_of(node): node for node in nodes}
    with_key = {name: node for name, node in by_name.items() if annotation_of(node, WIREGUARD_KEY)}
    for name in names:
        if name not in by_name:
            raise NetworkError(f"there is no node {name}: `kubectl get nodes` lists them")
        if name not in with_key:
            raise NetworkError(f"node {name} has no WireGuard key: it does not run the network backend wireguard")
    if not with_key:
        raise NetworkError("no node has a WireGuard key: `moorings swap network wireguard` turns encryption on")
    return [with_key[name] for name in dict.fromkeys(names or sorted(with_key))]


async def _new_key(client: Client, node: Object, wait: float) -> str:
    """A node announces a key only once it is on its disk and in its device."""
    name = name_of(node)
    old = annotation_of(node, WIREGUARD_KEY)
    try:
        async with asyncio.timeout(wait):
            while annotation_of(node, WIREGUARD_KEY) in (old, ""):
                await asyncio.sleep(POLL_SECONDS)
                node = await client.get(NODES, name)
    except TimeoutError:
        reason = annotation_of(node, ERROR) or "is its agent running?"
        raise NetworkError(f"node {name} has announced no new key within {wait:g} s, and the request stays open: {reason}") from None
    return annotation_of(node, WIREGUARD_KEY)
