"""The contract of storage backends: a CSI driver that registers with the agent, and keeps what it is given.

It is about what moorings relies on, with real mounts. Whether a driver answers each call as the specification says is the subject of
upstream's csi-sanity.
"""

from __future__ import annotations

import asyncio
import os
import shutil
import tempfile
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Mapping
from contextlib import AbstractAsyncContextManager, asynccontextmanager, suppress
from pathlib import Path
from typing import Any, ClassVar

import pytest
import pytest_asyncio

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.kernel import device_mapper, loop_devices, mounts
from moorings_core.kubernetes.kubelet.csi.client import CsiClient, CsiError
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.node import NodeContext
from moorings_testing.waiting import until

from .backends import check, make_storage
from .contract import Contract, needs_root
from .csi_volume import CsiDriver, CsiVolume

MIB = 1 << 20
NOTHING: Any = None
"""For what a driver is not given here: the API's client"""
Running = Callable[[], AbstractAsyncContextManager[CsiDriver]]
Volumes = Callable[..., Awaitable[CsiVolume]]


@pytest.mark.asyncio
class StorageContract(Contract):
    """What every storage backend must do."""

    port: ClassVar[str] = "storage"
    size: ClassVar[int] = 64 * MIB
    """Of the volumes that the tests make: two at a time, which grow by half"""
    class_parameters: ClassVar[Mapping[str, str]] = {}
    """Of the volumes' StorageClass"""
    secrets: ClassVar[Mapping[str, str]] = {}
    """The data of the Secret that calls about volumes get"""

    @pytest.fixture
    def root(self) -> Iterator[Path]:
        """Return the agent's directory. Its name is short: a socket's path has at most 107 characters."""
        needs_root("it mounts volumes")
        root = Path(tempfile.mkdtemp(prefix="csi"))
        yield root
        for place in [*(each.path for each in reversed(mounts.mount_table()) if each.path.startswith(f"{root}/")), str(root)]:
            _detach_files(Path(place))
            mounts.unmount_all(place)
        shutil.rmtree(root)

    @pytest.fixture
    def running(self, root: Path, parameters: dict[str, Any]) -> Running:
        """Return a function that runs the driver during an `async with`: twice is a restart.

        The author of a driver that is no component of the agent overrides it.
        """
        try:
            check("storage", self.backend, parameters)
        except MooringsError as error:
            pytest.skip(str(error))
        context = NodeContext("n1", ("192.0.2.1",), NOTHING, ClusterConfig(), root, root / "run")

        @asynccontextmanager
        async def run() -> AsyncIterator[CsiDriver]:
            async with registered(make_storage(self.backend, context, parameters).run(), root / "plugins_registry") as driver:
                driver.class_parameters = self.class_parameters
                driver.secrets = self.secrets
                yield driver

        return run

    @pytest_asyncio.fixture
    async def driver(self, running: Running) -> AsyncIterator[CsiDriver]:
        """Return the driver while it runs."""
        async with running() as driver:
            yield driver

    async def test_it_registers_with_the_agent(self, driver: CsiDriver) -> None:
        """The driver offers itself as a CSIPlugin in the agent's plugins_registry, by the name that it has for itself."""
        assert driver.name == (await driver.call("GetPluginInfo")).name
        assert driver.node, "NodeGetInfo returns the driver's name of the node"

    async def test_a_volume_is_made_once_for_its_name(self, driver: CsiDriver, root: Path) -> None:
        """CreateVolume with the same name and size returns the same volume; with another size it is refused with ALREADY_EXISTS."""
        volume = CsiVolume(driver, root, "one", self.size)
        made = await volume.create()
        assert await volume.create() == made
        with pytest.raises(CsiError) as refused:
            await CsiVolume(driver, root, "one", self.size * 2).create()
        assert refused.value.code == "ALREADY_EXISTS"
        for _ in range(2):
            await volume.delete()

    async def test_what_a_pod_has_written_is_there_for_the_next(self, driver: CsiDriver, root: Path) -> None:
        """Data outlives the pods that mount the volume, and each step may be asked for again."""
        volume = CsiVolume(driver, root, "kept", self.size)
        await volume.create()
        for _ in range(2):
            await volume.publish()
        assert mounts.is_mount_point(volume.target)
        (volume.target / "file").write_text("kept")
        for _ in range(2):
            await volume.unpublish()
        assert not mounts.is_mount_point(volume.target)
        assert ((await volume.publish()) / "file").read_text() == "kept"
        await volume.unpublish()
        await volume.delete()

    async def test_a_read_only_mount_takes_no_writes(self, driver: CsiDriver, root: Path) -> None:
        """A pod whose volume is read-only can't write to it."""
        volume = CsiVolume(driver, root, "read", self.size)
        await volume.create()
        place = await volume.publish(read_only=True)
        with pytest.raises(OSError, match="Read-only file system"):
            (place / "file").write_text("no")
        await volume.unpublish()
        await volume.delete()

    async def test_a_restart_of_the_driver_leaves_pods_their_volumes(self, running: Running, root: Path) -> None:
        """A driver that starts again knows its volumes; what pods have mounted goes on meanwhile."""
        async with running() as driver:
            volume = CsiVolume(driver, root, "open", self.size)
            made = await volume.create()
            file = ((await volume.publish()) / "file").open("w+")
        with file:
            file.write("written while the driver was away")
            file.flush()
            os.fsync(file.fileno())
        async with running() as driver:
            again = CsiVolume(driver, root, "open", self.size)
            assert await again.create() == made
            assert (again.target / "file").read_text() == "written while the driver was away"
            await again.unpublish()
            await again.delete()

    async def test_a_volume_grows_with_its_data(self, driver: CsiDriver, root: Path) -> None:
        """A volume that grows takes more data than it could before: at once, or from its next mount if the driver says so."""
        _needs(driver, "EXPAND_VOLUME")
        volume = CsiVolume(driver, root, "grows", self.size)
        await volume.create()
        _write(await volume.publish() / "file", "kept")
        for _ in range(2):
            if not await volume.grow(self.size * 3 // 2):
                await volume.unpublish()
                await volume.publish()
        with (volume.target / "more").open("wb") as more:
            for _ in range(self.size // MIB + 1):
                more.write(os.urandom(MIB))
            os.fsync(more.fileno())
        assert (volume.target / "file").read_text() == "kept"
        await volume.unpublish()
        await volume.delete()

    async def test_a_snapshot_keeps_what_was_there(self, driver: CsiDriver, root: Path) -> None:
        """A volume that is made from a snapshot has the data of its time, and nothing that was written since."""
        _needs(driver, "CREATE_DELETE_SNAPSHOT")
        volume = CsiVolume(driver, root, "source", self.size)
        await volume.create()
        file = (await volume.publish()) / "file"
        _write(file, "old")
        taken = (await driver.call("CreateSnapshot", name="taken", source_volume_id=volume.id)).snapshot.snapshot_id
        _write(file, "new")
        source = csi.VolumeContentSource(snapshot=csi.VolumeContentSource.SnapshotSource(snapshot_id=taken))
        copy = CsiVolume(driver, root, "copy", self.size, source)
        await copy.create()
        assert ((await copy.publish()) / "file").read_text() == "old"
        assert file.read_text() == "new"
        for each in (copy, volume):
            await each.unpublish()
            await each.delete()
        await driver.call("DeleteSnapshot", snapshot_id=taken)

    async def test_a_volume_that_does_not_exist_is_not_found(self, driver: CsiDriver, root: Path) -> None:
        """To mount an unknown volume is refused with NOT_FOUND: the agent says so on the pod."""
        volume = CsiVolume(driver, root, "none", self.size)
        await volume.create()
        await volume.delete()
        with pytest.raises(CsiError) as refused:
            await volume.publish()
        assert refused.value.code == "NOT_FOUND"


@asynccontextmanager
async def registered(run: Awaitable[None], registry: Path) -> AsyncIterator[CsiDriver]:
    """Run a driver, and yield it as the agent finds it: by the socket that it puts into the registry."""
    registry.mkdir(parents=True, exist_ok=True)
    task = asyncio.ensure_future(run)
    clients: list[CsiClient] = []
    try:
        info = await until(lambda: _offered(task, registry), "the driver registers")
        clients.append(CsiClient(Path(info.endpoint)))
        yield await CsiDriver.ask(clients[0], info.name)
    finally:
        for client in clients:
            await client.close()
        task.cancel()
        with suppress(asyncio.CancelledError):
            await task


async def _offered(task: asyncio.Future[None], registry: Path) -> Any:
    """Return what the driver says of itself, None as long as it does not. Raises what has ended it."""
    if task.done():
        task.result()
        pytest.fail("the driver has ended by itself")
    for socket in registry.glob("*.sock"):
        client = CsiClient(socket)
        try:
            info = await client.call("GetInfo", timeout=5)
        except CsiError:
            continue  # it does not listen yet
        finally:
            await client.close()
        if info.type == "CSIPlugin":
            return info
    return None


def _detach_files(directory: Path) -> None:
    """Free the loop devices that a test which failed has left on files below a directory."""
    for file in directory.rglob("*"):
        if file.is_file() and (loop := loop_devices.find(identity := loop_devices.identity(file))):
            device_mapper.remove_holders(loop.path)
            loop_devices.detach(identity)


def _needs(driver: CsiDriver, ability: str) -> None:
    if ability not in driver.abilities:
        pytest.skip(f"the driver does not offer {ability}")


def _write(file: Path, text: str) -> None:
    with file.open("w") as opened:
        opened.write(text)
        opened.flush()
        os.fsync(opened.fileno())
