"""The health that a node's removal has to restore. It is kept on the Node, or a repeated command would start from the harm of the first."""

from collections.abc import Collection
from contextlib import suppress

from moorings_core.base.component_helpers.workload_health import Baseline
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Key, annotation_of

from .health import ClusterObjects
from .resources import NODES

ANNOTATION = "moorings.dev/health-before-drain"


async def note_baseline(client: Client, node: str, doomed: Collection[Key]) -> Baseline:
    """Return the cluster's health, but at least what earlier drains of the node began with. Raises ApiError, Unhealthy.

    doomed: the pods whose loss the user has accepted.
    """
    objects = await ClusterObjects.read(client)
    present = Baseline.of((await objects.survey(without_pods=doomed)).readings)
    afterwards = await objects.survey(without_nodes=[node], without_pods=doomed)
    at_stake = present.missed_by(afterwards.readings).merged(await noted_baseline(client, node))
    await _annotate(client, node, at_stake.to_text() or None)
    return present.merged(at_stake)


async def noted_baseline(client: Client, node: str) -> Baseline:
    """Return the health of the workloads that a node had before its drain. Raises ApiError."""
    with suppress(NotFound, ValueError):  # users can edit annotations
        return Baseline.from_text(annotation_of(await client.get(NODES, node), ANNOTATION))
    return Baseline({})


async def forget_baseline(client: Client, node: str) -> None:
    """Give up the workloads of earlier drains. Raises ApiError."""
    await _annotate(client, node, None)


async def _annotate(client: Client, node: str, value: str | None) -> None:
    with suppress(NotFound):
        await client.patch(NODES, node, "", {"metadata": {"annotations": {ANNOTATION: value}}})
