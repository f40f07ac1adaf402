"""The part of a report that comes from the API."""

import asyncio
from collections.abc import Awaitable

from moorings_core.client import resources
from moorings_core.client.http import HttpClient
from moorings_core.client.paging import pages_of
from moorings_core.config import cluster_map
from moorings_core.health.cluster_status import LAYOUT, cluster_status
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Resource

from .archive import Report
from .redaction import learn_secret

FIRST_ANSWER_SECONDS = 10.0
PART_SECONDS = 120.0
MAX_OBJECTS = 5000
RESOURCES = (
    resources.NODES,
    resources.PODS,
    resources.EVENTS,
    resources.LEASES,
    resources.DEPLOYMENTS,
    resources.STATEFUL_SETS,
    resources.DAEMON_SETS,
    resources.SERVICES,
    resources.ENDPOINT_SLICES,
    resources.NETWORK_POLICIES,
    resources.STORAGE_CLASSES,
    resources.PERSISTENT_VOLUMES,
    resources.PERSISTENT_VOLUME_CLAIMS,
    resources.VOLUME_ATTACHMENTS,
    resources.VOLUME_MOVES,
    resources.VOLUME_BACKUPS,
    resources.BACKEND_SWAPS,
)
"""Only kinds whose fields `harmless` knows. A ConfigMap or a custom resource may have a secret under any name"""


async def collect(report: Report, client: HttpClient) -> None:
    """Add the status, the stored cluster file and the objects. Raises ApiError or TimeoutError if the API does not answer at all."""
    async with asyncio.timeout(FIRST_ANSWER_SECONDS):
        report.add_own("api/version.yaml", await client.document("/version", {}))
    await asyncio.gather(
        _attempt(report, "Secrets", _learn_secrets(report, client)),
        _attempt(report, "status", _add_status(report, client)),
        _attempt(report, "readiness", _add_readiness(report, client)),
        _attempt(report, "the stored cluster file", _add_cluster_file(report, client)),
        *(_attempt(report, resource.plural, _add_objects(report, client, resource)) for resource in RESOURCES),
    )


async def _attempt(report: Report, subject: str, part: Awaitable[None]) -> None:
    with report.attempt(subject):
        async with asyncio.timeout(PART_SECONDS):
            await part


async def _learn_secrets(report: Report, client: HttpClient) -> None:
    async for secret in pages_of(client, resources.SECRETS):
        learn_secret(secret, report.scrubber)
    report.knows_secrets = True


async def _add_status(report: Report, client: HttpClient) -> None:
    report.add_own("status.yaml", LAYOUT.records(await cluster_status(client)))


async def _add_readiness(report: Report, client: HttpClient) -> None:
    response = await client.raw("GET", "/readyz", {"verbose": "true"})
    report.add("api/readyz.txt", response.body.decode(errors="replace"))


async def _add_cluster_file(report: Report, client: HttpClient) -> None:
    config_map = await client.get(resources.CONFIG_MAPS, cluster_map.NAME, cluster_map.NAMESPACE)
    report.add_cluster_file("api/cluster.yaml", config_map.get("data", {}).get(cluster_map.FILE, ""))


async def _add_objects(report: Report, client: HttpClient, resource: Resource) -> None:
    try:
        page = await client.list(resource, limit=MAX_OBJECTS)
    except NotFound:  # this cluster lacks the kind's definition
        return
    report.add(f"objects/{resource.plural}.yaml", list(page.items))
    if page.continue_:
        report.gaps.append(f"{resource.plural}: only the first {len(page.items)} are included")
