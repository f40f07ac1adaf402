"""Creates the namespaces of a directory of labs, or finds them again. Source: user_namespaces(7); RootlessKit's copy-up of /run."""

import os
import socket
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import NoReturn

from moorings_core.base import programs
from moorings_core.kernel import mounts, namespaces

from . import channel, delegation, id_maps, mode

RUN = Path("/run")
MACHINE_RUN = mode.DIRECTORY / "run"
OWN_IN_RUN = ("netns", "moorings", "containerd", "mount", "xtables.lock")
"""What labs write there, and root may have created on the machine"""


@dataclass(frozen=True, slots=True)
class NamespaceSet:
    """Descriptors of namespaces, in the order in which to enter them. The network namespace is mounted at `mode.NETWORK`."""

    descriptors: list[int]
    cgroup: Path | None


def find(labs: Path) -> NamespaceSet | None:
    """Return the namespaces that running nodes have kept after their holder was killed."""
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):  # another user's, outside, or ended
            if Path(f"{process}/root{mode.OWNER}").read_text() == _owner(process, labs):
                return _of(process)
    return None


def create(labs: Path) -> NamespaceSet:
    """Return new namespaces. The caller must have no threads. Raises OSError."""
    cgroup = delegation.create()
    ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
    if not (pid := os.fork()):
        ours.close()
        _be_first_member(theirs, labs, cgroup)
    theirs.close()
    try:
        with ours:
            channel.receive(ours)
            id_maps.write(pid)
            channel.send(ours, {})
            channel.receive(ours)
            return _of(Path(f"/proc/{pid}"))
    except OSError:
        if cgroup:
            delegation.remove(cgroup)
        raise
    finally:
        os.waitpid(pid, 0)


def _owner(process: Path, labs: Path) -> str:
    """A copy of the mount namespace has the same file, but another identity."""
    return f"{(process / 'ns/mnt').readlink()} {labs.resolve()}"


def _of(process: Path) -> NamespaceSet:
    record = Path(f"{process}/root{mode.CGROUP}")
    cgroup = Path(record.read_text()) if record.exists() else None
    kinds = ("user", "mnt", "cgroup") if cgroup else ("user", "mnt")
    return NamespaceSet([os.open(process / "ns" / kind, os.O_RDONLY) for kind in kinds], cgroup)


def _be_first_member(parent: socket.socket, labs: Path, cgroup: Path | None) -> NoReturn:
    try:
        namespaces.unshare(namespaces.CLONE_NEWUSER)
        channel.send(parent, {})
        channel.receive(parent)
        _furnish(labs, cgroup)
        channel.send(parent, {})
        parent.recv(1)
    except OSError as error:
        channel.send(parent, {"error": [str(error)]})
    finally:
        os._exit(0)


def _furnish(labs: Path, cgroup: Path | None) -> None:
    namespaces.unshare(namespaces.CLONE_NEWNS | namespaces.CLONE_NEWNET)
    _replace_run(labs)
    mode.NETWORK.touch()
    mounts.bind("/proc/self/ns/net", mode.NETWORK)
    programs.run([programs.find("ip") or "ip", "link", "set", "lo", "up"], timeout=programs.GENEROUS_SECONDS)
    if cgroup:
        delegation.move_to(cgroup)
        namespaces.unshare(namespaces.CLONE_NEWCGROUP)
        mounts.bind(cgroup, delegation.ROOT)
        mode.CGROUP.write_text(str(cgroup))
    mode.OWNER.write_text(_owner(Path("/proc/self"), labs))


def _replace_run(labs: Path) -> None:
    """Make /run writable, with links to what the machine has there, such as Docker's socket. It is built on top of `labs`."""
    mounts.mount("tmpfs", labs, "tmpfs", ["mode=0755"])
    original = labs / MACHINE_RUN.relative_to(RUN)
    original.mkdir(parents=True)
    mounts.bind(RUN, original, recursive=True)
    for entry in RUN.iterdir():
        if entry.name not in OWN_IN_RUN:
            (labs / entry.name).symlink_to(MACHINE_RUN / entry.name)
    (labs / "netns").mkdir()
    mounts.move(labs, RUN)
