"""Publishes this process's `problems` in the API: as Events, and on a Node as the condition ComponentFailing."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping

from moorings_core.base import problems
from moorings_core.base.log import RepeatFilter, get_logger
from moorings_core.ports import timestamps
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object, condition_of

from .events import EventRecorder
from .resources import NODES

log = get_logger(__name__)
CONDITION = "ComponentFailing"
REASON = "ComponentFailed"
PERIOD_SECONDS = 1.0
"""Also limits the writes that a flapping component causes"""
EVENT_SECONDS = 600.0
"""Least time between equal Events"""

Writer = Callable[[Mapping[str, str]], Awaitable[Object]]
"""Writes the problems, by component, to an object and returns that object"""


async def publish_problems(write: Writer, events: EventRecorder) -> None:
    """Write the problems whenever they change, until cancelled. The first write clears those of the previous process."""
    published: Mapping[str, str] | None = None
    warn = RepeatFilter(log.warning)
    while True:
        if (current := problems.current()) != published:
            try:
                subject = await write(current)
            except (ApiError, OSError) as error:
                warn("publishing the problems of components failed", error=str(error))
            else:
                for component, message in current.items() - (published or {}).items():
                    events.event(subject, "Warning", REASON, f"{component}: {message}", every=EVENT_SECONDS)
                published = current
        await asyncio.sleep(PERIOD_SECONDS)


async def write_node_condition(client: Client, name: str, messages: Mapping[str, str]) -> Object:
    """Set the condition, with one line per component, or remove it if nothing fails. Returns the Node. Raises ApiError."""
    node = await client.get(NODES, name)
    previous = _condition(node)
    if not messages and not previous:
        return node
    condition = {"type": CONDITION, "$patch": "delete"}
    if messages:
        now = timestamps.now()
        condition = {
            "type": CONDITION,
            "status": "True",
            "reason": REASON,
            "message": "\n".join(f"{component}: {message}" for component, message in messages.items()),
            "lastHeartbeatTime": now,
            "lastTransitionTime": previous.get("lastTransitionTime", now),
        }
    return await client.patch(NODES, name, "", {"status": {"conditions": [condition]}}, type="strategic", subresource="status")


def node_problems(node: Object) -> list[str]:
    """Return "COMPONENT: MESSAGE" for each failing component of a Node."""
    return str(_condition(node).get("message", "")).splitlines()


def _condition(node: Object) -> Object:
    return condition_of(node, CONDITION) or {}
