"""The CSI driver of one pool, as a component of the agent or standalone (`moorings csi`).

Parameters, of the cluster file or of the command: fsType (ext4, xfs, btrfs), thin (true or false), capacity (bytes that all
volumes may take), root (directory of the pool; default: below the node's own root), poolSize (bytes: the pool's own file
system is made in a file), poolFsType (its type: xfs or btrfs), attachLimit (volumes a node takes),
ioCgroup (image only: the cgroup of the node's pods, below /sys/fs/cgroup, in which volumes' I/O is limited),
shared (hostpath only: root is a directory that all nodes mount, so that volumes are everywhere).
"""

import asyncio
import math
from collections.abc import Mapping
from contextlib import closing
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from moorings_core.base.log import get_logger
from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.base.protos.services import CONTROLLER, GROUP_CONTROLLER, IDENTITY, INVENTORY, NODE
from moorings_core.base.release import VERSION
from moorings_core.base.values.quantity import to_int
from moorings_core.kernel import io_limits
from moorings_core.ports.node import NodeContext

from . import pool_filesystem
from .controller import DriverTopology
from .controller_snapshots import GroupController, SnapshottingController
from .errors import StorageError
from .identity import Identity
from .ledger import Ledger, Role, recorded_bytes
from .node import Node
from .pool import Pool
from .pool_inventory import PoolInventory
from .registration import registered, until_deleted
from .server import Service, serving
from .snapshots import Snapshots
from .volume_locks import VolumeLocks
from .volumes import Volumes

log = get_logger(__name__)
POOLS = ("image", "btrfs", "hostpath", "lvm")


@dataclass(frozen=True, slots=True)
class DriverOptions:
    """Directories and sockets of a driver; registry None: it does not register with a kubelet."""

    pool: str
    node: str
    root: Path
    socket: Path
    registry: Path | None = None
    role: Role = "both"
    parameters: Mapping[str, Any] = field(default_factory=dict)

    @property
    def name(self) -> str:
        """The driver's name, as claims' classes and CSINode have it."""
        return f"{self.pool}.csi.moorings.dev"


class Driver:
    """The driver as a NodeComponent."""

    def __init__(self, options: DriverOptions) -> None:
        self._options = options

    async def run(self) -> None:
        """Open the pool, recover, serve until cancelled. Raises StorageError where the pool cannot work on this machine."""
        options = self._options
        ledger = await asyncio.to_thread(open_ledger, options)
        locks = VolumeLocks()
        monitor = asyncio.create_task(ledger.manager.monitor()) if ledger.manager else None
        try:
            services = await locks.run(partial(_services, options, ledger, locks))
            while True:
                async with serving(options.socket, services), registered(options.name, options.socket, options.registry):
                    log.info("CSI driver is serving", driver=options.name, role=options.role, socket=str(options.socket))
                    await until_deleted(options.name, options.socket, options.registry)
        finally:
            if monitor is not None:
                monitor.cancel()
            with closing(ledger):
                await locks.drain()  # a successor would undo what the threads are still doing

    def check_takeover(self) -> None:
        """Raise StorageError if the pool can't get the sizes of these parameters."""
        if self._options.pool == "lvm":
            return  # it has no pool file and no `capacity`
        root = self._options.root
        sizes = {name: to_int(str(self._options.parameters.get(name, 0))) for name in ("capacity", "poolSize")}
        present = pool_filesystem.file_size(root)
        if present and not sizes["poolSize"]:
            raise StorageError(f"poolSize can't be removed: {root} is in a file, which is mounted only with it")
        if 0 < present < sizes["poolSize"]:
            pool_filesystem.check_growth(root)
        if sizes["poolSize"] >= present:
            del sizes["poolSize"]  # thin volumes may exceed it
        used = recorded_bytes(root)
        for name, size in sizes.items():
            if 0 < size < used:
                raise StorageError(
                    f"{name} {self._options.parameters[name]} is below the {math.ceil(used / 2**20)}Mi of the volumes and snapshots "
                    f"in {root}: delete or move some first"
                )


