"""Volumes and snapshots as directories of CephFS. Ceph's own subvolumes would need a manager, and a key that may delete all of them.

    DIRECTORY/VOLUME                  has the record and the quota, out of the reach of pods
    DIRECTORY/VOLUME/size             the quota again: the kernel's client does not show that of a snapshot
    DIRECTORY/VOLUME/data             what pods mount; it gets this name when it is complete
    DIRECTORY/VOLUME/.snap/SNAPSHOT   keeps VOLUME in place after its data was deleted
    DIRECTORY/SNAPSHOT                a symbolic link to VOLUME

Source: "CephFS Quotas" and "CephFS Snapshots" in Ceph's documentation.
"""

import errno
import os
import shutil
import time
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from moorings_core.base import atomic_files, programs
from moorings_core.kernel.parent_death_signal import tied
from moorings_csi.errors import NameTaken, NoSuchVolume, StorageError
from moorings_csi.failpoints import failpoint

from .cephfs_mounts import Filesystem
from .connection import Ceph
from .volumes import Id, Listed, NewVolume, Record, new_id

DATA = "data"
UNFINISHED = "unfinished"
SIZE = "size"
CLAIM = "user.moorings.claim"
QUOTA = "ceph.quota.max_bytes"
RECORD = "user.moorings"
SNAPSHOT_TIME = "ceph.snap.btime"


class Directories:
    """`volumes.Volumes` in one CephFS, which each call mounts for itself."""

    def __init__(self, filesystem: Filesystem) -> None:
        self._filesystem = filesystem

    def place(self, parameters: Mapping[str, str]) -> str:
        """Return the file system."""
        return self._filesystem.name

    def create(self, ceph: Ceph, wanted: NewVolume) -> tuple[Id, int]:
        """Make a directory. One with a source is a copy; that of a volume is made from a snapshot of its own."""
        volume = new_id(self._filesystem.name, "volume", wanted.name)
        with self._filesystem.mounted(ceph, wanted.source or volume) as root:
            home = root / volume.name
            record = _record(home, volume)
            if record is None:
                size = wanted.size(_size(root, wanted.source) if wanted.source else 0)
                record = Record(size, str(wanted.source or ""), time.time())
                home.mkdir(exist_ok=True)
                os.setxattr(home, RECORD, record.encode().encode())
            wanted.require_match(record)
            failpoint("create.recorded")
            if not (home / DATA).exists():
                _fill(root, volume, wanted.source)
                _set_size(home, record.size)  # only now: a source may be above its quota
                (home / UNFINISHED).rename(home / DATA)
            if wanted.source and not wanted.source.is_own("snapshot"):
                _remove_snapshot(root / wanted.source.name, volume.name)
        return volume, record.size

    def size(self, ceph: Ceph, volume: Id) -> int:
        """Return the quota."""
        with self._filesystem.mounted(ceph, volume) as root:
            return _size(root, volume)

    def resize(self, ceph: Ceph, volume: Id, size: int) -> int:
        """Raise the quota."""
        with self._filesystem.mounted(ceph, volume) as root:
            size = max(size, _size(root, volume))
            _set_size(root / volume.name, size)
        return size

    def delete(self, ceph: Ceph, volume: Id) -> None:
        """Delete the data, and the directory unless it has snapshots."""
        with self._filesystem.mounted(ceph, volume) as root:
            home = root / volume.name
            for name in sorted(os.listdir(home)) if home.exists() else ():  # the size outlasts the data
                _remove_tree(home / name)
            failpoint("delete.removed")
            with suppress(OSError):
                os.removexattr(home, RECORD)
            _remove_if_unused(home)

    def snapshot(self, ceph: Ceph, volume: Id, name: str) -> tuple[Id, Record]:
        """Make a snapshot of a volume's directory."""
        snapshot = new_id(volume.place, "snapshot", name)
        with self._filesystem.mounted(ceph, volume) as root:
            link = root / snapshot.name
            if not link.is_symlink():
                _size(root, volume)
                link.symlink_to(volume.name)
            if os.readlink(link) != volume.name:
                raise NameTaken(f"{name} is a snapshot of {os.readlink(link)}")
            frozen = _home(root, snapshot)
            frozen.mkdir(exist_ok=True)
            return snapshot, Record(_size(root, snapshot), str(volume), float(os.getxattr(frozen, SNAPSHOT_TIME)))

    def delete_snapshot(self, ceph: Ceph, snapshot: Id) -> None:
        """Delete a snapshot, and with the last one the directory of a deleted volume."""
        with self._filesystem.mounted(ceph, snapshot) as root:
            link = root / snapshot.name
            if link.is_symlink():
                _remove_snapshot(root / os.readlink(link), snapshot.name)
                link.unlink()

    def record_claim(self, ceph: Ceph, volume: Id, claim: str) -> None:
        """Set an attribute of the volume's directory."""
        with self._filesystem.mounted(ceph, volume) as root:
            _size(root, volume)
            os.setxattr(root / volume.name, CLAIM, claim.encode())

    def scan(self, ceph: Ceph, place: str) -> list[Listed]:
        """List the directory."""
        volumes = []
        with self._filesystem.mounted(ceph, Id(place, "")) as root:
            for home in sorted(root.iterdir()):
                volume = Id(place, home.name)
                if volume.is_own("volume") and (record := _record(home, volume)) and (home / DATA).is_dir():
                    claim = os.getxattr(home, CLAIM) if CLAIM in os.listxattr(home) else b""
                    volumes.append(Listed(volume, _size(root, volume), record.created, claim))
        return volumes


