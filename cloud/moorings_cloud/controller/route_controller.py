"""Route controller: the cloud's network learns which node has which range of pod addresses.

Source: k8s.io/cloud-provider/controllers/route, whose condition NetworkUnavailable and events these are.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from datetime import UTC, datetime
from typing import Any

from moorings_cloud.engine.errors import CloudError
from moorings_cloud.engine.model import Resource
from moorings_cloud.engine.provider import ClusterView, RoutesByNode
from moorings_core.client.events import EventRecorder
from moorings_core.client.resources import NODES
from moorings_core.log import get_logger
from moorings_core.ports.client import Patch
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Object

from .context import Cloud
from .nodes import NodeSet, routed_facts
from .route_index import RouteIndex
from .stack_queue import StackQueue

log = get_logger(__name__)
ROUTES = "routes"
"""The stack of all routes"""
CREATED = ("False", "RouteCreated", "RouteController created a route")
MISSING = ("True", "NoRouteCreated", "RouteController failed to create a route")


class RouteController:
    """Follows the nodes' ranges. wanted: whether the pod network needs routes; without it those that are there are deleted."""

    def __init__(self, cloud: Cloud, facts: Callable[[], Any], *, wanted: bool) -> None:
        self._cloud, self._facts, self._wanted = cloud, facts, wanted
        self._events = EventRecorder(cloud.client, "route_controller")
        self.queue = StackQueue(self._sync, cloud.timing.retry)
        self._nodes = NodeSet(cloud.nodes, routed_facts(cloud.provider.name), lambda: self.queue.add(ROUTES), cloud.timing.pause)
        self._index: RouteIndex | None = None
        """Present only after a pass that succeeded"""
        self._all_due = True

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
        self._all_due = True
        self.queue.add(ROUTES)

    async def _sync(self, stack: str) -> None:
        index = None if self._all_due else self._index
        self._index, self._all_due = None, False
        if index is not None and index.view.facts is self._facts() and await self._sync_some(index, self._nodes.take_changes()):
            self._index = index
            return
        self._nodes.take_changes()
        view = ClusterView(self._cloud.cluster, self._cloud.name, self._nodes.nodes if self._wanted else (), self._facts())
        await self._sync_all(stack, view.nodes, view)
        if self._wanted and isinstance(self._cloud.provider, RoutesByNode):
            self._index = RouteIndex(self._cloud.provider, view)

    async def _sync_some(self, index: RouteIndex, changed: Mapping[str, Object | None]) -> bool:
        """Make and delete the routes of changed nodes; return whether that was enough."""
        try:
            if (change := index.change(changed)) is None:
                return False
            await self._cloud.stacks.apply(ROUTES, change.desired, only=change.keys)
        except CloudError:
            return False  # the pass over all makes room, and reports the error
        nodes = [node for node in changed.values() if node is not None]
        await self._tell(nodes, replace(index.view, nodes=nodes), None)
        return True

    async def _sync_all(self, stack: str, nodes: Sequence[Object], view: ClusterView) -> None:
        try:
            desired = self._cloud.provider.routes(nodes, view) if nodes else ()
        except CloudError as error:
            for node in nodes:
                self._complain(node, error)
            raise
        if self._cloud.stacks.is_settled(stack, desired):
            await self._tell([node for node in nodes if _condition(node)[:1] != CREATED[:1]], view, None)
            return
        try:
            await self._apply(stack, desired)
        except CloudError as error:
            await self._tell(nodes, view, error)
            raise
        await self._tell(nodes, view, None)

    async def _apply(self, stack: str, desired: Sequence[Resource]) -> None:
        """Make routes. Where that fails, those that nobody needs go first: the new ones may lack their room, or their range."""
        stacks, wanted = self._cloud.stacks, {each.key for each in desired}
        try:
            await stacks.apply(stack, desired)
        except CloudError:
            present = stacks.inventory.stack(stack)
            kept = [Resource(each.type, each.name, stack, each.spec) for each in present if each.key in wanted]
            if len(kept) == len(present):
                raise
            await stacks.apply(stack, kept)
            await stacks.apply(stack, desired)

    async def _tell(self, nodes: Sequence[Object], view: ClusterView, error: CloudError | None) -> None:
        """Write the condition of nodes where it is another one. Nodes that need no route have none."""
        patches = []
        for node in nodes:
            own = self._cloud.provider.routes([node], view)
            exists = all(self._cloud.stacks.inventory.get(route.key) is not None for route in own)
            wanted = CREATED if exists else MISSING
            if own and _condition(node)[:2] != wanted[:2]:
                patches.append(Patch(NODES, "", node["metadata"]["name"], _patch(*wanted), "strategic", "status"))
            if not exists and error is not None:
                self._complain(node, error)
        for patch, result in zip(patches, await self._cloud.client.commit(patches) if patches else (), strict=True):
            if isinstance(result, ApiError) and not isinstance(result, NotFound):
                log.warning("writing a Node's condition failed", node=patch.name, error=str(result))

    def _complain(self, node: Object, error: CloudError) -> None:
        self._events.event(node, "Warning", "FailedToCreateRoute", f"Could not create route: {error}", every=600)


def _condition(node: Object) -> tuple[str, str]:
    """Return status and reason of NetworkUnavailable."""
    conditions = (node.get("status") or {}).get("conditions") or ()
    return next(((each["status"], each.get("reason", "")) for each in conditions if each["type"] == "NetworkUnavailable"), ("", ""))


def _patch(status: str, reason: str, message: str) -> Object:
    now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
    about = {"type": "NetworkUnavailable", "status": status, "reason": reason, "message": message}
    return {"status": {"conditions": [{**about, "lastHeartbeatTime": now, "lastTransitionTime": now}]}}
