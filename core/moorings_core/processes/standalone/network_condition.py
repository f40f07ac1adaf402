"""Clears a Node's condition NetworkUnavailable. Calico sets it when it stops, and the Node is then tainted."""

import asyncio
from collections.abc import Awaitable, Callable

from moorings_core.base.log import RepeatFilter, get_logger
from moorings_core.client.resources import NODES
from moorings_core.client.shared_informer import SharedInformer
from moorings_core.network.announcements import view_of
from moorings_core.ports import timestamps
from moorings_core.ports.errors import ApiError
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Object, status_of
from moorings_core.ports.simulation import REAL_NODES

log = get_logger(__name__)
CONDITION = "NetworkUnavailable"
PERIOD_SECONDS = 5.0


async def keep_available(context: NodeContext, is_responsible: Callable[[], Awaitable[bool]]) -> None:
    """Until cancelled, clear the condition whenever the node has routes to its peers and moorings is responsible for its pods."""
    nodes = SharedInformer(context.client, NODES, labels=REAL_NODES)
    warn = RepeatFilter(log.warning)
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(nodes.run())
        while True:
            await asyncio.sleep(PERIOD_SECONDS)
            node = nodes.get(context.name)
            try:
                if node and view_of(node).sends and _is_unavailable(node) and await is_responsible():
                    await context.client.patch(NODES, context.name, "", _available(), type="strategic", subresource="status")
            except (ApiError, OSError) as error:
                warn("clearing a condition of the Node failed", condition=CONDITION, error=str(error))


def _is_unavailable(node: Object) -> bool:
    conditions = status_of(node).get("conditions") or ()
    return any((condition["type"], condition["status"]) == (CONDITION, "True") for condition in conditions)


def _available() -> Object:
    now = timestamps.now()
    condition = {"type": CONDITION, "status": "False", "reason": "MooringsIsUp", "message": "moorings connects this node's pods"}
    return {"status": {"conditions": [condition | {"lastHeartbeatTime": now, "lastTransitionTime": now}]}}
