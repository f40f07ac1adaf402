"""The plugin watcher: registers CSI drivers by their sockets in plugins_registry/, and unregisters them.

One whose socket is removed or refuses connections is taken out of CSINode again. Plugins of other types go to their handlers.
Source: kubelet plugin registration v1 and csi_plugin.go (DeRegisterPlugin); CSI NodeGetInfo.
"""

import asyncio
import math
import os
import stat
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Protocol

from moorings_core.base.backoff import Backoff
from moorings_core.base.component_helpers.snapshot_classes import SnapshotSupport
from moorings_core.base.log import get_logger
from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, MooringsError

from .client import CsiClient, CsiError, is_listening
from .csi_node import CsiNodeWriter, KubeletsCsiNode

log = get_logger(__name__)
# How often new sockets are looked for: often until what is there is registered.
SCAN_SECONDS = 0.25
CALM_SECONDS = 1.0

# How often right after the start, and for how long: the agent's own drivers come then, and pods wait for them
STARTUP_SCAN_SECONDS = 0.03
STARTUP_SECONDS = 10.0

SETTLED_NANOSECONDS = 10**9
"""Two changes of a directory that are closer together may bear the same time."""
MAX_RETRY_DELAY = 10.0
LISTEN_SECONDS = 5.0
"""How often it is looked whether drivers still listen"""
RETURN_SECONDS = 20.0
"""How long a driver that ended, or that the agent found in CSINode when it started, has to register again"""
CSI_PLUGIN = "CSIPlugin"
NODE_TYPES = csi.NodeServiceCapability.RPC.Type.values()


@dataclass(frozen=True, slots=True)
class Driver:
    """A registered driver with its reported capabilities."""

    name: str
    client: CsiClient
    node_id: str
    topology: Mapping[str, str]
    volume_limit: int
    controller: frozenset[str] = frozenset()
    on_node: frozenset[str] = frozenset()
    in_groups: frozenset[str] = frozenset()
    is_central: bool = False
    """Whether this is a controller in the server, which reaches all volumes and snapshots of its driver"""

    @property
    def stages(self) -> bool:
        """Whether volumes are mounted once for the node before they are given to pods."""
        return "STAGE_UNSTAGE_VOLUME" in self.on_node

    @property
    def provisions(self) -> bool:
        """Whether the socket makes volumes, too."""
        return "CREATE_DELETE_VOLUME" in self.controller

    @property
    def snapshot_support(self) -> SnapshotSupport:
        """Which snapshots the socket takes."""
        if "CREATE_DELETE_SNAPSHOT" not in self.controller:
            return SnapshotSupport.NONE
        if "CREATE_DELETE_GET_VOLUME_GROUP_SNAPSHOT" in self.in_groups:
            return SnapshotSupport.GROUPS
        return SnapshotSupport.SINGLE

    @property
    def many_writers(self) -> bool:
        """Whether the driver tells one writing pod from several on one node."""
        return "SINGLE_NODE_MULTI_WRITER" in self.on_node


class Plugin(Protocol):
    """A registered plugin that is no CSI driver."""

    async def close(self) -> None:
        """Unregister it."""


Handler = Callable[[str, Path, Sequence[str]], Plugin]
"""handler(name, endpoint, supported versions) registers a plugin. Raises MooringsError to refuse it."""


