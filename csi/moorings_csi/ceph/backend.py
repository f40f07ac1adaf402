"""The storage backends `ceph` and `cephfs`."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from moorings_core.base import programs
from moorings_core.kernel import filesystems
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.needs import Need
from moorings_core.ports.node import NodeContext
from moorings_core.ports.storage import ControllerContext
from moorings_csi import encryption, luks, requirements
from moorings_csi.errors import StorageError
from moorings_csi.parameters import driver_name

from .parameters import FUSE_CLIENT, POOL, RBD_DAEMON, TOOLS

if TYPE_CHECKING:
    from moorings_csi.ledger import Role

    from .driver import CephDriver

ADVICE = "build the chart's image with PACKAGES=ceph-common; in a clone, `scripts/setup.sh ceph` unpacks what labs need"


@dataclass(frozen=True, slots=True)
class Rbd:
    """RBD images. The controller runs in the server: the agent that would fence may be the one that is lost."""

    def create(self, context: NodeContext, parameters: Mapping[str, Any]) -> CephDriver:
        """Return the driver of this node."""
        return _on_node("ceph", context, "node", parameters)

    def create_controller(self, context: ControllerContext, parameters: Mapping[str, Any]) -> CephDriver:
        """Return the driver's part in the server."""
        from .driver import CephDriver

        require_clients()
        parameters = {"pool": POOL, **parameters}
        return CephDriver(
            "ceph", "", context.socket.parent, context.socket, None, "controller", parameters, context.client, takes_groups=True
        )

    def check(self, parameters: Mapping[str, Any]) -> None:
        """Raise StorageError where this machine can't map images."""
        from . import krbd

        in_kernel = _is_in_kernel(parameters, "rbd", krbd.is_available)
        _require([TOOLS] if in_kernel else [TOOLS, RBD_DAEMON])
        requirements.check({"fsType": parameters.get("fsType")})
        if str(parameters.get(encryption.ENCRYPTED)).lower() == "true" and (problem := luks.problem()):
            raise StorageError(problem)


@dataclass(frozen=True, slots=True)
class Cephfs:
    """Directories of CephFS. The controller runs in the agents, since it mounts the file system."""

    def create(self, context: NodeContext, parameters: Mapping[str, Any]) -> CephDriver:
        """Return the driver of this node; without monitors of its own it has those of `ceph`."""
        return _on_node("cephfs", context, "both", _with_monitors(context.config, parameters))

    def create_controller(self, context: ControllerContext, parameters: Mapping[str, Any]) -> CephDriver:
        """Return a controller for `moorings volume scan` on a server: a node may read the Secret only while it has such a volume."""
        from .driver import CephDriver

        root = context.socket.parent.resolve()
        return CephDriver(
            "cephfs", "", root, context.socket, None, "controller", _with_monitors(context.config, parameters), context.client
        )

    def check(self, parameters: Mapping[str, Any]) -> None:
        """Raise StorageError where this machine can't mount CephFS."""
        if not _is_in_kernel(parameters, "ceph", lambda: filesystems.is_known("ceph")):
            _require([FUSE_CLIENT])


def require_clients() -> None:
    """Raise StorageError where this machine lacks the programs that manage images."""
    _require([TOOLS])


def _with_monitors(config: ClusterConfig, parameters: Mapping[str, Any]) -> Mapping[str, Any]:
    of_rbd = next((entry.parameters for entry in config.storage if entry.backend == "ceph"), {})
    inherited = {"monitors": of_rbd["monitors"]} if "monitors" in of_rbd else {}
    return {**inherited, **parameters}


def _on_node(backend: str, context: NodeContext, role: Role, parameters: Mapping[str, Any]) -> CephDriver:
    from .driver import CephDriver  # here: a check of the machine needs no gRPC

    name = driver_name(backend, parameters)
    socket = context.sockets / "plugins" / name / "csi.sock"
    registry = context.sockets / "plugins_registry"
    root = context.root / "ceph" / name
    return CephDriver(backend, context.name, root, socket, registry, role, parameters, context.client, takes_groups=backend == "ceph")


def _is_in_kernel(parameters: Mapping[str, Any], module: str, is_available: Callable[[], bool]) -> bool:
    client = parameters.get("client") or "auto"
    if client != "userspace" and is_available():
        return True
    if client == "kernel":
        raise StorageError(f"client is kernel, but this kernel has no module {module}")
    if not os.path.exists("/dev/fuse"):
        raise StorageError(f"Ceph's clients in user space need /dev/fuse (modprobe fuse); the kernel's needs the module {module}")
    return False


def _require(needs: list[Need]) -> None:
    if missing := {name: need for need in needs for name in need.programs if not programs.find(name)}:
        packages = dict.fromkeys(package for need in missing.values() for package in need.packages)
        advice = f"apt-get install {' '.join(packages)}"
        raise StorageError(f"not installed: {', '.join(missing)} ({advice}; {ADVICE})")


ceph = Rbd()
cephfs = Cephfs()
