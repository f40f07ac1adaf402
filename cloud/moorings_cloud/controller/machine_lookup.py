"""Reads the machines of some nodes, where that says as much about these nodes as a list of all machines."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Collection, Iterable, Sequence
from functools import partial
from itertools import islice

from moorings_cloud.engine.errors import CloudError
from moorings_cloud.engine.provider import FindsMachines
from moorings_core.component_helpers.node_conditions import is_ready
from moorings_core.log import get_logger
from moorings_core.ports.objects import Object

from .context import Cloud
from .node_plan import Machines, fate
from .nodes import is_of

log = get_logger(__name__)
MOST_NODES, READY_NODES = 48, 2
"""For more nodes a list is used, whose pages have 500 machines or more. Ready nodes are looked up with them to check the answer"""


class MachineLookup:
    """Looks up machines with a provider that `FindsMachines`."""

    def __init__(self, cloud: Cloud) -> None:
        self._cloud = cloud
        self._ready = OrderedDict[str, None]()
        """Names of the provider's Ready nodes. A dict would walk over its deleted entries to find the first"""
        cloud.nodes.on_change(self._changed)

    async def find(self, names: Collection[str]) -> tuple[Machines, Sequence[Object]] | None:
        """Return machines and the nodes of these names that exist, or None if all machines have to be listed."""
        if len(names) > MOST_NODES:
            return None
        ready = list(islice(self._ready, READY_NODES))
        asked = self._nodes({*names, *ready})
        machines, nodes = await self._read(asked), self._nodes(names)
        if machines is None or not set(map(_identity, nodes)) <= set(map(_identity, asked)):
            return None  # the answer says nothing of a Node that got another machine during the call
        return (machines, nodes) if self._is_conclusive(machines, nodes, ready) else None

    def _is_conclusive(self, machines: Machines, nodes: Sequence[Object], ready: Sequence[str]) -> bool:
        """Whether no Node is at stake, or the answer has a Ready node's machine, which `is_believable` asks of a list."""
        at_stake = any(fate(node, machines.of(node), self._cloud.provider.name) == "delete" for node in nodes)
        return not at_stake or any(machines.of(node) for node in self._nodes(name for name in ready if name in self._ready))

    async def _read(self, nodes: Sequence[Object]) -> Machines | None:
        provider = self._cloud.provider
        if not isinstance(provider, FindsMachines):
            return None
        ids = [provider_id for _, provider_id in map(_identity, nodes) if provider_id]
        names = [name for name, provider_id in map(_identity, nodes) if not provider_id]
        try:
            return Machines(await self._cloud.stacks.call(partial(provider.instances_of, ids, names)))
        except CloudError as error:
            log.warning("looking up machines failed, listing all", error=str(error))
            return None

    def _nodes(self, names: Iterable[str]) -> list[Object]:
        return [node for name in sorted(names) if (node := self._cloud.nodes.get(name)) is not None]

    def _changed(self, old: Object | None, new: Object | None) -> None:
        if new is not None and is_ready(new) and is_of(new, self._cloud.provider.name):
            self._ready[new["metadata"]["name"]] = None
        elif old is not None:
            self._ready.pop(old["metadata"]["name"], None)


def _identity(node: Object) -> tuple[str, str]:
    return node["metadata"]["name"], node["spec"].get("providerID") or ""
