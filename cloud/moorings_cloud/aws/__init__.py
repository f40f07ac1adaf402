"""The cloud backend `aws`: network load balancers, nodes and routes of AWS by its own client, boto3, which is imported once this is chosen.

`network_load_balancer`, `listeners`, `health`, `rules`, `shared_access` and `routes` build what is desired, purely. `facts` is what they
have to know of the VPC. `security_groups`, `target_groups`, `load_balancer_calls`, `routes` and `prefixes` are the types of resources with
their calls; `client` makes these. Data: Services and Nodes in; calls of EC2 and Elastic Load Balancing out.
`provisioning` creates a cluster's network and machines, and `permissions` has the IAM policies for all of this.
Start at `provider`. `disks` and the modules `disk_*` manage EBS volumes, and `backups` keeps scheduled backups in S3.
"""

from __future__ import annotations

import importlib
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

from moorings_cloud import controller
from moorings_cloud.controller.backend import needs_routes
from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_cloud.parameters import AWS
from moorings_core.base import extras
from moorings_core.ports.backend import Component
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.node import NodeContext
from moorings_core.ports.server import ServerContext

if TYPE_CHECKING:
    from .provider import AwsProvider


def create(context: NodeContext | ServerContext, parameters: Mapping[str, Any]) -> Component | None:
    """Return the controllers that run beside the API server, None on a node. Raises MooringsError for a wrong parameter."""
    return controller.create(context, of_cluster(context, parameters), create_provider, AWS)


def of_cluster(context: NodeContext | ServerContext, parameters: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the parameters with those that the cluster file has elsewhere.

    Routes have no owner tag, and another cluster in the VPC may have the same pod ranges: who needs no routes has none to delete.
    """
    return of_config(context.config, parameters) if isinstance(context, ServerContext) else parameters


def of_config(config: ClusterConfig, parameters: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the same for a cluster file."""
    known = {"clusterName": config.name, "podRanges": list(config.network.pod_cidrs), "nodePorts": list(config.services.node_ports)}
    found = {**known, **parameters}
    return found if needs_routes(config, found) else {**found, "routes": "none"}


def create_provider(parameters: Mapping[str, Any], *, cluster: str) -> AwsProvider:
    """Return the provider for a cluster, by the UID of its namespace kube-system. Raises InvalidConfiguration without boto3."""
    require_boto3()
    from .provider import AwsProvider

    return AwsProvider(parameters, cluster=cluster)


def require_boto3() -> None:
    """Raise InvalidConfiguration if the extra is not installed."""
    try:
        importlib.import_module("boto3")
    except ModuleNotFoundError as error:
        if error.name not in ("boto3", "botocore"):
            raise
        raise InvalidConfiguration(f"the cloud backend aws needs boto3: {extras.install_command('aws')}") from None
