"""What the cluster file says about a cluster on libvirt. Pure."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from ipaddress import IPv4Network, ip_network
from typing import Any

from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_cloud.libvirt.connection import Hypervisors, hypervisors
from moorings_cloud.parameters import LIBVIRT_NETWORK_RANGE, METAL
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.machines import PoolConfig
from moorings_core.ports.provisioning import ClusterSettings

TYPE = re.compile(r"([1-9]\d{0,3})cpu-([1-9]\d{0,6}[MG]i)")
"""As the label of a Node's instance type has it"""


@dataclass(frozen=True, slots=True)
class Blueprint:
    """A view of the cluster file."""

    config: ClusterConfig

    def hypervisors(self) -> Hypervisors:
        """Return the hypervisors, not yet connected."""
        return Hypervisors(hypervisors(self.config.cloud.parameters.get("hypervisors")))

    @property
    def storage_pool(self) -> str:
        """The name of the storage pool."""
        return str(self.config.cloud.parameters.get("pool") or "default")

    @property
    def defaults(self) -> Mapping[str, Any]:
        """`cloud.parameters.machines`."""
        return self.config.cloud.parameters.get("machines") or {}

    @property
    def network_name(self) -> str:
        """The name of the cluster's own network."""
        return f"moorings-{self.config.name}"

    @property
    def has_own_network(self) -> bool:
        """Whether a network is created: the file names neither one nor a template, which has its own."""
        return not self.defaults.get("network") and ("networkRange" in self.config.machines.parameters or not self.defaults.get("template"))

    @property
    def network_range(self) -> IPv4Network:
        """The range of the cluster's own network."""
        return IPv4Network(self.config.machines.parameters.get("networkRange") or LIBVIRT_NETWORK_RANGE)

    def machine_settings(self, pool: PoolConfig) -> dict[str, Any]:
        """Return the defaults with what a pool says in their place. Raises InvalidConfiguration."""
        size = TYPE.fullmatch(pool.type)
        if pool.type and size is None:
            raise InvalidConfiguration(f"pool {pool.name}: expected a type such as 4cpu-8Gi, got {pool.type!r}")
        if pool.spot:
            raise InvalidConfiguration(f"pool {pool.name}: libvirt has no spot machines")
        given = {"image": pool.image, "disk": pool.disk_size, "network": self.has_own_network and self.network_name}
        settings = {**self.defaults, **{name: value for name, value in given.items() if value}}
        if not settings.get("image"):
            raise InvalidConfiguration(
                f"pool {pool.name}: name a volume with a cloud image as `image`, or in cloud.parameters.machines.image"
            )
        return settings | ({"cpus": int(size[1]), "memory": size[2]} if size else {})

    def check_own_network(self, zones: set[str]) -> None:
        """Raise InvalidConfiguration if machines in these zones can't share a new network."""
        if len(zones) > 1:
            advice = "set cloud.parameters.machines.network to a bridge that exists on all hypervisors"
            raise InvalidConfiguration(f"a new network is on one hypervisor, but pools use {', '.join(sorted(zones))}: {advice}")
        for cidr in (*self.config.network.pod_cidrs, *self.config.services.cidrs):
            if ip_network(cidr).overlaps(self.network_range):
                raise InvalidConfiguration(f"machines.parameters.networkRange: {self.network_range} overlaps the cluster's range {cidr}")

    def settings(self) -> ClusterSettings:
        """Access to a hypervisor means root on it, so servers get it only if the file says so. Raises InvalidConfiguration."""
        if self.config.machines.parameters.get("serversCallHypervisors"):
            return ClusterSettings()
        if any(entry.backend == "libvirt" for entry in self.config.storage):
            raise InvalidConfiguration(
                "the storage backend libvirt needs machines.parameters.serversCallHypervisors: see docs/guides/libvirt.md"
            )
        given = self.config.cloud.parameters
        metal = {parameter.name: given[parameter.name] for parameter in METAL.parameters if parameter.name in given}
        return ClusterSettings(cloud_section={"backend": "metal", "parameters": metal} if metal else {"backend": "none"})
