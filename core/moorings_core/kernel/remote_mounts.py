"""File systems of servers that may not answer: whatever waits for one runs in a process that is killed when its time is over.

A thread that asks such a file system for anything, be it whether it is mounted, may wait for good, and the next ones with it. So what
is mounted is read from the mount table. Source: mount(8), umount(8), nfs(5); k8s.io/mount-utils, CleanupMountWithForce.
"""

import asyncio
import os
import shutil
import tempfile
from collections.abc import Sequence
from pathlib import Path

from moorings_core.base import programs

from . import mounts
from .open_file_limit import with_initial_limit

HELPERS = "/sbin:/usr/sbin:/usr/local/sbin"
"""Where mount(8) looks for the programs that mount a type of file system"""
KINDS = ("nfs", "nfs4")
ANSWER_SECONDS = 10.0
DISCONNECTED = ("Transport endpoint is not connected", "Software caused connection abort", "Stale file handle", "No such file or directory")
"""ENOTCONN, ECONNABORTED, ESTALE and ENOENT, as stat(1) prints them.

FUSE gives the second to a call that is waiting when its process ends (Linux, fs/fuse/dev.c, fuse_abort_conn). Ceph 16's ceph-fuse gives
the last for its root once it is evicted.
"""


class RemoteMountError(Exception):
    """A file system can't be mounted or unmounted; the text says why."""


class NoAnswer(RemoteMountError):
    """Its server has not answered in time."""


class ClientEnded(RemoteMountError):
    """Only a new mount can work: the process of a FUSE mount is gone or evicted, or an NFS server no longer knows the directory."""


async def mount(source: str, target: Path, fs_type: str, options: Sequence[str], seconds: float) -> None:
    """Mount a file system by its helper. Raises RemoteMountError."""
    helper = f"mount.{fs_type}"
    if shutil.which(helper, path=HELPERS) is None:
        raise RemoteMountError(f"this node has no {helper}, which Debian has in nfs-common and others in nfs-utils")
    words = ["-o", ",".join(options)] if options else []
    await _run(seconds, "mount", "-t", fs_type, *words, "--", source, str(target))


async def unmount(target: str, seconds: float) -> None:
    """Unmount what is at a path, also where its server does not answer. Raises RemoteMountError.

    Force fails the waiting calls of every mount of the file system, other pods' writes too, so only the last mount is forced.
    """
    plain = ["umount", "--no-canonicalize", "--internal-only"]
    try:
        await _run(seconds, *plain, "--", target)
    except NoAnswer:
        if stuck := await asyncio.to_thread(mount_at, target):
            is_shared = await asyncio.to_thread(_is_mounted_elsewhere, stuck)
            await _run(seconds, *plain, *(() if is_shared else ("--force",)), "--lazy", "--", target)


def _is_mounted_elsewhere(mount: mounts.Mount) -> bool:
    return any(other.device == mount.device and other.path != mount.path for other in mounts.mount_table())


async def require_answer(path: str) -> None:
    """Return once the server of a mounted file system has answered. Raises NoAnswer, ClientEnded, RemoteMountError."""
    await _stat("--file-system", "--", path)
    await _stat("--format", "%i", "--", path)  # an evicted ceph-fuse answers the first with zeros


async def _stat(*arguments: str) -> str:
    try:
        return await _run(ANSWER_SECONDS, "stat", *arguments)
    except RemoteMountError as error:
        if str(error).endswith(DISCONNECTED):
            raise ClientEnded(str(error)) from error
        raise


async def statvfs(path: str) -> os.statvfs_result:
    """Return the blocks and inodes of a mounted file system. Raises NoAnswer, ClientEnded, RemoteMountError."""
    output = await _stat("--file-system", "--format", "%s %S %b %f %a %c %d %d 0 %l", "--", path)
    return os.statvfs_result(tuple(map(int, output.split())))


async def bind(source: str, target: str, *, read_only: bool) -> None:
    """Make a mounted file system visible at another path, too. Raises RemoteMountError."""
    await _run(ANSWER_SECONDS, "mount", "--no-canonicalize", "--internal-only", "--bind", "--", source, target)
    if read_only:
        await make_read_only(target)


async def make_read_only(target: str) -> None:
    """Refuse writes through one bind mount, which keeps its other options. Raises RemoteMountError."""
    mount = await asyncio.to_thread(mount_at, target)
    options = ",".join(["remount", "bind", "ro", *(option for option in (mount.options if mount else ()) if option not in ("rw", "ro"))])
    await _run(ANSWER_SECONDS, "mount", "--no-canonicalize", "--internal-only", "-o", options, "--", "none", target)


def is_mounted(path: str | Path) -> bool:
    """Whether something is mounted at a path, as the mount table says; what is there is not asked."""
    return mount_at(path) is not None


def mount_at(path: str | Path) -> mounts.Mount | None:
    """Return the latest mount at a path in the mount table; what is there is not asked."""
    real = table_path(path)
    return next((mount for mount in reversed(mounts.mount_table()) if mount.path == real), None)


def table_path(path: str | Path) -> str:
    """Return a mount point as the mount table has it. Only its parents are resolved: lstat(2) on itself would ask the server."""
    parent, name = os.path.split(path)
    return os.path.join(os.path.realpath(parent), name)


def below(directory: Path) -> list[str]:
    """Return where such file systems are mounted below a directory, the innermost first."""
    inside = f"{os.path.realpath(directory)}/"
    return sorted({m.path for m in mounts.mount_table() if m.fs_type in KINDS and m.path.startswith(inside)}, reverse=True)


async def _run(seconds: float, *command: str) -> str:
    """Return a program's output; end it and all that it has started when its time is over. Raises RemoteMountError, NoAnswer."""
    with tempfile.TemporaryFile() as said:  # not a pipe: daemons that mount.nfs starts would hold it open
        words = with_initial_limit(command)
        environment = {**os.environ, "LC_ALL": "C"}
        try:
            done = await programs.run_async(
                words, env=environment, stdout=said, stderr=said, start_new_session=True, timeout=seconds, check=False
            )
        except programs.ProgramTimeout:
            raise NoAnswer(f"{command[0]}: no answer for {seconds:g} s") from None
        said.seek(0)
        output = said.read().decode(errors="replace").strip()
        if done.returncode:
            raise RemoteMountError(output or f"{command[0]}: exit code {done.returncode}")
        return output