def component(pool: str, context: NodeContext, parameters: Mapping[str, Any]) -> Driver:
    """Return the driver of a node; a relative root is below the node's own."""
    root = context.root / str(parameters.get("root") or f"volumes/{pool}")
    socket = context.sockets / "plugins" / f"{pool}.csi.moorings.dev" / "csi.sock"
    registry = context.sockets / "plugins_registry"
    return Driver(DriverOptions(pool, context.name, root, socket, registry, parameters=parameters))


def open_ledger(options: DriverOptions) -> Ledger:
    """Open the pool and its journals. Raises StorageError where another driver has them, or the machine lacks what the pool needs."""
    given, root = options.parameters, options.root
    size = to_int(str(given.get("poolSize", 0))) if options.pool != "lvm" else 0
    if options.pool == "btrfs":
        pool_filesystem.prepare(root, "btrfs", size)
    elif options.pool == "image" and given.get("poolFsType"):
        pool_filesystem.prepare(root, str(given["poolFsType"]), size)
    root.mkdir(parents=True, exist_ok=True, mode=0o700)
    shared = is_shared(given)
    if shared and options.pool != "hostpath":
        raise StorageError(f"shared is for the pool hostpath: a {options.pool} volume has a file system that only one node can mount")
    capacity = to_int(str(given.get("capacity", 0)))
    if size and options.role != "node":
        pool_filesystem.grow(root, size)
    if 0 < size < pool_filesystem.file_size(root):  # XFS and ext4 can't shrink while mounted, so the size only limits new volumes
        capacity = min(capacity or size, size)
    return Ledger(root, _pool(options), capacity=capacity, role=options.role, shared=shared)


def is_shared(parameters: Mapping[str, Any]) -> bool:
    """Whether every node sees the same directory."""
    return str(parameters.get("shared", False)).lower() == "true"


def _pool(options: DriverOptions) -> Pool:
    """Make the pool; each is imported only where it is chosen, for an agent is to weigh little. Called in a thread."""
    match options.pool:
        case "image":
            from .image_pool import ImagePool

            given = str(options.parameters.get("ioCgroup") or "").strip("/")
            return ImagePool(options.root, str(options.parameters.get("fsType", "")), io_limits.ROOT / given if given else None)
        case "btrfs":
            from .btrfs_pool import BtrfsPool

            return BtrfsPool(options.root)
        case "hostpath":
            from .hostpath_pool import HostPathPool

            return HostPathPool(options.root)
        case "lvm":
            from .lvm.pool import LvmPool

            return LvmPool(options.root, options.parameters, options.role)
    raise StorageError(f"no pool {options.pool!r}; known: {', '.join(POOLS)}")


def _services(options: DriverOptions, ledger: Ledger, locks: VolumeLocks) -> list[Service]:
    """Probe, recover what the role owns, and return what the role serves."""
    given, role = options.parameters, options.role
    features = ledger.pool.probe()
    limit = int(given.get("attachLimit", 0))
    volumes = Volumes(ledger, features, thin=str(given.get("thin", False)).lower() == "true", attach_limit=limit)
    snapshots = Snapshots(ledger)
    if role != "node":
        volumes.recover()
        snapshots.recover()
        volumes.move_unknown_data()
        if not is_shared(given):
            volumes.forget_other_nodes(options.node)
    segments = {} if is_shared(given) else {f"topology.{options.name}/node": options.node}
    topology = csi.Topology(segments=segments)
    place = DriverTopology(options.node, topology, features)
    identity = Identity(options.name, VERSION, role, features, ledger.pool.default_fs_type(), constrained=bool(segments))
    services: list[Service] = [(IDENTITY, identity)]
    if role != "node":
        services.append((CONTROLLER, SnapshottingController(volumes, snapshots, locks, place)))
        services.append((INVENTORY, PoolInventory(ledger, volumes, locks, topology)))
        services += [(GROUP_CONTROLLER, GroupController(snapshots, locks))] if features.groups else []
    if role != "controller":
        services.append((NODE, Node(ledger, volumes, locks, place, limit)))
    return services
