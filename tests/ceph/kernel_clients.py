"""`python -m tests.ceph.kernel_clients`: krbd with LUKS, and the kernel's CephFS client, on Debian's kernel in QEMU.

Only the node services run in the machine, which is slow. Ceph and the controllers run outside it, in a network namespace without a way
out. The machine is behind NAT there, so the address that is fenced is not its own.
"""

import asyncio
import json
import os
import socket
import subprocess
import sys
import tempfile
import threading
from pathlib import Path

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.kernel import mounts
from moorings_csi.ceph import attachments, cephfs_node
from moorings_csi.ceph.cephfs_mounts import Filesystem
from moorings_csi.ceph.credentials import Credentials
from moorings_csi.ceph.directories import Directories
from moorings_csi.ceph.images import Images
from moorings_csi.ceph.mappings import Mappings
from moorings_csi.ceph.parameters import DIRECTORY, FILESYSTEM
from moorings_csi.ceph.rbd_node import RbdNode
from moorings_csi.ceph.volumes import MIB, NewVolume
from moorings_csi.disks.operations import Operations
from moorings_csi.errors import StorageError
from tests.vm import machine, packages

ADDRESS, PORT = "192.0.2.1", 7000
MOUNT = csi.VolumeCapability(mount={}, access_mode={"mode": "SINGLE_NODE_WRITER"})


def outside(arguments=(__spec__.name,), seconds=1800):
    """Run Ceph and the machine with a module in it, and do what the machine asks of a controller."""
    from .loopback_ceph import LoopbackCeph

    with tempfile.TemporaryDirectory() as directory, socket.create_server((ADDRESS, PORT)) as listener:
        cluster = LoopbackCeph(Path(directory), ADDRESS)
        try:
            cluster.start()
            threading.Thread(target=_control, args=(cluster, listener, Path(directory)), daemon=True).start()
            return machine.run([sys.executable, "-m", *arguments], seconds=seconds, memory=2048, network=True)
        finally:
            cluster.stop()


def _control(cluster, listener, directory):
    credentials = Credentials([cluster.daemons.monitor], "", None)
    ceph = credentials.of(cluster.secrets["ceph"])
    image, _ = Images().create(ceph, NewVolume("image", {}, None, 64 * MIB, 0))
    directories = Directories(Filesystem(FILESYSTEM, DIRECTORY, "userspace", directory / "work"))
    shared, _ = directories.create(credentials.of(cluster.secrets["cephfs"]), NewVolume("directory", {}, None, 64 * MIB, 0))
    actions = {
        "facts": lambda: [cluster.daemons.monitor, cluster.secrets, str(image), str(shared)],
        "attach": lambda: attachments.attach(ceph, image, "vm", attachments.EXCLUSIVE),
        "grow": lambda: Images().resize(ceph, image, 128 * MIB),
        "detach": lambda: attachments.detach(ceph, image, "vm") or cluster.blocklist(),
    }
    while True:
        with listener.accept()[0] as connection:
            connection.sendall(json.dumps(actions[connection.recv(64).decode()]()).encode())


def ask(action):
    print("asking the controller:", action, flush=True)
    with socket.create_connection((ADDRESS, PORT), timeout=300) as connection, connection.makefile() as answer:
        connection.sendall(action.encode())
        return json.load(answer)


def _write(file, text):
    with file.open("w") as opened:
        opened.write(text)
        opened.flush()
        os.fsync(opened.fileno())


def _bytes(path):
    space = os.statvfs(path)
    return space.f_blocks * space.f_frsize


