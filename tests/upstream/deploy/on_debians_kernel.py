"""`python -m tests.upstream.deploy.on_debians_kernel [PART]...`: the chart's containers that need modules, in QEMU.

The parts are ipvs, ceph, cephfs, lvm and nfs. Of their modules, only dm_mod is loaded beforehand. Each volume has to keep working after the
driver's container was killed. Ceph and the controller of `ceph` run outside the machine, as in `tests.ceph.kernel_clients`.
"""

import asyncio
import json
import subprocess
import sys
import tempfile
import time
import traceback
from contextlib import asynccontextmanager
from pathlib import Path

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.kubernetes.kubelet.csi.client import CsiClient, CsiError
from tests.ceph.kernel_clients import MOUNT, ask, connect, isolated, outside
from tests.ceph.loopback_ceph import MIB, write
from tests.vm import machine, nfs_server, packages

from .pod_containers import EMPTY_DIRECTORIES, running, unpack

KUBELET = Path("/tmp/kubelet")
MONITOR = "monitor.invalid"
"""Stands for Ceph's address until that is known"""
DISK = "/dev/loop7"
DRIVERS = {
    "ceph": {"monitors": [MONITOR]},
    "cephfs": {"monitors": [MONITOR]},
    "lvm": {"volumeGroup": "data", "devices": [DISK]},
    "nfs": {"server": "127.0.0.1", "path": "/", "mountOptions": ["nfsvers=4.2", "proto=tcp"]},
}
PROXY = {"network": {"podCIDRs": ["10.244.0.0/16"]}, "proxy": {"enabled": True}, "apiServer": {"host": "192.0.2.1"}}
START_SECONDS = 600


def prepare(directory):
    """Write the image's files, and the chart's pods for each part."""
    from .images import chart_image, render

    values = {"ipvs": PROXY}
    for backend, parameters in DRIVERS.items():
        driver = {"enabled": True, "backend": backend, "parameters": parameters, "kubeletDir": str(KUBELET), "dataDir": "/tmp/data"}
        values[backend] = {"cni": {"enabled": False}, "csi": driver}
    pods = {
        f"{part}/{document['metadata']['name']}": document["spec"]["template"]["spec"]
        for part in values
        for document in render(values[part])
        if document["kind"] in ("DaemonSet", "Deployment")
    }
    (directory / "pods.json").write_text(json.dumps(pods))
    unpack(chart_image("ceph-common"), directory / "root")


class Node:
    """The machine, with the files of `prepare`."""

    def __init__(self, directory):
        self.root = directory / "root"
        monitor, self.secrets, self.image, _ = ask("facts")
        self.pods = json.loads((directory / "pods.json").read_text().replace(MONITOR, monitor))

    @asynccontextmanager
    async def driver(self, backend, *, controller=False):
        socket = EMPTY_DIRECTORIES / "socket/csi.sock" if controller else KUBELET / f"plugins/{backend}.csi.moorings.dev/csi.sock"
        socket.unlink(missing_ok=True)
        with running(self.root, self.pods[f"{backend}/moorings-csi{'-controller' if controller else ''}"]) as process:
            deadline = time.monotonic() + START_SECONDS
            while not socket.exists():
                assert process.poll() is None, "the driver has exited"
                assert time.monotonic() < deadline, "the driver does not listen"
                await asyncio.sleep(0.5)
            client = CsiClient(socket)
            try:
                yield client
            finally:
                await client.close()

    async def ipvs(self):
        assert not Path("/sys/module/ip_vs").exists()
        command = ["/opt/moorings/bin/python", "-c", "from moorings_proxy.ipvs import check; check()"]
        with running(self.root, self.pods["ipvs/moorings-proxy"], command) as process:
            assert process.wait(START_SECONDS) == 0
        assert Path("/sys/module/ip_vs_rr").exists()

    async def ceph(self):
        ask("attach")
        volume = csi.Volume(volume_id=self.image, volume_context={"luks": "minimal"})
        async with self.driver("ceph") as client:
            target = await _publish(client, volume, self.secrets["ceph"] | {"encryptionPassphrase": "a passphrase"})
        _use(target)
        (device,) = Path("/sys/bus/rbd/devices").iterdir()
        assert (device / "client_addr").read_text().strip() in ask("detach")
        try:
            write(target / "file", "late")
        except OSError as error:
            print("fenced:", error)
        else:
            raise AssertionError("a fenced client has written")
        async with self.driver("ceph") as client:
            await client.call("NodeUnpublishVolume", volume_id=self.image, target_path=str(target))
            await client.call("NodeUnstageVolume", volume_id=self.image, staging_target_path=str(target.with_name("staging")))
        assert not device.exists()

    async def cephfs(self):
        await self._shared("cephfs", self.secrets["cephfs"])

    async def nfs(self):
        nfs_server.start()
        await self._shared("nfs", {})

    async def lvm(self):
        packages.run("sh", "-ec", f"modprobe loop; truncate -s 512M /tmp/disk; losetup {DISK} /tmp/disk")
        async with self.driver("lvm") as client:
            target = await _publish(client, await _create(client, {}, thin="true"), {})
        _use(target)

    async def _shared(self, backend, secrets):
        async with self.driver(backend, controller=True) as client:
            volume = await _create(client, secrets)
        async with self.driver(backend) as client:
            target = await _publish(client, volume, secrets)
        _use(target)


async def _create(client, secrets, **parameters):
    request = {"volume_capabilities": [MOUNT], "capacity_range": {"required_bytes": 64 * MIB}, "parameters": parameters}
    return (await client.call("CreateVolume", name="volume", secrets=secrets, timeout=START_SECONDS, **request)).volume


async def _publish(client, volume, secrets):
    pod = Path(tempfile.mkdtemp(dir=KUBELET))
    (pod / "staging").mkdir()
    request = {"volume_id": volume.volume_id, "volume_context": dict(volume.volume_context), "volume_capability": MOUNT, "secrets": secrets}
    request |= {"staging_target_path": str(pod / "staging"), "timeout": START_SECONDS}
    await client.call("NodeStageVolume", **request)
    await client.call("NodePublishVolume", target_path=str(pod / "mount"), **request)
    return pod / "mount"


def _use(target):
    assert target.is_mount()
    write(target / "file", "without the driver")
    Path("/proc/sys/vm/drop_caches").write_text("1")
    assert (target / "file").read_text() == "without the driver"


async def inside(directory, *parts):
    connect()
    (KUBELET / "plugins_registry").mkdir(parents=True)
    packages.run("sh", "-ec", "mount -t cgroup2 none /sys/fs/cgroup; mount -t bpf none /sys/fs/bpf; mount --make-rshared /")
    packages.install_lvm()
    node = Node(Path(directory))
    failed = []
    for part in parts or ("ipvs", *DRIVERS):
        try:
            await getattr(node, part)()
            print(f"{part}: passed", flush=True)
        except (AssertionError, CsiError, OSError):  # a boot takes minutes, so the other parts still run
            traceback.print_exc()
            failed.append(part)
    return f"failed: {', '.join(failed)}" if failed else 0


def main(arguments):
    if machine.is_inside():
        return asyncio.run(inside(*arguments))
    if arguments[:1] == ["isolated"]:
        return outside([__spec__.name, *arguments[1:]], seconds=3600)
    with tempfile.TemporaryDirectory(dir=machine.ROOT / "build") as directory:  # the machine has its own /tmp
        prepare(Path(directory))
        return subprocess.run(isolated(__spec__.name, "isolated", directory, *arguments), check=False).returncode


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
