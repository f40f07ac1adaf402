"""The steps of `moorings node remove` that are the same for labs and clouds."""

import asyncio
from collections.abc import AsyncIterator, Collection, Sequence
from contextlib import asynccontextmanager

from moorings_core.base.component_helpers.node_removal import Placement
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.base.terminal.progress import say
from moorings_core.client.drain import POLL_SECONDS, DrainRefused
from moorings_core.client.drain_health import noted_baseline
from moorings_core.client.health import HealthCheck
from moorings_core.client.resources import NODES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, MooringsError, NotFound
from moorings_core.ports.losses import Loss, LossKind, ObjectName, Waiver


class NodeNotDeleted(MooringsError):
    """The API has not deleted a Node."""


class NodeTimeout(MooringsError):
    """A node has not joined or left in time."""

    exit_code = 3


def removal_step(name: str, placement: Placement, leaving: Collection[str], waivers: Collection[Waiver], disk: str = "") -> PlanStep:
    """Return the step that drains and removes a node. leaving: all nodes that go; disk: what is deleted with this one. Pure."""
    node = Loss(LossKind.NODE, "the node", [ObjectName("Node", "", name, f"with {disk}" if disk else "")])
    losses = [node, *placement.losses([name], leaving)]
    notes = placement.budget_notes([name])
    return PlanStep(f"node {name}", "remove", Method.DRAIN, losses=losses, notes=notes, waivers=waivers, error=DrainRefused)


@asynccontextmanager
async def confirmed_removal(client: Client, names: Sequence[str], timeout: float) -> AsyncIterator[None]:
    """After a block that deletes drained nodes, wait for their workloads: some pods can only be placed then. Raises Unhealthy."""
    health = HealthCheck(client, timeout, (), say)
    for name in names:
        health.baseline = health.baseline.merged(await noted_baseline(client, name))
    yield
    await health.confirm(f"the removal of {', '.join(names)}", restarts_pods=True)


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
