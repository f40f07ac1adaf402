"""The steps of `moorings node remove` that are the same for labs and clouds."""

from __future__ import annotations

import asyncio

from moorings_core.client.drain import POLL_SECONDS, checked_plan, pod_name
from moorings_core.client.resources import NODES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, MooringsError, NotFound
from moorings_core.terminal.progress import say


class NodeNotDeleted(MooringsError):
    """The API has not deleted a Node."""


class NodeTimeout(MooringsError):
    """A node has not joined or left in time."""

    exit_code = 3


async def preview(client: Client, node: str, *, force: bool) -> None:
    """Say what `drain` would evict and lose. Raises DrainRefused."""
    work = await checked_plan(client, node, force=force)
    for pod in work.movable:
        say(f"would evict pod {pod_name(pod)}")
    for loss in work.losses:
        say(f"would lose {loss}")


async def delete_node(client: Client, name: str, timeout: float) -> None:
    """Delete a Node whose machine has stopped, and wait until it is gone. Raises NodeNotDeleted, NodeTimeout."""
    try:
        await client.delete(NODES, name)
        async with asyncio.timeout(timeout):
            while await client.get(NODES, name):
                await asyncio.sleep(POLL_SECONDS)
    except NotFound:
        return
    except TimeoutError:
        raise NodeTimeout(f"the Node {name} is still there after {timeout:g}s: check its finalizers, then run the command again") from None
    except (ApiError, OSError) as error:
        raise NodeNotDeleted(f"the API did not remove {name} from the cluster ({error}): see the server's log") from error
