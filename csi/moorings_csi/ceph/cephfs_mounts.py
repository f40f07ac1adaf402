"""Mounts directories of a CephFS by the kernel's client, or by a ceph-fuse that detaches from the agent and outlives it.

Source: ceph-fuse(8), mount.fuse(8), mount.ceph(8), Documentation/filesystems/ceph.rst.
"""

import errno
import os
import shlex
import socket
import tempfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import quote

from moorings_core.base import programs
from moorings_core.base.descriptors import opened
from moorings_core.kernel import filesystems, mounts, remote_mounts
from moorings_csi.errors import FailedPrecondition, NoSuchVolume, PoolFull, Unavailable

from .connection import CONNECT_SECONDS, Ceph, Refused
from .parameters import MONITOR
from .volumes import Id

PROGRAM = "ceph-fuse"
SILENT = (errno.EHOSTUNREACH, errno.ETIMEDOUT, errno.EIO)
"""How the kernel's mount ends when it gets no answer, and also with a wrong key"""


@dataclass(frozen=True, slots=True)
class Filesystem:
    """A CephFS and its directory for volumes. client: the parameter of that name; work: where the controller mounts it."""

    name: str
    directory: str
    client: str
    work: Path

    def mount(self, ceph: Ceph, below: str, target: Path, options: Sequence[str] = ()) -> None:
        """Mount a path below the directory. Raises NoSuchVolume, StorageError."""
        path = f"{self.directory.rstrip('/')}/{below}".rstrip("/")
        try:
            if self.client == "kernel" or (self.client == "auto" and filesystems.is_known("ceph")):
                self._mount_in_kernel(ceph, path, target, options)
            else:
                self._mount_by_fuse(ceph, path, target, options)
        except Refused as refusal:
            if refusal.errno != errno.ENOENT:
                raise
            raise (NoSuchVolume if below else FailedPrecondition)(f"Ceph has no file system {self.name} with a directory {path}") from None

    def require_own(self, subject: Id) -> None:
        """Raise NoSuchVolume for what is in another file system."""
        if subject.place != self.name:
            raise NoSuchVolume(f"{subject} is not in the file system {self.name}")

    @contextmanager
    def mounted(self, ceph: Ceph, subject: Id) -> Iterator[Path]:
        """Yield the directory while it is mounted, for work on a volume or snapshot. Raises StorageError."""
        self.require_own(subject)
        self.work.mkdir(parents=True, exist_ok=True, mode=0o700)
        place = Path(tempfile.mkdtemp(dir=self.work))
        try:
            self.mount(ceph, "", place)
            yield place
            with opened(place) as descriptor:
                os.fsync(descriptor)  # the MDS answers before its journal is written
            filesystems.sync(place)
        except OSError as error:
            if error.errno in (errno.ENOSPC, errno.EDQUOT):
                raise PoolFull(f"the file system {self.name} is full, or {self.directory} is at its quota") from error
            raise
        finally:
            _discard(place)

    def clean_up(self) -> None:
        """Remove the mounts of a controller that was killed."""
        for name in os.listdir(self.work) if self.work.exists() else ():
            _discard(self.work / name)

    def _mount_by_fuse(self, ceph: Ceph, path: str, target: Path, options: Sequence[str]) -> None:
        place = remote_mounts.table_path(target)
        if shlex.quote(place) != place:  # it runs `mount -o remount PATH` in a shell, unquoted, and aborts seconds after that has failed
            raise FailedPrecondition(f"{PROGRAM} can't serve {place!r}: use a directory without spaces or special characters in its path")
        # Without a name of its own in the mount table, one volume could not be told from another.
        names = [f"fsname={quote(self.name)}:{quote(path)}", f"subtype={PROGRAM}"]
        # Reconnecting: a client that the MDS has evicted during a partition would otherwise fail until it is mounted again.
        # ceph-fuse does so at most once in 30 minutes, and counts the machine's boot as the first time.
        flags = ["--client_fs", self.name, "--client_reconnect_stale=true", "-r", path, "-o", ",".join([*options, *names])]
        ceph.start_daemon(lambda file: [PROGRAM, "-c", file, "--id", ceph.user, *flags, str(target)])

    def _mount_in_kernel(self, ceph: Ceph, path: str, target: Path, options: Sequence[str]) -> None:
        own = [f"name={ceph.user}", f"secret={ceph.key}", f"mds_namespace={self.name}", f"mount_timeout={CONNECT_SECONDS}"]
        own += ["recover_session=clean", *(["ms_mode=prefer-crc"] if ceph.is_msgr2 else [])]
        try:
            mounts.mount(f"{','.join(_addresses(ceph.monitors))}:{path}", target, "ceph", [*options, *own])
        except OSError as error:
            if error.errno in (errno.EPERM, errno.EACCES):
                raise FailedPrecondition(f"Ceph does not accept the key of client.{ceph.user}, or its caps, for {path}") from None
            number = error.errno or errno.EIO
            problem = f"mounting {path} from the monitors {', '.join(ceph.monitors)} failed: {os.strerror(number)}"
            if number not in SILENT:
                raise Refused(problem, number) from None
            if programs.find("ceph"):
                raise ceph.why_silent() from error
            raise Unavailable(f"{problem}: the key of client.{ceph.user} is wrong, or no monitor or MDS answers") from None


def _addresses(monitors: Sequence[str]) -> list[str]:
    """Return the monitors by address: the kernel resolves no names."""
    addresses = []
    for parts in filter(None, map(MONITOR.fullmatch, monitors)):
        with suppress(socket.gaierror):
            host = str(socket.getaddrinfo(parts["host"].strip("[]"), None)[0][4][0])
            addresses.append((f"[{host}]" if ":" in host else host) + (f":{parts['port']}" if parts["port"] else ""))
    if not addresses:
        raise Unavailable(f"none of the monitors {', '.join(monitors)} has an address")
    return addresses


def _discard(place: Path) -> None:
    if remote_mounts.is_mounted(place):
        mounts.unmount(place, detach=True)
    place.rmdir()
