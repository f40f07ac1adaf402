"""Orphaned sandboxes: containerd crashed while creating them and does not list them, but their processes still run.

Each has a shim, whose directory is the sandbox's bundle. Source: containerd issues 6860 and 10421; runtime/v2 shim protocol (delete).
"""

import json
import os
import shutil
import signal
import socket as sockets
import struct
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from moorings_core.base import programs
from moorings_core.base.log import get_logger
from moorings_core.kernel.open_file_limit import with_initial_limit

from .containerd_settings import NAMESPACE

log = get_logger(__name__)
PROC = Path("/proc")
KIND = "io.kubernetes.cri.container-type"
SANDBOX = "sandbox"
PEER = struct.Struct("iII")
Identity = tuple[str, list[bytes]]
"""The PID namespace and the user IDs of a process"""
DELETE_SECONDS = 30.0
LOST_TASK = "cannot delete running task"
"""What containerd says of a container whose start its client did not wait for, as an agent that is killed: it has exited for containerd,
but its process is there. Source: containerd's client, Container.Delete"""


@dataclass(frozen=True, slots=True)
class Shim:
    """The process that keeps a sandbox's containers; program and bundle are paths."""

    pid: int
    id: str
    namespace: str
    program: str
    bundle: Path
    shared: bool = False
    """it keeps other sandboxes, too"""


def shims(socket: Path) -> list[Shim]:
    """Return the shims of all sandboxes that the containerd at a socket has ever made and that still run.

    Where containerd has given a start up, as without memory, it has removed the bundle, which said whether that was a sandbox.
    """
    return [shim for shim in running_shims(socket) if shim.namespace == NAMESPACE and (is_sandbox(shim.bundle) or not shim.bundle.exists())]


def lost(running: Sequence[Shim], known: Collection[str], suspects: Collection[str]) -> list[Shim]:
    """Return the shims whose sandbox is known neither now nor was when it became a suspect. Pure."""
    return [shim for shim in running if shim.id not in known and shim.id in suspects]


def end(shim: Shim) -> None:
    """Kill a shim unless it is shared, and have its program remove the sandbox's containers, mounts and cgroups. Raises OSError."""
    if not shim.shared:
        os.kill(shim.pid, signal.SIGKILL)
    if shim.bundle.exists():
        command = with_initial_limit([shim.program, "-namespace", shim.namespace, "-id", shim.id, "-bundle", str(shim.bundle), "delete"])
        programs.run(command, cwd=shim.bundle, timeout=DELETE_SECONDS)
        shutil.rmtree(shim.bundle, ignore_errors=True)
    log.warning("orphaned sandbox killed", sandbox=shim.id)


def kill_shim(socket: Path, sandbox: str) -> None:
    """Kill the shim of a stopped sandbox: containerd then removes all that the shim kept. Raises OSError."""
    for shim in running_shims(socket):  # the bundle of a stopped sandbox is gone
        if shim.id == sandbox:
            os.kill(shim.pid, signal.SIGKILL)
            log.warning("shim of a stopped sandbox killed: a process was left", sandbox=sandbox)


def running_shims(socket: Path) -> Iterator[Shim]:
    """Yield the shims of the containerd at a socket: they have its user IDs and its PID namespace. Raises OSError.

    Any process, in a pod too, can give itself a shim's command line, and `end` runs the program and deletes the directory that it names.
    """
    runtime = _identity(listener(socket))
    for directory in PROC.iterdir():
        if directory.name.isdigit() and (shim := _shim(directory, str(socket), runtime)) is not None:
            yield shim


def _shim(directory: Path, socket: str, runtime: Identity) -> Shim | None:
    try:
        words = (directory / "cmdline").read_bytes().decode(errors="replace").split("\0")
        if not Path(words[0]).name.startswith("containerd-shim"):
            return None
        options = dict(zip(words[1::2], words[2::2], strict=False))
        if options.get("-address") != socket or _identity(directory) != runtime:
            return None
        bundle = Path(os.readlink(directory / "cwd"))
        return Shim(int(directory.name), options["-id"], options["-namespace"], words[0], bundle)
    except (OSError, KeyError):
        return None  # it ended while it was looked at


def listener(socket: Path) -> Path:
    """Return the directory in /proc of the process that listens at a socket. Raises OSError. Source: unix(7), SO_PEERCRED."""
    with sockets.socket(sockets.AF_UNIX) as connection:
        connection.settimeout(DELETE_SECONDS)
        connection.connect(str(socket))
        pid, _, _ = PEER.unpack(connection.getsockopt(sockets.SOL_SOCKET, sockets.SO_PEERCRED, PEER.size))
    return PROC / str(pid)


def _identity(directory: Path) -> Identity:
    users = [line for line in (directory / "status").read_bytes().split(b"\n") if line.startswith(b"Uid:")]
    return os.readlink(directory / "ns/pid"), users


def is_sandbox(bundle: Path) -> bool:
    """Whether a bundle exists and is that of a sandbox."""
    try:
        config = json.loads((bundle / "config.json").read_bytes())
    except (OSError, ValueError):
        return False
    return (config.get("annotations") or {}).get(KIND) == SANDBOX
