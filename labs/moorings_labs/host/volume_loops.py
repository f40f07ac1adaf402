"""Detaches the loop devices of volumes, which outlive the namespaces of their node."""

import os
import tempfile
from contextlib import suppress
from pathlib import Path

from moorings_core.kernel import device_mapper, loop_devices, mounts

CLOUD_DISKS = "cloud-disks"
DELETED = " (deleted)"
XFS_MAGIC = b"XFSB"


def release(node_root: Path) -> None:
    """Detach the loop devices of a node's volumes; their mounts went with the node."""
    for file in (*node_root.glob("agent/volumes/*/volumes/*"), *node_root.glob(f"{CLOUD_DISKS}/*")):
        _detach(file)
    for image in node_root.glob("agent/volumes/*.img"):
        pool = loop_devices.find(loop_devices.identity(image))
        if pool is not None:
            _release_pool(pool)


def release_deleted(node_root: Path) -> None:
    """Detach the devices of a running node's deleted files. Once its mounts are gone, their paths no longer say whose they are."""
    for attribute in Path("/sys/block").glob("loop*/loop/backing_file"):
        with suppress(OSError):  # detached meanwhile
            file = os.fsdecode(attribute.read_bytes()).removesuffix("\n")
            if file.endswith(DELETED) and Path(file).is_relative_to(os.path.realpath(node_root)):
                loop_devices.detach_if_backed_by(f"/dev/{attribute.parents[1].name}", file.removesuffix(DELETED))


def _detach(file: Path) -> None:
    """Detach a file's loop devices, after the logical volumes and LUKS mappings on them. A killed driver may have left it a second."""
    identity = loop_devices.identity(file)
    for loop in loop_devices.attached():
        if loop.backing == identity:
            path = loop_devices.backing_path(loop.path)
            device_mapper.remove_holders(loop.path)
            loop_devices.detach(identity)
            loop_devices.detach_if_backed_by(loop.path, path)


def _release_pool(pool: loop_devices.Loop) -> None:
    """Detach the loop devices of files on a pool's own file system, which has to be mounted to list them."""
    with tempfile.TemporaryDirectory(prefix="moorings-") as place:
        with open(pool.path, "rb") as device:
            fs_type = "xfs" if device.read(4) == XFS_MAGIC else "btrfs"
        mounts.mount(pool.path, place, fs_type)
        try:
            for file in Path(place).glob("volumes/*"):
                _detach(file)
        finally:
            mounts.unmount(place)
    loop_devices.detach(pool.backing)
