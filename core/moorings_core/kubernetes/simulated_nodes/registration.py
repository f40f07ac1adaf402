"""Makes the Node objects those of the cluster file: at the start all of them, and later one that was deleted, as an agent does."""

import asyncio
import time
from collections.abc import Iterator, Mapping, Sequence

from moorings_core.base.backoff import Backoff
from moorings_core.base.log import get_logger
from moorings_core.client.resources import NODES
from moorings_core.ports.client import Client, Create, Delete, Patch, Update, Write
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Key, Object, annotations_of, uid_of
from moorings_core.ports.timestamps import unix_stamp

from .addresses import free_ranges
from .node_objects import OWNER, Declared, as_declared, declared_nodes, new_node

log = get_logger(__name__)
BATCH = 50
RETRY_FIRST = 0.1
RETRY_MOST = 10.0


class Registration:
    """nodes: the cache of all simulated Nodes. ready: they are created as Ready; otherwise stages see to that."""

    def __init__(self, client: Client, config: ClusterConfig, nodes: Mapping[Key, Object], *, ready: bool) -> None:
        self._client, self._owner, self._nodes, self._ready = client, config.name, nodes, ready
        self._cidrs, self._host_bits = config.lab.simulation.pod_cidrs, config.lab.simulated_host_bits
        self._declared = {each.name: each for each in declared_nodes(config.lab.simulated)}
        self._ranges: dict[str, Sequence[str]] = {}
        self._free: Iterator[Sequence[str]] = iter(())
        self._unchecked: dict[str, None] = {}
        self._wake = asyncio.Event()

    def owns(self, node: Object) -> bool:
        """Whether a simulated Node is of this cluster file. Those of other simulators are left alone."""
        return bool(annotations_of(node).get(OWNER) == self._owner)

    def check(self, name: str) -> None:
        """Have a node compared with the cluster file."""
        self._unchecked[name] = None
        self._wake.set()

    async def run(self) -> None:
        """Work until cancelled; the cache has to be filled."""
        self._ranges = {key.name: node["spec"].get("podCIDRs") or () for key, node in self._nodes.items()}
        taken = [cidr for cidrs in self._ranges.values() for cidr in cidrs]
        self._free = await asyncio.to_thread(free_ranges, self._cidrs, self._host_bits, taken)
        self._unchecked, pause = dict.fromkeys([*self._declared, *self._ranges]), RETRY_FIRST
        while True:
            self._wake.clear()
            names, self._unchecked = list(self._unchecked), {}
            failed = [name for start in range(0, len(names), BATCH) for name in await self._apply(names[start : start + BATCH])]
            self._unchecked |= dict.fromkeys(failed)
            await (asyncio.sleep(pause) if failed else self._wake.wait())
            pause = Backoff(RETRY_FIRST, RETRY_MOST).after(pause) if failed else RETRY_FIRST

    async def _apply(self, names: Sequence[str]) -> list[str]:
        """Return the nodes that could not be written."""
        planned = [(name, write) for name in names for write in self._plan(name)]
        await asyncio.sleep(0)
        results = zip(planned, await self._client.commit([write for _, write in planned]), strict=True)
        failed = {name: each for (name, _), each in results if isinstance(each, ApiError) and not isinstance(each, NotFound)}
        for name in list(failed)[:1]:
            log.warning("registering simulated nodes failed, retrying", nodes=len(failed), node=name, error=str(failed[name]))
        return list(failed)

    def _plan(self, name: str) -> Sequence[Write]:
        node, declared = self._nodes.get(Key("", name)), self._declared.get(name)
        if node is None:
            return () if declared is None else self._create(declared)
        if not self.owns(node):
            if declared is not None:
                log.error("node belongs to another simulator: give it another name or prefix", node=name)
            return ()
        return (Delete(NODES, "", name, uid=uid_of(node)),) if declared is None else _updates(node, declared)

    def _create(self, declared: Declared) -> Sequence[Write]:
        cidrs = self._ranges[declared.name] = self._ranges.get(declared.name) or next(self._free, ())
        if not cidrs:
            log.error("no pod range is free for a simulated node: widen lab.simulation.podCIDRs", node=declared.name)
            return ()
        return (Create(NODES, new_node(declared, self._owner, cidrs, unix_stamp(time.time()), ready=self._ready)),)


def _updates(node: Object, declared: Declared) -> list[Write]:
    wanted, has, writes = as_declared(node, declared), node["status"].get("capacity") or {}, list[Write]()
    if wanted["metadata"] != node["metadata"] or _taints(wanted) != _taints(node):
        writes.append(Update(NODES, wanted))
    if has != declared.capacity:
        capacity = dict.fromkeys(has) | declared.capacity
        writes.append(Patch(NODES, "", declared.name, {"status": {"capacity": capacity, "allocatable": capacity}}, subresource="status"))
    return writes


def _taints(node: Object) -> set[tuple[str, str, str]]:
    return {(taint["key"], taint.get("value", ""), taint["effect"]) for taint in node["spec"].get("taints") or ()}
