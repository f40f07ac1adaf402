"""What a change of servers notes in the cluster before it begins, and settles at its end, even if another command gets there."""

from moorings_core.base.terminal.progress import say
from moorings_core.client.drain_health import forget_baseline
from moorings_core.client.paging import all_of
from moorings_core.client.resources import NODES
from moorings_core.client.rollout_health import RolloutHealth
from moorings_core.ports.client import Client
from moorings_core.ports.objects import annotation_of, name_of

from .session import Options

CORDONED = "moorings.dev/cordoned-for-resize"


async def begin(client: Client, options: Options) -> None:
    """Record what is healthy. Raises Unhealthy, ApiError."""
    health = _health(client, options)
    await health.resume()
    await health.record()


async def cordon(client: Client, name: str) -> None:
    """Cordon a node until `finish`, unless somebody else has. Raises ApiError."""
    if not (await client.get(NODES, name))["spec"].get("unschedulable"):
        await client.patch(NODES, name, "", {"metadata": {"annotations": {CORDONED: "true"}}, "spec": {"unschedulable": True}})


async def uncordon(client: Client) -> None:
    """Undo `cordon`. Raises ApiError."""
    for node in await all_of(client, NODES):
        if annotation_of(node, CORDONED):
            await forget_baseline(client, name_of(node))
            await client.patch(NODES, name_of(node), "", {"metadata": {"annotations": {CORDONED: None}}, "spec": {"unschedulable": None}})


async def finish(client: Client, options: Options) -> None:
    """Wait until what was healthy at `begin` is healthy again. Raises Unhealthy, ApiError."""
    health = _health(client, options)
    await health.resume()
    await health.confirm("the change of the servers", restarts_pods=True)
    await health.forget()


def _health(client: Client, options: Options) -> RolloutHealth:
    return RolloutHealth(client, "servers", options.timeout, options.waivers, say)
