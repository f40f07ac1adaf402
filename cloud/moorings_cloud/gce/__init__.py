"""Google Compute Engine: passthrough network load balancers, machines, and routes to pods.

Pure: what a Service asks for (`annotations`), its load balancer (`load_balancer`, `shared`, `ports`), routes (`routes`) and the order in
which forwarding rules are replaced (`frontend_plan`). The rest calls the API through `api`, which imports Google's client when needed.
`provisioning` creates the network and the machines of a cluster; `permissions` has the roles that all of this needs.
Start at `provider`. `disks` and the modules `disk_*` manage disks, and `backups` keeps scheduled backups in Cloud Storage.
"""

from collections.abc import Mapping
from importlib.util import find_spec
from typing import Any

from moorings_cloud import controller
from moorings_cloud.controller.backend import needs_routes
from moorings_cloud.engine.provider import Provider
from moorings_cloud.parameters import GCE
from moorings_core.base import extras
from moorings_core.ports.backend import Component
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.node import NodeContext
from moorings_core.ports.server import ServerContext

from .provider import GceProvider
from .settings import read_settings


def create(context: NodeContext | ServerContext, parameters: Mapping[str, Any]) -> Component | None:
    """Return the controllers beside the API server, None on a node. Raises MooringsError for a wrong parameter."""
    if isinstance(context, ServerContext):
        network = context.config.network
        routed = network.pod_cidrs if needs_routes(context.config, parameters) else ()
        parameters = {"podRanges": routed, "tunnelPort": network.tunnel_port, **parameters}
    return controller.create(context, parameters, create_provider, GCE)


def create_provider(parameters: Mapping[str, Any], *, cluster: str) -> Provider:
    """Return the provider. cluster: the UID of the namespace kube-system. Raises MooringsError."""
    require_client()
    return GceProvider(read_settings(parameters), cluster)


def require_client() -> None:
    """Raise MooringsError unless Google's client is installed."""
    if not _has_client():
        raise MooringsError(f"the cloud gce needs Google's client of Compute Engine: {extras.install_command('gce')}")


def _has_client() -> bool:
    """Whether Google's client is installed. To import it would take seconds."""
    try:
        return find_spec("google.cloud.compute_v1") is not None
    except ModuleNotFoundError:
        return False
