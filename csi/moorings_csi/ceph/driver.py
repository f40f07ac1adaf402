"""The CSI driver of `ceph` or `cephfs`: in the agent, in the server, or standalone (`moorings csi --pool ceph`).

It starts without asking Ceph anything, so a node whose Ceph is away still serves its other volumes.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from moorings_core.config.parameters import Use, problems
from moorings_core.entry_points import version
from moorings_core.log import get_logger
from moorings_core.ports.client import Client
from moorings_core.protos.services import CONTROLLER, IDENTITY, NODE
from moorings_csi import shared_node
from moorings_csi.disks.operations import Operations
from moorings_csi.errors import StorageError
from moorings_csi.identity import Identity
from moorings_csi.ledger import Role
from moorings_csi.pool import Features
from moorings_csi.registration import registered, until_deleted
from moorings_csi.server import Service, serving

from . import cephfs_node, rbd_controller
from .cephfs_mounts import Filesystem
from .controller import Controller
from .credentials import Credentials
from .directories import Directories
from .mappings import Mappings
from .parameters import DIRECTORY, FILESYSTEM, SECRETS, driver_name, monitors_of
from .rbd_node import RbdNode

log = get_logger(__name__)


@dataclass(frozen=True, slots=True)
class CephDriver:
    """A Component. root: a directory of its own that outlasts a reboot; registry None: no kubelet is told; client None: no API."""

    backend: str
    node: str
    root: Path
    socket: Path
    registry: Path | None = None
    role: Role = "both"
    parameters: Mapping[str, Any] = field(default_factory=dict)
    client: Client | None = None

    @property
    def name(self) -> str:
        """The driver's name, as classes and CSINode have it."""
        return driver_name(self.backend, self.parameters)

    async def run(self) -> None:
        """Serve until cancelled. Raises StorageError."""
        credentials = self._credentials()
        if self.backend == "cephfs":
            filesystem = self._filesystem()
            await asyncio.to_thread(filesystem.clean_up)
            await self._serve(self._cephfs(filesystem, credentials))
            return
        operations = Operations()
        node = RbdNode(self.node, Mappings(self.root, self.node, self._client_kind), credentials, operations)
        controller = rbd_controller.RbdController(credentials, operations, self.name, self.client)
        lifting = asyncio.create_task(node.lift_fences()) if self.role != "controller" else None
        try:
            await self._serve(self._services(rbd_controller.FEATURES, controller, node))
        finally:
            if lifting is not None:
                lifting.cancel()

    @property
    def _client_kind(self) -> str:
        return str(self.parameters.get("client") or "auto")

    def _credentials(self) -> Credentials:
        for problem in problems(Use("storage", self.backend, "parameters", self.parameters)):
            raise StorageError(f"{problem.path}: {problem.text}")
        monitors = monitors_of(self.parameters.get("monitors"))
        if not monitors:
            raise StorageError("the parameter monitors is missing: only a lab starts its own Ceph")
        return Credentials(monitors, str(self.parameters.get("secret") or SECRETS[self.backend]), self.client)

    def _filesystem(self) -> Filesystem:
        name = str(self.parameters.get("filesystem") or FILESYSTEM)
        return Filesystem(name, str(self.parameters.get("directory") or DIRECTORY), self._client_kind, self.root / "work")

    def _cephfs(self, filesystem: Filesystem, credentials: Credentials) -> list[Service]:
        controller = Controller(Directories(filesystem), shared_node.FEATURES, credentials, Operations())
        node = shared_node.SharedNode(self.node, partial(cephfs_node.mount, filesystem, credentials))
        return self._services(shared_node.FEATURES, controller, node)

    def _services(self, features: Features, controller: Controller, node: object) -> list[Service]:
        services: list[Service] = [(IDENTITY, Identity(self.name, version("moorings"), self.role, features, "ext4", constrained=False))]
        services += [(CONTROLLER, controller)] if self.role != "node" else []
        services += [(NODE, node)] if self.role != "controller" else []
        return services

    async def _serve(self, services: list[Service]) -> None:
        while True:
            async with serving(self.socket, services), registered(self.name, self.socket, self.registry):
                log.info("CSI driver is serving", driver=self.name, role=self.role, socket=str(self.socket))
                await until_deleted(self.name, self.socket, self.registry)