def _home(root: Path, subject: Id) -> Path:
    return root / subject.name / ".snap" / subject.name if subject.is_own("snapshot") else root / subject.name


def _size(root: Path, subject: Id) -> int:
    home = _home(root, subject)
    if not (home / DATA).is_dir():
        raise NoSuchVolume(f"CephFS has no {subject}")
    return int((home / SIZE).read_text())


def _set_size(home: Path, size: int) -> None:
    """The file is written without a quota, since the volume may be above it."""
    os.setxattr(home, QUOTA, b"0")
    try:
        atomic_files.write(home / SIZE, b"%d" % size)
    finally:
        os.setxattr(home, QUOTA, b"%d" % size)


def _record(home: Path, volume: Id) -> Record | None:
    try:
        return Record.decode(os.getxattr(home, RECORD), volume)
    except OSError as error:
        if error.errno not in (errno.ENOENT, errno.ENODATA):
            raise
        return None


def _fill(root: Path, volume: Id, source: Id | None) -> None:
    target = root / volume.name / UNFINISHED
    _remove_tree(target)
    if source is None:
        target.mkdir()
        target.chmod(0o755)
        return
    frozen = _home(root, source)
    if not source.is_own("snapshot"):
        frozen = frozen / ".snap" / volume.name
        frozen.mkdir(exist_ok=True)
    command = tied(["cp", "--archive", "--sparse=always", "--no-target-directory", "--", str(frozen / DATA), str(target)])
    done = programs.run(command, timeout=programs.NO_LIMIT, check=False)  # its time grows with the data, as does that of sync
    if done.returncode:
        raise StorageError(f"copying {source} failed: {done.stderr[-500:].strip()}")
    programs.run(["sync", "--file-system", target], timeout=programs.NO_LIMIT)
    failpoint("clone.made")


def _remove_snapshot(home: Path, name: str) -> None:
    with suppress(FileNotFoundError):
        (home / ".snap" / name).rmdir()
    if _record(home, Id("", home.name)) is None:
        _remove_if_unused(home)


def _remove_if_unused(home: Path) -> None:
    try:
        home.rmdir()
    except OSError as error:
        if error.errno not in (errno.ENOENT, errno.ENOTEMPTY):
            raise


def _remove_tree(top: Path) -> None:
    """Remove a tree, also if a pod has made snapshots in it."""
    command = tied(["rm", "--recursive", "--force", "--one-file-system", "--", str(top)])
    if programs.run(command, timeout=programs.NO_LIMIT, check=False).returncode == 0:  # its time grows with the data
        return
    for directory, _, _ in os.walk(top):
        for snapshot in Path(directory, ".snap").iterdir():
            if not snapshot.name.startswith("_"):  # those of a parent
                snapshot.rmdir()
    shutil.rmtree(top)
