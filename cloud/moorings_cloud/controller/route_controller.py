"""Route controller: the cloud's network learns which node has which range of pod addresses.

Source: k8s.io/cloud-provider/controllers/route, whose condition NetworkUnavailable and events these are.
"""

import asyncio
from collections import OrderedDict
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import Any

from moorings_cloud.engine.errors import CloudError
from moorings_cloud.engine.model import Resource, ResourceKey
from moorings_cloud.engine.provider import ClusterView
from moorings_core.base.log import get_logger
from moorings_core.client.events import EventRecorder
from moorings_core.client.resources import NODES
from moorings_core.ports import timestamps
from moorings_core.ports.client import Patch
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Object, condition_of, name_of

from .context import Cloud
from .nodes import NodeSet, is_of, routed_facts
from .route_index import Claim, RouteIndex
from .stack_queue import StackQueue

log = get_logger(__name__)
ROUTES = "routes"
"""The stack of all routes"""
# Parts of it. Each has its own entry in the queue, so that a change of a node ends no back-off
CHANGED = "routes of changed nodes"
FAILED = "routes that failed"

CREATED = ("False", "RouteCreated", "RouteController created a route")
MISSING = ("True", "NoRouteCreated", "RouteController failed to create a route")


class RouteController:
    """Follows the nodes' ranges. wanted: whether the pod network needs routes; without it those that are there are deleted."""

    def __init__(self, cloud: Cloud, facts: Callable[[], Any], *, wanted: bool) -> None:
        self._cloud, self._facts, self._wanted = cloud, facts, wanted
        self._events = EventRecorder(cloud.client, "route_controller")
        self.queue = StackQueue(self._sync, cloud.timing.retry)
        self._nodes = NodeSet(cloud.nodes, routed_facts(cloud.provider.name), lambda: self.queue.add(CHANGED), cloud.timing.pause)
        self._index: RouteIndex | None = None
        self._syncing = asyncio.Lock()
        self._failed: set[Claim] = set()
        self._unrouted = OrderedDict[str, None]()
        """Names of nodes that lack a route"""

    async def run(self) -> None:
        """Serve until cancelled. The informer of nodes has synced."""
        self._nodes.close()  # what is known by now is in the first plan
        self.look_again()
        try:
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(self._events.run())
                tasks.create_task(self.queue.run())
        finally:
            self._nodes.close()

    def look_again(self) -> None:
        """Compare all routes."""
        self.queue.add(ROUTES)

    async def _sync(self, what: str) -> None:
        async with self._syncing:
            if what == ROUTES:
                await self._sync_all()
                await self._warn(self._nodes.nodes)
            elif not self._wanted:
                await self._warn([node for node in self._nodes.take_changes().values() if node is not None])
            elif self._index is None or self._index.view.facts is not self._facts():
                self.look_again()
            elif what == CHANGED:
                await self._sync_changed(self._index)
            else:
                await self._sync_part(self._index, self._failed)
                self._failed.clear()

    async def _sync_all(self) -> None:
        self._nodes.take_changes()
        self._index, self._failed, self._unrouted = None, set(), OrderedDict()
        view = ClusterView(self._cloud.cluster, self._cloud.name, self._nodes.nodes if self._wanted else (), self._facts())
        self._index = RouteIndex(self._cloud.provider, view)
        desired = self._desired(view)
        if self._cloud.stacks.is_settled(ROUTES, desired):
            unroutable = await self._unroutable(view.nodes)
            due = [node for node in view.nodes if _condition(node)[:1] != CREATED[:1] or name_of(node) in unroutable]
            await self._tell(due, view, None, unroutable)
        else:
            await self._make(view, desired, None)

    async def _sync_changed(self, index: RouteIndex) -> None:
        claims = self._take_changes(index)
        try:
            await self._sync_part(index, claims)
        except Exception as error:  # whatever it is, the changes are taken and must not be lost
            if not self._failed:
                self.queue.back_off(FAILED, error)
            self._failed |= claims

    def _take_changes(self, index: RouteIndex) -> set[Claim]:
        """Return the claims of changed nodes. Each that goes may leave room for one that lacks its route."""
        changed, was_invalid = self._nodes.take_changes(), bool(index.invalid)
        before = {name: index.claims_of([name]) for name, node in changed.items() if node is not None and name in index}
        claims = index.change(changed)
        if any(former - index.claims_of([name]) for name, former in before.items()):
            self.look_again()  # what nodes share, such as the firewall rule of a retired range, is nobody's claim
        if was_invalid and not index.invalid:
            self.look_again()  # one such node fails every plan that it is part of
        for name in changed:
            self._unrouted.pop(name, None)
        return claims | index.claims_of(islice(self._unrouted, sum(node is None for node in changed.values())))

    async def _sync_part(self, index: RouteIndex, claims: Collection[Claim]) -> None:
        if claims:
            part = index.part(claims)
            view = replace(index.view, nodes=part.nodes)
            desired = self._desired(view)
            await self._make(view, desired, part.keys | {resource.key for resource in desired})

    def _desired(self, view: ClusterView) -> Sequence[Resource]:
        try:
            return self._cloud.provider.routes(view.nodes, view) if view.nodes else ()
        except CloudError as error:
            for node in view.nodes:
                self._complain(node, error)
            raise

    async def _make(self, view: ClusterView, desired: Sequence[Resource], only: Collection[ResourceKey] | None) -> None:
        try:
            await self._apply(desired, only)
        except CloudError as error:
            await self._tell(view.nodes, view, error, await self._unroutable(view.nodes))
            raise
        await self._tell(view.nodes, view, None, await self._unroutable(view.nodes))

    async def _unroutable(self, nodes: Sequence[Object]) -> Mapping[str, str]:
        provider = self._cloud.provider
        return await self._cloud.stacks.call(partial(provider.unroutable, nodes)) if nodes else {}

    async def _warn(self, nodes: Sequence[Object]) -> None:
        """Tell nodes that pods probably can't reach them. Two peers are enough: one of them is another node."""
        provider = self._cloud.provider
        if not nodes:
            return
        peers = list(islice((node for node in self._cloud.nodes.items.values() if is_of(node, provider.name)), 2))
        try:
            warnings = await self._cloud.stacks.call(partial(provider.network_warnings, nodes, peers))
        except CloudError as error:
            log.warning("checking the network between nodes failed", error=str(error))
            return
        for node in nodes:
            if text := warnings.get(name_of(node)):
                self._events.event(node, "Warning", "PodNetworkBlocked", text, every=600)

    async def _apply(self, desired: Sequence[Resource], only: Collection[ResourceKey] | None) -> None:
        """Make routes. Where that fails, those that nobody needs go first: the new ones may lack their room, or their range."""
        stacks, wanted = self._cloud.stacks, {each.key for each in desired}
        try:
            await stacks.apply(ROUTES, desired, only)
        except CloudError:
            present = stacks.inventory.stack(ROUTES, only)
            kept = [Resource(each.type, each.name, ROUTES, each.spec) for each in present if each.key in wanted]
            if len(kept) == len(present):
                raise
            await stacks.apply(ROUTES, kept, only)
            await stacks.apply(ROUTES, desired, only)

    async def _tell(self, nodes: Sequence[Object], view: ClusterView, error: CloudError | None, unroutable: Mapping[str, str]) -> None:
        """Write the condition of nodes where it is another one. Nodes that need no route have none."""
        provider = self._cloud.provider
        patches = []
        for node in nodes:
            name, needed = name_of(node), provider.routes([node], view)
            own = provider.routes_of(node, view)
            absent = {resource.key for resource in needed if self._cloud.stacks.inventory.get(resource.key) is None}
            wanted = CREATED if absent.isdisjoint(route.key for route in own) else MISSING
            if name in unroutable:
                wanted = ("True", "NoRouteCreated", unroutable[name])
                self._complain(node, CloudError(unroutable[name]))
            if own and _condition(self._cloud.nodes.get(name) or node)[:2] != wanted[:2]:
                patches.append(Patch(NODES, "", name, _patch(*wanted), "strategic", "status"))
            self._unrouted.pop(name, None)
            if absent and error is not None:
                self._unrouted[name] = None
                self._complain(node, error)
        for patch, result in zip(patches, await self._cloud.client.commit(patches) if patches else (), strict=True):
            if isinstance(result, ApiError) and not isinstance(result, NotFound):
                log.warning("writing a Node's condition failed", node=patch.name, error=str(result))

    def _complain(self, node: Object, error: CloudError) -> None:
        self._events.event(node, "Warning", "FailedToCreateRoute", f"Could not create route: {error}", every=600)


def _condition(node: Object) -> tuple[str, str]:
    """Return status and reason of NetworkUnavailable."""
    condition = condition_of(node, "NetworkUnavailable") or {}
    return condition.get("status", ""), condition.get("reason", "")


def _patch(status: str, reason: str, message: str) -> Object:
    now = timestamps.now()
    about = {"type": "NetworkUnavailable", "status": status, "reason": reason, "message": message}
    return {"status": {"conditions": [{**about, "lastHeartbeatTime": now, "lastTransitionTime": now}]}}
