"""What the cluster file says of the project that the cluster runs in."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from moorings_cloud.engine.errors import InvalidConfiguration

RATE = 20.0
"""Calls a second. Source: Compute Engine allows 1,500 a minute for each kind, beside which disks and other clients need room"""


@dataclass(frozen=True, slots=True)
class Settings:
    """`cloud.parameters` of the backend gce. network: as a path, "projects/P/global/networks/N"; the others as they are written.

    routes: "auto", "alias" or "none". pod_range: the secondary range that alias ranges are taken from, "" where pod ranges get routes.
    pod_cidrs, tunnel_port: from the section `network`; the ranges that the VPC routes, and 0 unless pods' packets are tunnelled.
    """

    project: str
    region: str
    network: str
    subnetwork: str = ""
    node_tags: tuple[str, ...] = ()
    firewalls: bool = True
    routes: str = "auto"
    pod_range: str = ""
    endpoint: str = ""
    rate: float = RATE
    credentials_file: str = ""
    pod_cidrs: tuple[str, ...] = ()
    tunnel_port: int = 0

    @property
    def makes_routes(self) -> bool:
        """Whether pod ranges may get routes, rather than alias ranges or nothing."""
        return self.routes != "none" and not self.pod_range

    @property
    def network_project(self) -> str:
        """The project that has the network, firewalls and routes: another one with a shared VPC."""
        return self.network.split("/")[1]


def read_settings(parameters: Mapping[str, Any]) -> Settings:
    """Return the parameters with their defaults. They have passed the declaration's checks. Raises InvalidConfiguration."""
    routes, pod_range = parameters.get("routes", "auto"), str(parameters.get("podRange") or "")
    if routes == "alias" and not pod_range:
        raise InvalidConfiguration("cloud.parameters.podRange is missing: `routes: alias` takes pod ranges from it")
    if not (project := str(parameters.get("project") or "")):
        raise InvalidConfiguration("parameter project is missing")
    network = str(parameters.get("network") or "default")
    return Settings(
        project=project,
        region=str(parameters.get("region") or ""),
        network=network if "/" in network else f"projects/{project}/global/networks/{network}",
        subnetwork=str(parameters.get("subnetwork") or "").rpartition("/")[2],
        node_tags=tuple(sorted(parameters.get("nodeTags") or ())),
        firewalls=bool(parameters.get("firewalls", True)),
        routes={True: "auto", False: "none"}.get(routes, routes),
        pod_range=pod_range,
        endpoint=str(parameters.get("endpoint") or ""),
        rate=float(parameters.get("callsPerSecond") or RATE),
        credentials_file=str(parameters.get("credentialsFile") or ""),
        pod_cidrs=tuple(parameters.get("podRanges") or ()),
        tunnel_port=int(parameters.get("tunnelPort") or 0),
    )
