"""A host's disks and volume groups as its administrator makes them, and what the tests do with volumes."""

import os
from contextlib import asynccontextmanager
from pathlib import Path

import grpc
import pytest

from moorings_core.kernel import device_mapper, loop_devices, mounts
from moorings_csi import direct_io
from tests.e2e.storage.driver_process import block_capability, mount_capability
from tests.e2e.storage.volume import Volume
from tests.vm.packages import run

MIB = 1 << 20
PASSPHRASE = "correct horse battery staple"
SECRETS = {"encryptionPassphrase": PASSPHRASE}
ENCRYPTED = {"encrypted": "true", "keyDerivation": "minimal"}
THIN = {"thin": "true"}


class Host:
    def __init__(self, directory):
        self.directory = directory
        self.files = {}
        self.group = f"data-{os.urandom(3).hex()}"
        """With a dash, which the device-mapper's names double"""

    def disk(self, size=512 * MIB):
        file = self.directory / f"disk{len(self.files)}"
        with file.open("wb") as opened:
            opened.truncate(size)
        device = Path(loop_devices.attach(file, discard=True).path)
        self.files[device] = file
        return device

    def make_group(self, size=512 * MIB, name=""):
        device = self.disk(size)
        run("vgcreate", name or self.group, device)
        return device

    def logical_volumes(self, group=""):
        return run("lvs", "--noheadings", "--options", "lv_name", group or self.group).split()

    def close(self):
        for mount in reversed(mounts.mount_table()):
            if mount.source.startswith(("/dev/dm-", "/dev/mapper/")) or mount.root.startswith("/dm-"):
                mounts.unmount(mount.path, detach=True)
        for device, file in self.files.items():
            device_mapper.remove_holders(device)
            loop_devices.detach(loop_devices.identity(file))  # or with udev, if that still probes it
            file.unlink()


def volume(driver, name="data", size=16 * MIB, *, block=False, fs_type="", source=None, **parameters):
    made = Volume(driver, name, size, block_capability() if block else mount_capability(fs_type), source)
    made.parameters = parameters
    made.secrets = dict(SECRETS) if "encrypted" in parameters or "luks" in parameters else {}
    return made


def write(path, content, offset=0):
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT)
    try:
        assert os.pwrite(descriptor, content, offset) == len(content)
        os.fsync(descriptor)
    finally:
        os.close(descriptor)


def content_of(device):
    with open(device, "rb") as opened:
        return direct_io.read(device, 0, opened.seek(0, os.SEEK_END))


def mappings():
    return sorted(path.read_text().strip() for path in Path("/sys/block").glob("dm-*/dm/name"))


@asynccontextmanager
async def refused(code, text):
    with pytest.raises(grpc.aio.AioRpcError) as caught:
        yield
    assert (caught.value.code().name, text in caught.value.details()) == (code, True), caught.value.details()


async def killed_at(driver, point, call):
    """Make a call while the driver is to die at a failpoint, and start the driver again."""
    await driver.stop()
    await driver.start(point)
    with pytest.raises(grpc.aio.AioRpcError) as caught:
        await call()
    assert caught.value.code().name == "UNAVAILABLE", caught.value.details()
    assert driver.exit_code == -9
    await driver.stop()
    await driver.start()