class PluginWatcher:
    """Keeps `drivers`, and the entries of CSINode, equal to the sockets in the registration directory on which drivers answer."""

    def __init__(self, client: Client, node: str, directory: Path, polling: float = 1, *, beside_kubelet: bool = False) -> None:
        """polling: as in `Timing`. beside_kubelet: another kubelet registers the drivers, and only moorings' own are followed."""
        self._polling = polling
        self._info = KubeletsCsiNode(client, node) if beside_kubelet else CsiNodeWriter(client, node)
        self._directory = directory
        self._pattern = "*.csi.moorings.dev-reg.sock" if beside_kubelet else "*.sock"
        self._by_socket: dict[Path, tuple[int, Driver]] = {}
        self.handlers: dict[str, Handler] = {}
        """By the type of plugin"""
        self._others: dict[Path, tuple[int, Plugin]] = {}
        self._refused: dict[Path, tuple[int, float, float]] = {}
        """Sockets that could not be registered: inode, when to try again, the delay after that"""
        self._missing: dict[str, float] = {}
        """Drivers that are in CSINode and not registered, and until when they may come back"""
        self._changed = asyncio.Condition()
        self._seen, self._listening_at = 0, 0.0
        self.on_registered: list[Callable[[], None]] = []
        """Called whenever a driver has come: what was passed over for want of it is looked at again."""
        self.on_gone: list[Callable[[], None]] = []
        """Called whenever a driver has gone."""

    @property
    def drivers(self) -> dict[str, Driver]:
        """The registered drivers by name."""
        return {driver.name: driver for _, driver in self._by_socket.values()}

    async def run(self) -> None:
        """Follow the directory until cancelled."""
        self._directory.mkdir(parents=True, exist_ok=True)
        known, started = False, time.monotonic()
        while True:
            try:
                if not known:
                    self._missing |= dict.fromkeys(await self._info.drivers(), time.monotonic() + RETURN_SECONDS)
                    known = True
                await self._scan()
                await self._uninstall()
                starting = time.monotonic() < started + STARTUP_SECONDS
            except (ApiError, OSError) as error:
                log.warning("watching plugins_registry failed, retrying", error=str(error))
                starting = False
            await asyncio.sleep((STARTUP_SCAN_SECONDS if starting else CALM_SECONDS if self._seen else SCAN_SECONDS) * self._polling)

    async def wait_for(self, name: str, timeout: float) -> Driver:
        """Return a driver as soon as it is registered. Raises TimeoutError."""
        async with asyncio.timeout(timeout), self._changed:
            await self._changed.wait_for(lambda: name in self.drivers)
        return self.drivers[name]

    async def refresh_limit(self, name: str) -> None:
        """Enter how many volumes this node takes of a driver's, as the driver has it now. Raises CsiError, ApiError."""
        driver = self.drivers.get(name)
        if driver is not None:
            info = await driver.client.call("NodeGetInfo", timeout=10)
            await self._info.install(driver.name, driver.node_id, driver.topology, info.max_volumes_per_node)

    async def _scan(self) -> None:
        await self._drop_silent()
        changed = self._directory.stat().st_mtime_ns
        if changed == self._seen:
            return
        present = dict(_sockets(self._directory, self._pattern))
        for path, (inode, _) in list(self._by_socket.items()):
            if present.get(path) != inode:
                await self._drop(path, may_return=path in present)
        for path, (inode, _) in list(self._others.items()):
            if present.get(path) != inode:
                await self._drop_other(path)
        for path, inode in present.items():
            if path not in self._by_socket and path not in self._others and self._is_due(path, inode):
                await self._register(path, inode)
        done = all(path in self._by_socket or path in self._others or self._refused[path][1] == math.inf for path in present)
        self._seen = changed if done and time.time_ns() - changed > SETTLED_NANOSECONDS else 0

    async def _drop_silent(self) -> None:
        """Drop drivers that have ended without removing their sockets: calls to them would fail while others could act."""
        if time.monotonic() < self._listening_at:
            return
        self._listening_at = time.monotonic() + LISTEN_SECONDS
        for path, (_, driver) in list(self._by_socket.items()):
            if not await driver.client.is_listening():
                await self._drop(path, may_return=True)
                self._seen = 0
        for path in list(self._others):
            if not await is_listening(path):
                await self._drop_other(path)
                self._seen = 0

    async def _drop_other(self, path: Path) -> None:
        log.info("plugin gone", socket=path.name)
        await self._others.pop(path)[1].close()

    async def _drop(self, path: Path, *, may_return: bool) -> None:
        """Forget a driver; one that may return has some time for that before its entry goes."""
        _, driver = self._by_socket.pop(path)
        log.info("driver gone", driver=driver.name)
        self._missing[driver.name] = time.monotonic() + (RETURN_SECONDS if may_return else 0)
        await driver.client.close()
        for call in self.on_gone:
            call()

    async def _uninstall(self) -> None:
        """Take the drivers out of CSINode that have gone for good. Raises ApiError."""
        for name, end in list(self._missing.items()):
            if name not in self.drivers:
                if time.monotonic() < end:
                    continue
                await self._info.uninstall(name)
                log.info("driver uninstalled", driver=name)
            del self._missing[name]

    def _is_due(self, path: Path, inode: int) -> bool:
        known, due, _ = self._refused.get(path, (0, 0.0, 0.0))
        return known != inode or time.monotonic() >= due

    async def _register(self, path: Path, inode: int) -> None:
        registration = CsiClient(path)
        try:
            info = await registration.call("GetInfo", timeout=5)
            if _identity(path.stat()) != inode:  # a new driver has replaced a stale socket, and the next scan would drop it
                self._refused[path] = (inode, 0.0, 0.0)
                return
            if info.type != CSI_PLUGIN:
                await self._register_other(registration, inode, info)
                return
            driver = await _ask(info.name, Path(info.endpoint))
            await self._info.install(driver.name, driver.node_id, driver.topology, driver.volume_limit)
            await self._info.report_snapshots(driver.name, driver.snapshot_support)
            self._by_socket[path] = (inode, driver)
            self._refused.pop(path, None)
            await registration.call("NotifyRegistrationStatus", timeout=5, plugin_registered=True)
            log.info("driver registered", driver=driver.name, topology=dict(driver.topology))
            async with self._changed:
                self._changed.notify_all()
            for call in self.on_registered:
                call()
        except (CsiError, ApiError, OSError) as error:
            known, _, delay = self._refused.get(path, (0, 0.0, 0.0))
            delay = Backoff(SCAN_SECONDS, MAX_RETRY_DELAY).after(delay if known == inode else 0)
            self._refused[path] = (inode, time.monotonic() + delay, delay)
            log.warning("driver registration failed, retrying", socket=path.name, error=str(error), retry=delay)
        finally:
            await registration.close()

    async def _register_other(self, registration: CsiClient, inode: int, info: Any) -> None:
        """Pass a plugin to the handler of its type, and send it the result. Raises CsiError."""
        path = registration.socket
        self._refused[path] = (inode, math.inf, math.inf)
        if info.type not in self.handlers:
            return
        try:
            self._others[path] = (inode, self.handlers[info.type](info.name, Path(info.endpoint or path), info.supported_versions))
        except MooringsError as error:
            log.warning("plugin refused", socket=path.name, error=str(error))
            await registration.call("NotifyRegistrationStatus", timeout=5, error=str(error))
            return
        del self._refused[path]
        log.info("plugin registered", type=info.type, name=info.name)
        await registration.call("NotifyRegistrationStatus", timeout=5, plugin_registered=True)


