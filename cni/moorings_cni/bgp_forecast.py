"""What a plan names for other BGP parameters of `routed`: the nodes that would be left without a router. Only reads."""

from moorings_core.client.paging import all_of
from moorings_core.client.resources import NODES
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.losses import Forecast, Loss, LossKind, ObjectName
from moorings_core.ports.objects import labels_of
from moorings_core.ports.simulation import REAL_NODES

from .bgp import parse_config


async def forecast(client: Client, present: ClusterConfig, wanted: ClusterConfig) -> Forecast:
    """See `ports.parameters.Declaration`. Raises ApiError, NetworkError."""
    before = parse_config(present.network.parameters) if present.network.backend == wanted.network.backend else None
    after = parse_config(wanted.network.parameters)
    if before is None or after is None:  # core names the loss of BGP as a whole
        return Forecast()
    nodes = await all_of(client, NODES, labels=REAL_NODES)
    losing = [node for node in nodes if before.for_node(labels_of(node)).routers and not after.for_node(labels_of(node)).routers]
    names = [ObjectName.of("Node", node) for node in losing]
    loss = Loss(LossKind.ROUTE, "the routers' routes to the pods of", names, "no peer's nodeSelector would match them")
    return Forecast([loss] if names else [])
