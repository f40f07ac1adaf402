"""Node controller: Nodes learn which machine they are, and end with it. All machines are listed by the clock, some at a change."""

import asyncio
import time
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from functools import partial

from moorings_cloud.engine.errors import CloudError
from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.log import RepeatFilter, get_logger
from moorings_core.client.events import EventRecorder
from moorings_core.client.resources import NODES
from moorings_core.ports.client import Delete, Patch
from moorings_core.ports.cloud import UNINITIALIZED
from moorings_core.ports.errors import ApiError, Conflict, NotFound
from moorings_core.ports.objects import Object, name_of, uid_of
from moorings_core.ports.sites import SITE

from . import trouble
from .context import Cloud
from .machine_lookup import MachineLookup
from .node_plan import (
    SHUTDOWN,
    Machines,
    WrongAddress,
    address_patch,
    fate,
    has_taint,
    is_believable,
    is_spot,
    is_uninitialized,
    node_patch,
    shutdown_patch,
)
from .spot_machines import SpotMachines

log = get_logger(__name__)
SOON = 5.0
"""Seconds until the next lookup while a node waits for its machine, or may have lost it; they double up to the usual period"""
EARLY_LIST = 3
"""Times SOON: the least time from a list to one that stands in for failed or doubtful lookups, however many nodes change"""
NO_MACHINE = (
    "No machine of the cloud has this node's providerID, name or address: check cloud.parameters, or give the agent --provider-id. "
    f"A node outside of the cloud has to register with --label {SITE}=NAME"
)


