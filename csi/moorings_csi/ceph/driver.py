"""The CSI driver of `ceph` or `cephfs`: in the agent, in the server, or standalone (`moorings csi --pool ceph`).

It starts without asking Ceph anything, so a node whose Ceph is away still serves its other volumes.
"""

import asyncio
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path
from typing import Any

from moorings_core.base.log import get_logger
from moorings_core.base.protos.services import CONTROLLER, GROUP_CONTROLLER, IDENTITY, INVENTORY, NODE
from moorings_core.base.release import VERSION
from moorings_core.base.threads import in_thread
from moorings_core.config.parameters import Use, problems
from moorings_core.ports.client import Client
from moorings_csi import shared_node
from moorings_csi.disks.operations import Operations
from moorings_csi.errors import StorageError
from moorings_csi.identity import Identity
from moorings_csi.ledger import Role
from moorings_csi.parameters import driver_name
from moorings_csi.pool import Features
from moorings_csi.registration import registered, until_deleted
from moorings_csi.server import Service, serving

from . import cephfs_node, rbd_controller
from .availability import watch_availability
from .cephfs_mounts import Filesystem
from .controller import Controller
from .credentials import Credentials
from .directories import Directories
from .freeze_node import NodeFreezer
from .group_controller import GroupController
from .mappings import Mappings
from .parameters import DIRECTORY, FILESYSTEM, SECRETS, monitors_of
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
    takes_groups: bool = False
    """Group snapshots need the rights of the server and the agents"""

    @property
    def name(self) -> str:
        """The driver's name, as classes and CSINode have it."""
        return driver_name(self.backend, self.parameters)

    async def run(self) -> None:
        """Serve until cancelled. Raises StorageError."""
        credentials = self._credentials()
        watching = asyncio.create_task(self._watch(credentials))
        try:
            await self._run(credentials)
        finally:
            watching.cancel()

    async def _watch(self, credentials: Credentials) -> None:
        if self.role == "node":
            return
        pool = self.parameters.get("pool")  # a standalone driver's pools are only in its StorageClasses
        await watch_availability(monitors_of(self.parameters.get("monitors")), credentials, pool)

    async def _run(self, credentials: Credentials) -> None:
        if self.backend == "cephfs":
            filesystem = self._filesystem()
            await asyncio.to_thread(filesystem.clean_up)
            await self._serve(self._cephfs(filesystem, credentials))
            return
        operations = Operations()
        node = RbdNode(self.node, Mappings(self.root, self.node, self._client_kind), credentials, operations)
        controller = rbd_controller.RbdController(credentials, operations, self.name, self.client)
        services = self._services(replace(rbd_controller.FEATURES, groups=self.takes_groups), controller, node)
        if self.takes_groups and self.client is not None and self.role != "node":
            services.append((GROUP_CONTROLLER, GroupController(credentials, self.name, self.client)))
        tasks = []
        if self.role != "controller":
            tasks = [asyncio.create_task(node.lift_fences()), asyncio.create_task(self._freeze_on_order(node))]
        try:
            await self._serve(services)
        finally:
            for task in tasks:
                task.cancel()

    async def _freeze_on_order(self, node: RbdNode) -> None:
        if not self.takes_groups or self.client is None:
            return
        try:
            await in_thread(partial(node.thaw, self.root))
        except (StorageError, OSError, ValueError, LookupError) as error:
            log.warning("looking for frozen file systems failed", error=str(error))
        await NodeFreezer(self.client, self.name, self.node, node.mount_point).run()

    @property
    def _client_kind(self) -> str:
        return str(self.parameters.get("client") or "auto")

    def _credentials(self) -> Credentials:
        for problem in problems(Use("storage", self.backend, "parameters", self.parameters)):
            raise StorageError(f"{problem.path}: {problem.text}")
        monitors = monitors_of(self.parameters.get("monitors"))
        if not monitors:
            raise StorageError("the parameter monitors is missing: name them, or give hosts cephDisks and run `moorings apply`")
        return Credentials(monitors, str(self.parameters.get("secret") or SECRETS[self.backend]), self.client)

    def _filesystem(self) -> Filesystem:
        name = str(self.parameters.get("filesystem") or FILESYSTEM)
        return Filesystem(name, str(self.parameters.get("directory") or DIRECTORY), self._client_kind, self.root / "work")

    def _cephfs(self, filesystem: Filesystem, credentials: Credentials) -> list[Service]:
        controller = Controller(Directories(filesystem), shared_node.FEATURES, credentials, Operations())
        # CephFS has no limit of inodes, and its clients report none as free.
        node = shared_node.SharedNode(self.node, partial(cephfs_node.mount, filesystem, credentials), limits_inodes=False)
        return self._services(shared_node.FEATURES, controller, node)

    def _services(self, features: Features, controller: Controller, node: object) -> list[Service]:
        services: list[Service] = [(IDENTITY, Identity(self.name, VERSION, self.role, features, "ext4", constrained=False))]
        services += [(CONTROLLER, controller), (INVENTORY, controller)] if self.role != "node" else []
        services += [(NODE, node)] if self.role != "controller" else []
        return services

    async def _serve(self, services: list[Service]) -> None:
        while True:
            async with serving(self.socket, services), registered(self.name, self.socket, self.registry):
                log.info("CSI driver is serving", driver=self.name, role=self.role, socket=str(self.socket))
                await until_deleted(self.name, self.socket, self.registry)
