"""What the cluster file asks of Compute Engine, and the names that follow from it. Pure."""

import re
from dataclasses import dataclass
from ipaddress import ip_network

from moorings_cloud.controller.backend import needs_routes
from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_cloud.engine.names import name_of
from moorings_cloud.gce.settings import Settings, read_settings
from moorings_cloud.parameters import GCE_SUBNET_RANGE
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.machines import PoolConfig
from moorings_core.ports.provisioning import ProvisioningContext

LONGEST_NAME = 45
"""Of a cluster: "moorings-NAME-internal" must fit into Google's 63 characters"""
LONGEST_MACHINE_PREFIX = 50
"""Of "CLUSTER-POOL": it is followed by a number, and by "-internal" in the name of a server's address"""
IMAGE = re.compile(r"(projects/[a-z0-9.:-]+/)?global/images/(family/)?[a-z][-a-z0-9]*")
MACHINE_TYPE = re.compile(r"[a-z0-9]+(-[a-z0-9]+)+")
SMALLEST_DISK = 10 << 30


@dataclass(frozen=True, slots=True)
class Blueprint:
    """settings: `cloud.parameters`, with the cluster's own network if the file names none. service_account: the user's, or ""."""

    config: ClusterConfig
    uid: str
    settings: Settings
    subnet_range: str
    external_addresses: bool
    secure_boot: bool
    ip_forwarding: bool
    service_account: str

    @property
    def prefix(self) -> str:
        """The name of the cluster's own network and of its machines' tag; other names begin with it."""
        return _prefix(self.config)

    @property
    def owner(self) -> str:
        """The owner in descriptions."""
        return f"{self.config.name}/{self.uid}"

    @property
    def names(self) -> str:
        """A regular expression for the names of all infrastructure and machines. It matches some of other clusters, too."""
        return f"({self.prefix}|{self.config.name})(-.*)?"

    @property
    def owns_network(self) -> bool:
        """Whether the network is created and deleted with the cluster."""
        return self.settings.network == f"projects/{self.settings.project}/global/networks/{self.prefix}"

    @property
    def server_tag(self) -> str:
        """The network tag of servers."""
        return f"{self.prefix}-server"

    @property
    def account_id(self) -> str:
        """The ID of the service account that is created for servers."""
        return name_of(self.config.name, facts=[self.uid], limit=30, prefix="moorings")

    @property
    def account_email(self) -> str:
        """The service account of servers. Projects of a domain are "DOMAIN:NAME", and their accounts end in "NAME.DOMAIN"."""
        project = ".".join(reversed(self.settings.project.split(":")))
        return self.service_account or f"{self.account_id}@{project}.iam.gserviceaccount.com"

    @property
    def pod_ranges(self) -> list[str]:
        """The IPv4 ranges of pods."""
        return [cidr for cidr in self.config.network.pod_cidrs if ":" not in cidr]

    @property
    def allow_from(self) -> list[str]:
        """The IPv4 ranges that may use SSH and the API. Machines have no IPv6 addresses."""
        return [cidr for cidr in self.config.machines.allow_from if ":" not in cidr]


def _prefix(config: ClusterConfig) -> str:
    return f"moorings-{config.name}"


def read_blueprint(context: ProvisioningContext) -> Blueprint:
    """Return what a cluster file says. Raises InvalidConfiguration."""
    config = context.config
    parameters = config.machines.parameters
    return Blueprint(
        config=config,
        uid=context.uid,
        settings=read_settings({"network": _prefix(config), **config.cloud.parameters}),
        subnet_range=str(parameters.get("subnetRange") or GCE_SUBNET_RANGE),
        external_addresses=bool(parameters.get("externalAddresses", True)),
        secure_boot=bool(parameters.get("secureBoot", False)),
        ip_forwarding=bool(parameters.get("ipForwarding", True)),
        service_account=str(parameters.get("serviceAccount") or ""),
    )


def check_blueprint(blueprint: Blueprint) -> None:
    """Raise InvalidConfiguration for a cluster that Compute Engine can't create. Deleting one does not depend on this."""
    name = blueprint.config.name
    if not name[0].isalpha() or len(name) > LONGEST_NAME:
        raise InvalidConfiguration(
            f"metadata.name: on Compute Engine it must begin with a letter and have at most {LONGEST_NAME} characters"
        )
    if blueprint.settings.firewalls and not blueprint.allow_from:
        raise InvalidConfiguration("machines.allowFrom needs an IPv4 range from which SSH and the API may be used, such as your address")
    if blueprint.settings.pod_range and not blueprint.pod_ranges:
        raise InvalidConfiguration("cloud.parameters.podRange needs an IPv4 range in network.podCIDRs")
    has_routes = needs_routes(blueprint.config, blueprint.config.cloud.parameters) and not blueprint.settings.pod_range
    if has_routes and not blueprint.ip_forwarding:
        raise InvalidConfiguration("machines.parameters.ipForwarding: routes to pods need it; set cloud.parameters.podRange, or use vxlan")
    if blueprint.owns_network and blueprint.settings.subnetwork not in ("", blueprint.prefix):
        raise InvalidConfiguration("cloud.parameters.subnetwork names an existing subnetwork: name its network, too")
    if not blueprint.owns_network and "subnetRange" in blueprint.config.machines.parameters:
        raise InvalidConfiguration("machines.parameters.subnetRange is for a new network: remove it, or cloud.parameters.network")
    for pool in blueprint.config.machines.pools:
        _check_pool(name, pool, blueprint.settings.region)


def check_range(blueprint: Blueprint, subnet_range: str, advice: str) -> None:
    """Raise InvalidConfiguration if the machines' range overlaps those of pods or Services."""
    config = blueprint.config
    for field, ranges in (("network.podCIDRs", config.network.pod_cidrs), ("services.CIDRs", config.services.cidrs)):
        for cidr in ranges:
            if ip_network(cidr).overlaps(ip_network(subnet_range)):
                raise InvalidConfiguration(f"{field}: {cidr} overlaps {subnet_range}, the range of the machines: {advice}")


def _check_pool(cluster: str, pool: PoolConfig, region: str) -> None:
    where = f"machines.pools: {pool.name}"
    if len(f"{cluster}-{pool.name}") > LONGEST_MACHINE_PREFIX:
        raise InvalidConfiguration(f"{where}: the names of cluster and pool may have {LONGEST_MACHINE_PREFIX - 1} characters together")
    if pool.type and not MACHINE_TYPE.fullmatch(pool.type):
        raise InvalidConfiguration(f"{where}: expected a machine type such as e2-standard-2, got {pool.type!r}")
    if pool.image and not IMAGE.fullmatch(pool.image):
        raise InvalidConfiguration(f"{where}: expected an image such as projects/debian-cloud/global/images/family/debian-12")
    if 0 < pool.disk_size < SMALLEST_DISK:
        raise InvalidConfiguration(f"{where}: a boot disk has at least 10Gi")
    for zone in pool.zones:
        if zone.rpartition("-")[0] != region:
            raise InvalidConfiguration(f"{where}: zone {zone} is not in {region}, the region in cloud.parameters")
