"""An own libvirt daemon with qemu in software, apart from the machine's: in namespaces of its own for mounts and processes.

Its first process takes in orphans, as libvirt waits for the end of the qemus that it has killed; with it everything ends. Only one
folder is shared: sockets, pools and logs.
"""

from __future__ import annotations

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

PLACES = ("/etc/libvirt", "/run/libvirt", "/var/lib/libvirt", "/var/cache/libvirt", "/var/log/libvirt")
PROGRAMS = {"libvirtd": "libvirt-daemon-system", "qemu-system-x86_64": "qemu-system-x86", "qemu-img": "qemu-utils"}
DAEMON = """
unix_sock_dir = "{folder}"
unix_sock_rw_perms = "0700"
auth_unix_rw = "none"
log_outputs = "3:file:{folder}/libvirtd.log"
"""
QEMU = """
user = "root"
group = "root"
security_driver = "none"
namespaces = []
cgroup_controllers = []
stdio_handler = "file"
"""
SECONDS = 30.0
MACHINE = "<type arch='x86_64' machine='q35'>hvm</type>"


def needed() -> None:
    """Skip a test where something is missing for it."""
    pytest.importorskip("libvirt", reason="the binding is missing: scripts/setup.sh libvirt")
    if os.geteuid() != 0:
        pytest.skip("namespaces for an own libvirt daemon need root")
    for program, package in PROGRAMS.items():
        if not shutil.which(program, path=f"{os.environ['PATH']}:/usr/sbin"):
            pytest.skip(f"no {program}: scripts/setup.sh libvirt brings {package}")


class Libvirtd:
    """A context manager. folder: where its files are, the pool `default` among them; network: a namespace, "" for this one."""

    def __init__(self, folder: Path, network: str = "") -> None:
        self.folder, self._network = folder, network
        self.uri = f"qemu+unix:///system?socket={folder}/libvirt-sock"

    def __enter__(self):
        import libvirt

        for place in PLACES:
            (self.folder / place.replace("/", "_")).mkdir()
        (self.folder / "daemon.conf").write_text(DAEMON.format(folder=self.folder))
        (self.folder / "_etc_libvirt" / "qemu.conf").write_text(QEMU)
        apart = ["ip", "netns", "exec", self._network] if self._network else []
        apart += ["unshare", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child"]
        self._log = (self.folder / "log").open("wb")
        self._first = subprocess.Popen([*apart, sys.executable, __file__, str(self.folder)], stdout=self._log, stderr=self._log)
        libvirt.registerErrorHandler(lambda context, error: None, None)
        try:
            self.connection = self._connect()
        except BaseException:
            self.__exit__()
            raise
        self.add_pool("default")
        return self

    def _connect(self):
        import libvirt

        end = time.monotonic() + SECONDS
        while True:
            try:
                return libvirt.open(self.uri)
            except libvirt.libvirtError:
                if time.monotonic() > end or self._first.poll() is not None:
                    raise
                time.sleep(0.1)

    def __exit__(self, *_: object) -> None:
        self._first.kill()  # with it ends every process of its namespace
        self._first.wait()
        self._log.close()

    def end_daemon(self) -> None:
        """Kill the daemon; its first process starts another one."""
        os.kill(_children(_children(self._first.pid)[0])[0], signal.SIGKILL)
        self.connection = self._connect()

    def add_pool(self, name: str, path: Path | None = None) -> None:
        """Make a pool of the files in a folder, by default of a new one."""
        path = path or self.folder / f"pool-{name}"
        path.mkdir(exist_ok=True)
        pool = self.connection.storagePoolDefineXML(f"<pool type='dir'><name>{name}</name><target><path>{path}</path></target></pool>")
        pool.setAutostart(1)
        pool.create()
        return path

    def clear(self) -> None:
        """Delete all domains and volumes."""
        for domain in self.connection.listAllDomains():
            with contextlib.suppress(Exception):
                domain.destroy()
            with contextlib.suppress(Exception):
                domain.undefine()
        for pool in self.connection.listAllStoragePools():
            pool.refresh()
            for volume in pool.listAllVolumes():
                volume.delete()


def domain_xml(
    name: str, *, ports: int = 12, memory: int = 128, more: str = "", system: str = "<type arch='x86_64' machine='q35'>hvm</type>"
):
    """Return a small domain with free ports for disks; more: devices."""
    controllers = "".join(f"<controller type='pci' model='pcie-root-port' index='{n + 1}'/>" for n in range(ports))
    return (
        f"<domain type='qemu'><name>{name}</name><memory unit='MiB'>{memory}</memory><vcpu>1</vcpu><os>{system}</os>"
        "<features><acpi/></features><cpu mode='custom'><model>qemu64</model></cpu>"
        f"<devices><controller type='pci' model='pcie-root' index='0'/>{controllers}"
        f"<controller type='usb' model='none'/><memballoon model='none'/>{more}</devices></domain>"
    )


def _children(process: int) -> list[int]:
    return [int(each) for each in Path(f"/proc/{process}/task/{process}/children").read_text().split()]


def _first_process(folder: Path) -> None:
    """Put own folders in the places of the machine's, keep a daemon running, and take in orphans."""
    for place in PLACES:
        Path(place).mkdir(exist_ok=True, parents=True)
        subprocess.run(["mount", "--bind", folder / place.replace("/", "_"), place], check=True)
    environment = {**os.environ, "PATH": f"{os.environ['PATH']}:/usr/sbin:/sbin"}
    command = ["libvirtd", "--config", folder / "daemon.conf", "--pid-file", folder / "libvirtd.pid"]
    daemon = 0
    while True:
        if not daemon:
            daemon = subprocess.Popen(command, env=environment).pid
        ended, _ = os.wait()
        if ended == daemon:
            daemon = 0
            time.sleep(0.2)


if __name__ == "__main__":
    _first_process(Path(sys.argv[1]))