class NodeController:
    """Follows Nodes, and the machines of the provider."""

    def __init__(self, cloud: Cloud) -> None:
        self._cloud = cloud
        self._events = EventRecorder(cloud.client, "cloud-node-controller")
        self._machines = Machines()
        self._spot = SpotMachines(cloud, self._events)
        self._missing: set[str] = set()
        """UIDs of nodes that were not in the last list: lists lag, so a machine is gone when it is in neither of two"""
        self._lookup, self._listed, self._list_at = MachineLookup(cloud), 0.0, 0.0
        self._due: set[str] = set()
        """Names of nodes that have changed or lack their machine"""
        self._woken = asyncio.Event()
        self._complain = RepeatFilter(log.warning)
        cloud.nodes.on_change(self._changed)

    async def run(self) -> None:
        """Serve until cancelled. The informer of nodes has synced."""
        soon = SOON
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._events.run())
            tasks.create_task(self._spot.work.run())
            while True:
                self._woken.clear()
                waits = await self._looked(soon)
                delay = min(soon if waits else self._cloud.timing.instances, self._list_at - time.monotonic())
                soon = soon * 2 if waits else SOON
                if await self._is_woken(delay):
                    soon = SOON
                    await asyncio.sleep(self._cloud.timing.pause)  # nodes come together

    async def look(self) -> bool:
        """List the machines, bring all Nodes up to date; return whether a node lacks its machine. Raises CloudError, ApiError."""
        try:
            instances = await self._cloud.stacks.call(self._cloud.provider.instances)
        finally:
            self._listed = time.monotonic()
            self._list_at = self._listed + self._cloud.timing.instances
        nodes = list(self._cloud.nodes.items.values())
        machines = Machines(instances, nodes)
        self._missing &= {uid_of(node) for node in nodes}
        for node in nodes:
            if has_taint(node, UNINITIALIZED) and machines.of(node) is None:
                self._events.event(node, "Warning", "MachineNotFound", NO_MACHINE, every=600)
        return await self._sync(machines, nodes, believed=is_believable(machines, nodes, self._cloud.provider.name))

    async def _look_at(self, names: Collection[str], soon: float) -> bool:
        found = await self._lookup.find(names) if names and time.monotonic() < self._list_at else None
        if found is None:
            return await self.look()
        if found.doubtful:
            self._list_early(found.doubtful, soon)
        return await self._sync(found.machines, found.nodes, believed=True) or bool(found.doubtful)

    async def _sync(self, machines: Machines, nodes: Sequence[Object], *, believed: bool) -> bool:
        self._machines = machines
        await self._initialize([node for node in nodes if machines.of(node) is not None])
        await self._end(nodes, believed=believed)
        lacking = (node for node in nodes if machines.of(node) is None)
        waiting = {name_of(node) for node in lacking if is_uninitialized(node) or uid_of(node) in self._missing}
        waiting |= {name_of(node) for node in nodes if self._may_be_preempted(node)}
        self._due |= waiting
        return bool(waiting)

    def _may_be_preempted(self, node: Object) -> bool:
        """A preempted node is lost before its machine has stopped, and its machine is started at the look after its release."""
        return is_spot(node) and not is_ready(node) and not node["spec"].get("unschedulable") and self._machines.of(node) is not None

    def _list_early(self, names: Collection[str], soon: float) -> None:
        """Bring the next list forward; until then these nodes are looked up again."""
        self._due.update(names)
        self._list_at = min(self._list_at, self._listed + max(EARLY_LIST * SOON, soon))

    async def _looked(self, soon: float) -> bool:
        names, self._due = self._due, set()
        try:
            waits = await self._look_at(names, soon)
            trouble.report(self._cloud.provider.name, "machines", None)
            return waits
        except (CloudError, ApiError, OSError, TimeoutError) as error:
            trouble.report(self._cloud.provider.name, "machines", error)
            for node in filter(is_uninitialized, self._cloud.nodes.items.values()):
                self._events.event(node, "Warning", "CloudUnavailable", f"The node's machine can't be looked up: {error}", every=600)
            self._list_early(names, soon)
            log.warning("reading the cloud's machines failed, retrying", error=str(error) or type(error).__name__)
            return True

    async def _is_woken(self, delay: float) -> bool:
        with suppress(TimeoutError):
            async with asyncio.timeout(delay):
                await self._woken.wait()
                return True
        return False

    def _changed(self, old: Object | None, new: Object | None) -> None:
        """Wake up for nodes that are new, and for those that are no longer Ready or are back from a shutdown."""
        if new is not None and is_ready(new) and has_taint(new, SHUTDOWN):
            self._wake(name_of(new))
        if new is not None and ((old is None and is_uninitialized(new)) or (old is not None and is_ready(old) and not is_ready(new))):
            self._wake(name_of(new))

    def _wake(self, name: str) -> None:
        self._due.add(name)
        self._woken.set()

    async def _initialize(self, nodes: Sequence[Object]) -> None:
        """Give nodes their addresses, then everything else: pods come as soon as the taint has gone."""
        before = {name_of(node): node for node in nodes}
        valid = await self._write(nodes, address_patch, "status")
        for node in await self._write(valid, node_patch, ""):
            if is_uninitialized(before[name_of(node)]) and not is_uninitialized(node):
                self._events.event(node, "Normal", "Synced", "Node synced successfully")

    async def _write(self, nodes: Sequence[Object], patch_of: Callable[..., Object | None], subresource: str) -> list[Object]:
        """Write what is missing of nodes in one batch; return the nodes as they are then, without those that failed."""
        found, patches = list[Object](), list[Patch]()
        for node in nodes:
            try:
                patch = patch_of(node, self._machines.of(node))
            except WrongAddress as error:
                self._events.event(node, "Warning", "WrongNodeAddress", str(error), every=3600)
                continue
            if patch is None:
                found.append(node)
            else:
                patches.append(Patch(NODES, "", name_of(node), patch, subresource=subresource))
        return found + await self._commit(patches)

    async def _commit(self, writes: Sequence[Patch | Delete]) -> list[Object]:
        done = list[Object]()
        for write, result in zip(writes, await self._cloud.client.commit(writes) if writes else (), strict=True):
            if not isinstance(result, ApiError):
                done.append(result)
            elif isinstance(result, (Conflict, NotFound)):
                self._wake(write.name)  # the newer version is on its way
            else:
                log.warning("updating a Node failed", write=type(write).__name__, error=str(result))
        return done

    async def _end(self, nodes: Sequence[Object], *, believed: bool) -> None:
        """Delete the Nodes of machines that are gone, and taint those of machines that have stopped."""
        missing, writes, gone = set[str](), list[Patch](), list[Object]()
        for node in nodes:
            name, uid = name_of(node), uid_of(node)
            machine = self._machines.of(node)
            if machine is not None and machine.state == "stopped":
                self._spot.stopped(node)
            match fate(node, machine, self._cloud.provider.name):
                case "delete" if not believed:
                    self._complain("the cloud lists no machine of a node that is Ready, keeping all Nodes", node=name)
                case "delete" if uid in self._missing:
                    gone.append(node)
                case "delete":
                    missing.add(uid)
                case "shut down":
                    is_off = machine is not None and not machine.suspended
                    writes.append(Patch(NODES, "", name, shutdown_patch(node, shut_down=True, is_off=is_off)))
                case "started":
                    writes.append(Patch(NODES, "", name, shutdown_patch(node, shut_down=False)))
        self._missing.difference_update(uid_of(node) for node in nodes)
        self._missing |= missing
        await self._commit([*writes, *(await self._deletions(gone))])

    async def _deletions(self, nodes: Sequence[Object]) -> list[Delete]:
        """Return the deletions of Nodes whose machines are in no list, and nowhere else. Raises CloudError."""
        provider, found = self._cloud.provider, list[Delete]()
        ids = [node["spec"]["providerID"] for node in nodes]
        there = await self._cloud.stacks.call(partial(provider.existing, ids)) if ids else ()
        for node in nodes:
            name, uid = name_of(node), uid_of(node)
            if node["spec"]["providerID"] not in there:
                text = f"Deleting node {name} because it does not exist in the cloud provider"
                self._events.event(node, "Normal", "DeletingNode", text)
                found.append(Delete(NODES, "", name, uid=uid))
        return found
