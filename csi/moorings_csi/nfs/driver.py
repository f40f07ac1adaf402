"""The CSI driver for NFS, as a component of the agent or standalone (`moorings csi --pool nfs`)."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from moorings_core.base.log import get_logger
from moorings_core.base.protos.services import CONTROLLER, IDENTITY, INVENTORY, NODE
from moorings_core.base.release import VERSION
from moorings_core.base.threads import in_thread
from moorings_csi.identity import Identity
from moorings_csi.ledger import Role
from moorings_csi.registration import registered, until_deleted
from moorings_csi.server import Service, serving
from moorings_csi.shared_node import FEATURES, SharedNode
from moorings_csi.volume_locks import VolumeLocks

from . import handle, requirements
from .controller import Controller
from .exports import Exports

log = get_logger(__name__)
NAME = "nfs.csi.moorings.dev"


@dataclass(frozen=True, slots=True)
class NfsDriver:
    """A NodeComponent. registry None: it does not register with a kubelet."""

    node: str
    socket: Path
    registry: Path | None = None
    role: Role = "both"
    parameters: Mapping[str, Any] = field(default_factory=dict)

    async def run(self) -> None:
        """Serve until cancelled. Raises StorageError if this machine can't mount NFS."""
        await in_thread(requirements.check)
        locks = VolumeLocks()
        services = self._services(locks)
        try:
            while True:
                async with serving(self.socket, services), registered(NAME, self.socket, self.registry):
                    log.info("CSI driver is serving", driver=NAME, role=self.role, socket=str(self.socket))
                    await until_deleted(NAME, self.socket, self.registry)
        finally:
            await locks.drain()

    def _services(self, locks: VolumeLocks) -> list[Service]:
        options = self.parameters.get("mountOptions") or []
        exports = Exports(options.split(",") if isinstance(options, str) else [str(option) for option in options])
        defaults = {name: str(value) for name, value in self.parameters.items() if name in handle.CHECKS}
        services: list[Service] = [(IDENTITY, Identity(NAME, VERSION, self.role, FEATURES, "", constrained=False))]
        if self.role != "node":
            controller = Controller(exports, defaults, locks)
            services += [(CONTROLLER, controller), (INVENTORY, controller)]
        if self.role != "controller":
            services.append((NODE, SharedNode(self.node, exports.mount)))
        return services
