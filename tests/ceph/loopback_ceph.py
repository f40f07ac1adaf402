"""A lab's Ceph without the lab, on loopback, and drivers for it as processes of their own."""

import contextlib
import os
import signal
import socket
import subprocess
import time
from pathlib import Path

from moorings_core.base import patience
from moorings_core.kernel import loop_devices, mounts
from moorings_core.kubernetes.kubelet.csi.client import CsiClient
from moorings_csi.ceph.parameters import DIRECTORY, FILESYSTEM, POOL
from moorings_labs.ceph import daemons, setup
from moorings_testing.contracts.csi_volume import CsiDriver, CsiVolume
from tests.e2e.storage.driver_process import DriverProcess

MIB = 1 << 20
CLOSE_SECONDS = 10


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


class LoopbackCeph:
    def __init__(self, directory, address="127.0.0.1", prefix=()):
        """prefix: the words that run a command where the address is."""
        self.daemons = daemons.Daemons(directory / "ceph", address, free_port(), prefix)
        self.processes = {}
        self.secrets = {}

    def start(self):
        assert not daemons.missing(), daemons.missing()
        self.daemons.make()
        for name in self.daemons.commands():
            self.start_daemon(name)
        self.secrets["ceph"] = setup.provide_pools(self.daemons, [POOL])
        self.secrets["cephfs"] = setup.provide_filesystem(self.daemons, FILESYSTEM, DIRECTORY)

    def start_daemon(self, name):
        with (self.daemons.directory / f"{name}.log").open("w") as log:
            words = [*self.daemons.prefix, "setpriv", "--pdeathsig", "KILL", *self.daemons.commands()[name]]
            # If Ctrl-C reached the daemons, a test that uses a mount would wait for them, and no signal could end it.
            self.processes[name] = subprocess.Popen(words, stdout=log, stderr=log, process_group=0)

    def stop(self):
        for process in self.processes.values():
            process.kill()
            process.wait()

    def admin(self, *words):
        return self.daemons.administer(*words)

    def blocklist(self):
        """Return the expiry of each client."""
        return dict(line.split() for line in self.admin("ceph", "osd", "blocklist", "ls").splitlines() if line[:1].isdigit())

    def images(self):
        """Return the images, also those in the trash, and the drivers' objects."""
        objects = [name for name in self.admin("rados", "-p", POOL, "ls").split() if "moorings" in name]
        return self.admin("rbd", "ls", POOL).split() + self.admin("rbd", "trash", "ls", "--all", POOL).split() + objects

    @contextlib.contextmanager
    def stopped(self, name):
        self.processes[name].send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.processes[name].send_signal(signal.SIGCONT)


class Node:
    """`moorings csi` on a node."""

    def __init__(self, ceph, backend, root, name, uptime=0, **parameters):
        self.root = root
        self.secrets = ceph.secrets[backend]
        self.process = DriverProcess(root, backend)
        self.process.uptime = uptime
        given = {"monitors": ceph.daemons.monitor, **parameters}
        self.process.more = ["--node-id", name, *(f"--parameter={key}={value}" for key, value in given.items())]
        self.client = self.driver = None

    async def start(self, crash_at=""):
        await self.stop()
        await self.process.start(crash_at)
        self.client = CsiClient(self.process.socket)
        self.driver = await CsiDriver.ask(self.client, "")
        self.driver.secrets = self.secrets
        return self

    async def stop(self):
        if self.client:
            await self.client.close()
        await self.process.stop()

    async def call(self, method, **fields):
        return await self.client.call(method, **{"secrets": self.secrets, **fields})

    async def volume(self, name, size=64 * MIB, source=None):
        """Return a volume as this node sees it; it is created unless another node has done that."""
        volume = CsiVolume(self.driver, self.root, name.replace(" ", "-"), size, source)
        await volume.create()
        return volume

    def daemons(self):
        return [int(file.read_text()) for file in self.root.glob("pool/*.pid")]

    def fuse_clients(self):
        return _clients("ceph-fuse", self.root)

    def leftovers(self):
        return [*self.process.leftovers(), *self.root.glob("pool/*.json"), *self.root.glob("pool/work/*"), *self.daemons()]


def remove_mounts(root: Path):
    """Remove what a test has left below a directory: mounts, devices, and clients, which would wait for a Ceph that is gone."""
    below = [mount.path for mount in mounts.mount_table() if mount.path.startswith(f"{root}/")]
    for path in below:
        if path.endswith(loop_devices.SERVED):
            loop_devices.detach_named(os.path.basename(path))
    for path in reversed(below):
        with contextlib.suppress(OSError):
            mounts.unmount(path, detach=True)
    # An unmounted ceph-fuse closes its session. One that is killed before keeps its capabilities, and blocks the next test for a minute.
    deadline = patience.Deadline(CLOSE_SECONDS)
    while _clients("ceph-fuse", root) and not deadline.has_passed:
        time.sleep(0.05)
    for pid in (*_clients("ceph-fuse", root), *_clients("qemu-storage-daemon", root)):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


def _clients(name, root):
    pids = []
    for entry in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            program, *arguments = os.fsdecode((entry / "cmdline").read_bytes()).split("\0")
            if os.path.basename(program) == name and any(argument.startswith(f"{root}/") for argument in arguments):
                pids.append(int(entry.name))
    return pids


def write(file, text):
    with file.open("w") as opened:
        opened.write(text)
        opened.flush()
        os.fsync(opened.fileno())
