"""Reads the machines of some nodes, where that says as much about these nodes as a list of all machines."""

from collections import OrderedDict
from collections.abc import Collection, Iterable, Sequence
from functools import partial
from itertools import islice
from typing import NamedTuple

from moorings_cloud.engine.provider import Provider
from moorings_core.base.component_helpers.node_addresses import internal_ips
from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.ports.cloud import UNINITIALIZED
from moorings_core.ports.objects import Object, name_of

from .context import Cloud
from .node_plan import Machines, fate, has_taint
from .nodes import is_of

# For more nodes a list is used, whose pages have 500 machines or more. Ready nodes are looked up with them to check the answer
MOST_NODES = 48
READY_NODES = 2


class Answer(NamedTuple):
    """nodes: those of which the machines say as much as a list. doubtful: the names of the others."""

    machines: Machines
    nodes: Sequence[Object]
    doubtful: set[str]


class MachineLookup:
    """Looks up machines without listing all of them."""

    def __init__(self, cloud: Cloud) -> None:
        self._cloud = cloud
        self._ready = OrderedDict[str, None]()
        """Names of the provider's Ready nodes. A dict would walk over its deleted entries to find the first"""
        cloud.nodes.on_change(self._changed)

    async def find(self, names: Collection[str]) -> Answer | None:
        """Return the machines of nodes, or None if all machines have to be listed. Raises CloudError."""
        provider = self._cloud.provider
        if len(names) > MOST_NODES:
            return None
        ready = list(islice(self._ready, READY_NODES))
        asked = [_identity(node) for node in self._nodes({*names, *ready})]
        machines, nodes = await self._read(provider, asked), self._nodes(names)
        replaced = {name for name, _ in set(map(_identity, nodes)).difference(asked)}  # got another machine during the call
        doubtful = replaced | self._unproven(machines, nodes, ready)
        return Answer(machines, self._nodes(set(names) - doubtful), doubtful)

    def _unproven(self, machines: Machines, nodes: Sequence[Object], ready: Sequence[str]) -> set[str]:
        """Return the Nodes at stake, unless the answer has a Ready node's machine, which `is_believable` asks of a list."""
        if any(machines.of(node) for node in self._nodes(name for name in ready if name in self._ready)):
            return set()
        return {name_of(node) for node in nodes if fate(node, machines.of(node), self._cloud.provider.name) == "delete"}

    async def _read(self, provider: Provider, asked: Sequence[tuple[str, str]]) -> Machines:
        ids = [provider_id for _, provider_id in asked if provider_id]
        names = [name for name, provider_id in asked if not provider_id]
        instances = await self._cloud.stacks.call(partial(provider.instances_of, ids, names))
        machines = Machines(instances)
        unnamed = [node for node in self._nodes(names) if has_taint(node, UNINITIALIZED) and machines.of(node) is None]
        addresses = [address for node in unnamed for address in _internal_ipv4(node)]
        at_addresses = await self._cloud.stacks.call(partial(provider.instances_at, addresses)) if addresses else ()
        if not at_addresses:
            return machines
        return Machines([*instances, *at_addresses], self._cloud.nodes.items.values())

    def _nodes(self, names: Iterable[str]) -> list[Object]:
        return [node for name in sorted(names) if (node := self._cloud.nodes.get(name)) is not None]

    def _changed(self, old: Object | None, new: Object | None) -> None:
        if new is not None and is_ready(new) and is_of(new, self._cloud.provider.name):
            self._ready[name_of(new)] = None
        elif old is not None:
            self._ready.pop(name_of(old), None)


def _internal_ipv4(node: Object) -> list[str]:
    return [address for address in internal_ips(node) if ":" not in address]


def _identity(node: Object) -> tuple[str, str]:
    return name_of(node), node["spec"].get("providerID") or ""
