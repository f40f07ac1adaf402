"""The storage backends `gce`, `aws` and `libvirt`: disks of the cloud that the nodes are machines of."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from moorings_core.config import backends
from moorings_core.config.parameters import declaration
from moorings_core.ports.backend import Preflight
from moorings_core.ports.cluster import CloudConfig
from moorings_core.ports.node import NodeContext
from moorings_core.ports.storage import ControllerContext
from moorings_csi import luks, requirements
from moorings_csi.errors import StorageError
from moorings_csi.parameters import driver_name

from .driver import DiskDriver
from .halves import ControllerHalf, NodeHalf
from .luks_volumes import switch_of


@dataclass(frozen=True, slots=True)
class DiskBackend:
    """A `ports.backend.Backend` with a `ports.backend.Preflight`. name: of the storage backend, and in moorings.disks."""

    name: str

    def create(self, context: NodeContext, parameters: Mapping[str, Any]) -> DiskDriver | NodeHalf:
        """Return the driver of this node."""
        given = self._with_cloud(context.config.cloud, parameters)
        socket = context.sockets / "plugins" / driver_name(self.name, given) / "csi.sock"
        registry = context.sockets / "plugins_registry"
        whole = DiskDriver(self.name, context.name, socket, registry, client=context.client, parameters=given)
        return NodeHalf(whole, context.client) if self._is_split() else whole

    def create_controller(self, context: ControllerContext, parameters: Mapping[str, Any]) -> ControllerHalf:
        """Return the driver's part in the server."""
        return ControllerHalf(self.name, context, self._with_cloud(context.config.cloud, parameters))

    def _with_cloud(self, cloud: CloudConfig, parameters: Mapping[str, Any]) -> Mapping[str, Any]:
        """What the cluster file says of the same cloud holds for its disks, too."""
        return {**(cloud.parameters if cloud.backend == self.name else {}), **parameters}

    def _is_split(self) -> bool:
        declared = declaration("storage", self.name)
        return declared is not None and declared.controller_in_server

    def check(self, parameters: Mapping[str, Any]) -> None:
        """Raise MooringsError where the package that a node needs is missing, or says itself that it can't work."""
        found = backends.registered("disks.node" if self._is_split() else "disks", self.name)
        if isinstance(found, Preflight):
            found.check(parameters)
        if requirements.is_encrypted(parameters, switch_of(self.name)) and (problem := luks.problem()):
            raise StorageError(problem)


gce = DiskBackend("gce")
"""Persistent disks and hyperdisks of Compute Engine"""
aws = DiskBackend("aws")
"""Volumes of EBS"""
libvirt = DiskBackend("libvirt")
"""Volumes in storage pools of hypervisors"""
