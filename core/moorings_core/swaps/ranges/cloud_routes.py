"""Waits for a cloud that routes the nodes' pod ranges."""

from moorings_core.config.backend_calls import await_backend
from moorings_core.config.cloud_choice import read_choice
from moorings_core.config.cluster_map import FILE
from moorings_core.config.parameters import is_routed_outside
from moorings_core.config.range_record import with_record
from moorings_core.ports.cloud import PlansResources
from moorings_core.ports.server import ServerContext
from moorings_core.swaps.choice import config_of
from moorings_core.swaps.cloud.components import component_of
from moorings_core.swaps.cloud.resources import POLL_SECONDS, ROUTES
from moorings_core.swaps.run import SwapRun
from moorings_core.swaps.stored_file import read_config_map


async def await_cloud_routes(run: SwapRun) -> None:
    """Return when the cloud has exactly the routes of the Nodes' ranges. AWS's are known as ours only while their range is in use."""
    config_map = await read_config_map(run.client)
    config = with_record(config_of(config_map["data"][FILE]), config_map)
    if not is_routed_outside(config.network):
        return
    cloud = read_choice(config_map).in_use or config.cloud
    component: object = await component_of(ServerContext(run.client, config), cloud)
    while isinstance(component, PlansResources) and ROUTES in (await await_backend(cloud.backend, component.outlook())).pending:
        await run.pause_for(f"{cloud.backend} to update the routes to pods (see `moorings cloud plan`)", POLL_SECONDS)
