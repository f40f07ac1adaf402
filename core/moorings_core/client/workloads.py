"""Lists the workloads whose pods the scheduler places."""

from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object

from .paging import all_of
from .resources import CRON_JOBS, DEPLOYMENTS, JOBS, REPLICA_SETS, REPLICATION_CONTROLLERS, STATEFUL_SETS

WORKLOADS = (STATEFUL_SETS, DEPLOYMENTS, REPLICA_SETS, REPLICATION_CONTROLLERS, CRON_JOBS, JOBS)


async def read_workloads(client: Client) -> dict[str, list[Object]]:
    """Return them by kind. Raises ApiError."""
    return {resource.kind: await all_of(client, resource) for resource in WORKLOADS}