async def _rbd(credentials, secrets, image):
    staging = Path("/tmp/image")
    node = RbdNode("vm", Mappings(Path("/tmp/state"), "vm", "auto"), credentials, Operations())
    secrets = {**secrets, "encryptionPassphrase": "a passphrase"}
    common = {"volume_id": image, "staging_target_path": str(staging)}
    stage = csi.NodeStageVolumeRequest(volume_capability=MOUNT, secrets=secrets, volume_context={"luks": "minimal"}, **common)
    ask("attach")
    await node.NodeStageVolume(stage)
    (device,) = Path("/sys/bus/rbd/devices").iterdir()
    client = (device / "client_addr").read_text().strip()
    _write(staging / "file", "acknowledged")
    size = ask("grow")
    await node.NodeExpandVolume(csi.NodeExpandVolumeRequest(volume_path=str(staging), capacity_range={"required_bytes": size}, **common))
    assert _bytes(staging) > 90 * MIB
    assert client in ask("detach")
    try:
        _write(staging / "file2", "late")
    except OSError as error:
        print(f"krbd: {client} is fenced: {error}")
    else:
        raise AssertionError("a fenced client has written")
    ask("attach")
    await node.NodeStageVolume(stage)
    assert {file.name for file in staging.iterdir()} == {"file"}
    assert (staging / "file").read_text() == "acknowledged"
    await node.NodeUnstageVolume(csi.NodeUnstageVolumeRequest(**common))
    assert list(Path("/sys/bus/rbd/devices").iterdir()) == []
    assert list(ask("detach")) == [client]
    print("krbd: passed")


async def _cephfs(credentials, secrets, volume):
    filesystem = Filesystem(FILESYSTEM, DIRECTORY, "auto", Path("/tmp/work"))
    staging = Path("/tmp/directory")
    staging.mkdir()
    request = csi.NodeStageVolumeRequest(volume_id=volume, staging_target_path=str(staging), volume_capability=MOUNT, secrets=secrets)
    await cephfs_node.mount(filesystem, credentials, request)
    assert mounts.mount_at(staging).fs_type == "ceph"
    assert secrets["userKey"] not in Path("/proc/self/mountinfo").read_text()
    _write(staging / "file", "shared")
    assert _bytes(staging) == 64 * MIB, _bytes(staging)
    mounts.unmount(staging)

    ceph = credentials.of(secrets)
    snapshot, _ = Directories(filesystem).snapshot(ceph, cephfs_node.volume_id(volume), "then")
    copy, _ = Directories(filesystem).create(ceph, NewVolume("copy", {}, snapshot, 0, 0))
    request.volume_id = str(copy)
    await cephfs_node.mount(filesystem, credentials, request)
    assert (staging / "file").read_text() == "shared"
    mounts.unmount(staging)
    request.secrets["userKey"] = "AQAAAAAAAAAAABAAMDEyMzQ1Njc4OWFiY2RlZg=="
    try:
        await cephfs_node.mount(filesystem, credentials, request)
    except StorageError as error:
        refusal = str(error)
    assert "key" in refusal, refusal
    print("CephFS: passed;", refusal)


def connect():
    """Set up the machine's network."""
    network = "modprobe virtio_net; ip link set eth0 up; ip address add 10.0.2.15/24 dev eth0; ip route add default via 10.0.2.2"
    subprocess.run(["sh", "-ec", network], check=True)


def isolated(*arguments):
    """Return the command that runs a module in a network namespace that has only Ceph's address."""
    script = f'ip link set lo up && ip address add {ADDRESS}/32 dev lo && exec "$@"'
    return ["unshare", "--net", "sh", "-c", script, "sh", sys.executable, "-m", *arguments]


async def inside():
    """Use one volume of each backend."""
    packages.install("lvm")
    packages.run("modprobe", "dm_mod")
    connect()
    monitor, secrets, image, shared = ask("facts")
    credentials = Credentials([monitor], "", None)
    await _cephfs(credentials, secrets["cephfs"], shared)
    await _rbd(credentials, secrets["ceph"], image)


if __name__ == "__main__":
    if machine.is_inside():
        asyncio.run(inside())
    elif sys.argv[1:] == ["isolated"]:
        sys.exit(outside())
    else:
        os.execvp("unshare", isolated(__spec__.name, "isolated"))
