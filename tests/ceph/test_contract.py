"""Both backends keep the storage contract and pass upstream's csi-sanity, standalone. In QEMU they use the kernel's clients."""

import asyncio
import json
import re
import subprocess
from contextlib import asynccontextmanager

import pytest

from moorings_csi.ceph.driver import CephDriver
from moorings_testing.contracts.storage import StorageContract, registered
from tests.e2e.storage.test_csi_sanity import program

from .loopback_ceph import MIB, remove_mounts

pytestmark = [pytest.mark.full_setup, pytest.mark.timeout(600)]


class OnCeph:
    @pytest.fixture
    def running(self, root, ceph):
        parameters = {"monitors": [ceph.daemons.monitor]}
        driver = CephDriver(self.backend, "n1", root / "ceph", root / "csi.sock", root / "plugins_registry", parameters=parameters)

        @asynccontextmanager
        async def run():
            async with registered(driver.run(), driver.registry) as client:
                client.secrets = ceph.secrets[self.backend]
                yield client

        yield run
        remove_mounts(root)


class TestRbd(OnCeph, StorageContract):
    backend = "ceph"


class TestCephfs(OnCeph, StorageContract):
    backend = "cephfs"


CALLS = (
    "CreateVolume DeleteVolume ControllerPublishVolume ControllerUnpublishVolume ControllerValidateVolumeCapabilities "
    "NodeStageVolume NodePublishVolume CreateSnapshot DeleteSnapshot ControllerExpandVolume"
)


@pytest.mark.parametrize(("backend", "access"), [("ceph", "mount"), ("ceph", "block"), ("cephfs", "mount")])
async def test_csi_sanity(ceph, nodes, backend, access):
    before = ceph.images()
    node = await nodes(backend)
    (node.root / "secrets.yaml").write_text(json.dumps({f"{call}Secret": node.secrets for call in CALLS.split()}))
    flags = {
        "endpoint": f"unix://{node.process.socket}",
        "testvolumeaccesstype": access,
        "testvolumesize": 64 * MIB,
        "testvolumeexpandsize": 72 * MIB,
        "mountdir": node.root / "mount",
        "stagingdir": node.root / "staging",
        "secrets": node.root / "secrets.yaml",
    }
    command = [program(), "-ginkgo.no-color", *(f"-csi.{flag}={value}" for flag, value in flags.items())]
    done = await asyncio.to_thread(subprocess.run, command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout[-6000:]
    print(f"csi-sanity {backend} {access}:", re.search(r"\d+ Passed.*", done.stdout)[0])
    assert node.leftovers() == []
    assert ceph.images() == before
