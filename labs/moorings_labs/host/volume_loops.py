"""Detaches the loop devices of volumes, which outlive the namespaces of their node."""

import tempfile
from pathlib import Path

from moorings_core.kernel import device_mapper, loop_devices, mounts

CLOUD_DISKS = "cloud-disks"
XFS_MAGIC = b"XFSB"


def release(node_root: Path) -> None:
    """Detach the loop devices of a node's volumes; their mounts went with the node."""
    for file in (*node_root.glob("agent/volumes/*/volumes/*"), *node_root.glob(f"{CLOUD_DISKS}/*")):
        _detach(file)
    for image in node_root.glob("agent/volumes/*.img"):
        pool = loop_devices.find(loop_devices.identity(image))
        if pool is not None:
            _release_pool(pool)


def _detach(file: Path) -> None:
    """Detach a file's loop device, after the logical volumes and LUKS mappings on it."""
    identity = loop_devices.identity(file)
    if loop := loop_devices.find(identity):
        device_mapper.remove_holders(loop.path)
        loop_devices.detach(identity)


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
