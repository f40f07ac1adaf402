"""The CSI driver for the disks of one cloud, as a component of the agent or standalone (`moorings csi --pool gce`).

Parameters beside those of the cloud: driver (the driver's name), attachLimit (volumes a node takes at most).
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from moorings_core.base.log import get_logger
from moorings_core.base.protos.services import CONTROLLER, IDENTITY, INVENTORY, NODE
from moorings_core.base.release import VERSION
from moorings_core.client.resources import NAMESPACES
from moorings_core.config import backends
from moorings_core.ports.client import Client
from moorings_core.ports.disks import Disks, NodeDisks, RecordsClaims
from moorings_core.ports.objects import uid_of
from moorings_csi.errors import StorageError
from moorings_csi.identity import Identity
from moorings_csi.ledger import Role
from moorings_csi.parameters import driver_name
from moorings_csi.registration import registered, until_deleted
from moorings_csi.server import Service, serving

from . import luks_volumes, volume_request
from .controller import Controller
from .disk_inventory import DiskInventory
from .node import Node
from .node_machine import NodeMachine
from .operations import Operations, storage_call
from .snapshots import SnapshottingController

log = get_logger(__name__)
CLUSTER = "cluster"
"""The parameter by which disks are known as this cluster's"""


@dataclass(frozen=True, slots=True)
class DiskDriver:
    """A NodeComponent. backend: of the group moorings.disks; registry None: it does not register with a kubelet; client None: no API."""

    backend: str
    node: str
    socket: Path
    registry: Path | None = None
    role: Role = "both"
    client: Client | None = None
    provider_id: str = ""
    parameters: Mapping[str, Any] = field(default_factory=dict)

    @property
    def name(self) -> str:
        """The driver's name, as classes and CSINode have it."""
        return driver_name(self.backend, self.parameters)

    async def run(self) -> None:
        """Serve until cancelled. Raises StorageError, ApiError, BrokenBackend."""
        disks = await self.open_disks()
        machine = NodeMachine(disks, self.node, self.client, self.provider_id)
        services = self.services(disks, machine)
        while True:
            async with serving(self.socket, services):
                log.info("CSI driver is serving", driver=self.name, role=self.role, socket=str(self.socket))
                if self.registry is not None:
                    await machine.wait()
                async with registered(self.name, self.socket, self.registry):
                    await until_deleted(self.name, self.socket, self.registry)

    async def open_disks(self) -> Disks:
        """Return the cloud's disks for this cluster. Raises StorageError, ApiError, BrokenBackend."""
        given = {**self.parameters, CLUSTER: self.parameters.get(CLUSTER) or await self._cluster()}
        return await storage_call(partial(backends.disks, self.backend, given))

    def services(self, disks: Disks, machine: NodeMachine) -> list[Service]:
        """Return the CSI services of the role."""
        services = [identity_service(self.name, self.role, disks)]
        operations = Operations()
        if self.role != "node":
            kind = SnapshottingController if "snapshots" in disks.features else Controller
            services.append((CONTROLLER, kind(disks, operations, luks_volumes.switch_of(self.backend))))
            if isinstance(disks, RecordsClaims):
                services.append((INVENTORY, DiskInventory(disks, operations)))
        if self.role != "controller":
            services.append((NODE, Node(disks, machine, operations, int(self.parameters.get("attachLimit") or 0))))
        return services

    async def _cluster(self) -> str:
        """Return the UID of the namespace kube-system, which lives as long as the cluster."""
        if self.client is None:
            raise StorageError(f"disks are tagged with the cluster's id: give --kubeconfig, or --parameter {CLUSTER}=ID")
        found = (await self.client.list(NAMESPACES, fields="metadata.name=kube-system")).items
        if not found:
            raise StorageError("the API shows no namespace kube-system, whose UID is needed to tag disks")
        return uid_of(found[0])


def identity_service(name: str, role: Role, disks: NodeDisks) -> Service:
    """Return the Identity service of a driver for disks."""
    features = volume_request.features(shared="multi_attach" in disks.features)
    return IDENTITY, Identity(name, VERSION, role, features, "ext4", constrained=True)
