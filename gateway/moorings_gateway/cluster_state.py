"""Reads from a cluster what its nodes' gateways have."""

from moorings_core.client.paging import pages_of
from moorings_core.client.resources import SECRETS
from moorings_core.ports.client import Client
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.gateway import NAMESPACE
from moorings_core.ports.objects import name_of

from . import model
from .resources import FRAGMENT
from .routing_table import Changes, RoutingTable


class NoGateway(MooringsError):
    """The cluster runs no gateway."""

    exit_code = 4


async def read_table(client: Client) -> RoutingTable:
    """Return the routing table. Raises MooringsError, OSError."""
    table = RoutingTable()
    async for secret in pages_of(client, SECRETS, NAMESPACE, fields=f"type={FRAGMENT}"):
        table.update(name_of(secret), model.decode(secret), Changes())
    if not table.frontends:
        raise NoGateway("the cluster has no gateway: write `gateway: {backend: haproxy}` in its cluster file")
    return table
