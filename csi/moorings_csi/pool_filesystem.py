"""The file system of a pool: the machine's own, or one created in a file behind a loop device.

ROOT.img is next to ROOT and is mounted on it; both are found again after a restart, and the file system is created once.
"""

import os
from pathlib import Path

from moorings_core.base.atomic_files import sync_directory
from moorings_core.base.descriptors import opened
from moorings_core.base.log import get_logger
from moorings_core.kernel import ext4, filesystems, loop_devices, mounts

from . import mkfs
from .errors import FailedPrecondition, StorageError
from .records import is_data_name

log = get_logger(__name__)
MIN_SIZE = 512 << 20
OPTIONS = {"btrfs": ["noatime"], "xfs": ["noatime"], "ext4": ["noatime"]}


def type_of(directory: Path) -> str:
    """Return the type of the file system that a directory is on."""
    found = mounts.mount_of(directory)
    if found is None:
        raise StorageError(f"{directory} is not on any visible mount")
    return found.fs_type


def prepare(root: Path, fs_type: str, size: int) -> None:
    """Let root be on a file system of a type, made in a file of `size` bytes if need be. Raises StorageError, FailedPrecondition."""
    root.mkdir(parents=True, exist_ok=True, mode=0o700)
    if type_of(root) == fs_type:
        return
    if not size:
        raise StorageError(
            f"{root} is on {type_of(root)}, the pool needs {fs_type}: mount one there, or give poolSize to create it in a file"
        )
    if size < MIN_SIZE:
        raise StorageError(f"poolSize {size} is too small for {fs_type}: give at least {MIN_SIZE}")
    file = _file_of(root)
    if not file.exists():
        if any(is_data_name(path.name) for path in root.glob("*/*")):
            raise FailedPrecondition(f"{root} has volumes that a new file system would hide: remove poolSize, or choose another root")
        _make(file, fs_type, size)
    with loop_devices.borrowed(file) as loop:
        try:
            options = OPTIONS[fs_type]
            if fs_type == "ext4":
                options = ext4.prepare_mount(Path(loop.path), options)
            mounts.mount(loop.path, root, fs_type, options)
        except OSError as error:
            raise FailedPrecondition(f"{file} can't be mounted as {fs_type}: {error}; it was not touched") from error
        loop_devices.set_autoclear(loop.path)  # for a device that was attached before
    log.info("file system of the pool mounted", root=str(root), type=fs_type)


def file_size(root: Path) -> int:
    """Return the size of the file that is mounted on root; 0 for a pool on a file system of the machine."""
    return _file_of(root).stat().st_size if _loop_of(root) else 0


def grow(root: Path, size: int) -> None:
    """Let a pool in a file have at least `size` bytes, also while it is in use. Completes an interrupted call. Raises StorageError."""
    loop = _loop_of(root)
    if loop is None:
        return
    file = _file_of(root)
    if size < file.stat().st_size:
        return
    try:
        with opened(file, os.O_WRONLY) as descriptor:
            is_larger = size > os.fstat(descriptor).st_size
            if is_larger:
                os.ftruncate(descriptor, size)
            os.fsync(descriptor)  # a file system that is larger than its device does not mount
        loop_devices.refresh_capacity(loop.path)
    except OSError as error:
        raise StorageError(f"{file} can't grow to {size} bytes: {error.strerror}") from error
    try:
        filesystems.grow(root, type_of(root), size)
    except OSError as error:
        # ext4 refuses any resize without CAP_SYS_RESOURCE. A pool that was not asked to grow has to start all the same.
        if is_larger:
            raise StorageError(f"the {type_of(root)} in {file} can't grow while it is mounted: {error.strerror}") from error


def check_growth(root: Path) -> None:
    """Raise StorageError if the kernel refuses to resize a pool's file system, by asking for the size that it has."""
    try:
        filesystems.grow(root, type_of(root), file_size(root))
    except OSError as error:
        raise StorageError(f"the {type_of(root)} of {root} can't grow while it is mounted: {error.strerror}") from error


def _file_of(root: Path) -> Path:
    return root.with_name(f"{root.name}.img")


def _loop_of(root: Path) -> loop_devices.Loop | None:
    file = _file_of(root)
    return loop_devices.find(loop_devices.identity(file), file.name) if file.exists() and mounts.is_mount_point(root) else None


def _make(file: Path, fs_type: str, size: int) -> None:
    """Make the file under another name first: one that has its final name holds a whole file system."""
    fresh = file.with_name(f".{file.name}.moorings-new")
    fresh.unlink(missing_ok=True)
    fresh.touch(mode=0o600)
    os.truncate(fresh, size)
    mkfs.make(fs_type, fresh)
    fresh.rename(file)
    sync_directory(file.parent)