def _sockets(directory: Path, pattern: str) -> Iterator[tuple[Path, int]]:
    """Yield the sockets in a directory with their identities."""
    for path in directory.glob(pattern):
        try:
            status = path.stat()
        except FileNotFoundError:
            continue
        if stat.S_ISSOCK(status.st_mode):
            yield path, _identity(status)


def _identity(status: os.stat_result) -> int:
    """Return a socket's inode, mixed with its time: a new socket often gets the inode of the one before."""
    return hash((status.st_ino, status.st_mtime_ns))


async def _ask(name: str, endpoint: Path) -> Driver:
    """Return what a driver says of itself. Raises CsiError."""
    client = CsiClient(endpoint)
    try:
        return await _described(name, client)
    except CsiError:
        await client.close()
        raise


async def _described(name: str, client: CsiClient) -> Driver:
    info = await client.call("NodeGetInfo", timeout=10)
    node = await client.call("NodeGetCapabilities", timeout=10)
    controller, groups = await _controller_services(client)
    return Driver(
        name,
        client,
        info.node_id,
        dict(info.accessible_topology.segments),
        info.max_volumes_per_node,
        controller,
        frozenset(csi.NodeServiceCapability.RPC.Type.Name(c.rpc.type) for c in node.capabilities if c.rpc.type in NODE_TYPES),
        groups,
    )


async def describe_controller(name: str, client: CsiClient) -> Driver:
    """Return a driver that serves no Node service here. Its nodes are taken to grow volumes when it asks for that. Raises CsiError."""
    controller, groups = await _controller_services(client)
    on_node = controller & {"EXPAND_VOLUME", "SINGLE_NODE_MULTI_WRITER"}
    return Driver(name, client, "", {}, 0, controller, on_node, groups, is_central=True)


async def _controller_services(client: CsiClient) -> tuple[frozenset[str], frozenset[str]]:
    plugin = await client.call("GetPluginCapabilities", timeout=10)
    services = {c.service.type for c in plugin.capabilities}
    controller: frozenset[str] = frozenset()
    if csi.PluginCapability.Service.CONTROLLER_SERVICE in services:
        controller = await _offered(client)
    groups: frozenset[str] = frozenset()
    if csi.PluginCapability.Service.GROUP_CONTROLLER_SERVICE in services:
        groups = await _offered_of_groups(client)
    return controller, groups


async def _offered(client: CsiClient) -> frozenset[str]:
    return await _told(client, "ControllerGetCapabilities", csi.ControllerServiceCapability.RPC.Type)


async def _offered_of_groups(client: CsiClient) -> frozenset[str]:
    return await _told(client, "GroupControllerGetCapabilities", csi.GroupControllerServiceCapability.RPC.Type)


async def _told(client: CsiClient, rpc: str, types: Any) -> frozenset[str]:
    """Return what a service offers; a driver's node part may tell of one that is elsewhere."""
    try:
        answer = await client.call(rpc, timeout=10)
    except CsiError as error:
        if error.code == "UNIMPLEMENTED":
            return frozenset()
        raise
    return frozenset(types.Name(c.rpc.type) for c in answer.capabilities if c.rpc.type in types.values())
