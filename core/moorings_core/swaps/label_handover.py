"""Moves a label between nodes without a gap in what a backend serves only on labelled nodes."""

from collections.abc import Mapping, Sequence

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.component_helpers.node_removal import with_labels
from moorings_core.base.polling import Attempts
from moorings_core.client.paging import all_of
from moorings_core.client.resources import NODES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.losses import NodeNeed, enumeration
from moorings_core.ports.objects import Object, name_of
from moorings_core.ports.simulation import REAL_NODES

from .node_needs import read_needs

POLL_SECONDS = 0.2
LabelPatches = Mapping[str, Mapping[str, str | None]]
"""The labels that change, by node. None removes one"""


async def prepare_successors(client: Client, patches: LabelPatches, seconds: float) -> None:
    """Before nodes lose the labels that a backend needs, label those that take over, and wait until one serves. Raises MooringsError."""
    if not patches:
        return
    nodes = {name_of(node): node for node in await all_of(client, NODES, labels=REAL_NODES) if is_ready(node)}
    changed = {name: with_labels(node, patches.get(name, {})) for name, node in nodes.items()}
    for need in await read_needs(client):
        present = {name for name, node in nodes.items() if need.is_met_by(node)}
        future = {name for name, node in changed.items() if need.is_met_by(node)}
        if not future or present <= future:
            continue
        for name in sorted(future - present):
            labels = {key: value for key, value in patches[name].items() if value is not None}
            await client.patch(NODES, name, "", {"metadata": {"labels": labels}})
        await _await_service(client, need, sorted(future), seconds)


async def _await_service(client: Client, need: NodeNeed, successors: Sequence[str], seconds: float) -> None:
    def serves(node: Object) -> bool:
        return name_of(node) in successors and need.is_served_by(node)

    async for _ in Attempts(seconds, POLL_SECONDS):
        if any(map(serves, await all_of(client, NODES, labels=REAL_NODES))):
            return
    raise MooringsError(
        f"{enumeration(successors)} did not take over within {seconds:g} s, so no node has lost a label: see `moorings cluster status`"
    )
