"""Ends the loop devices of files that a node's own processes serve by FUSE, as the backend `ceph` has them."""

import asyncio
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

from moorings_core.base.descriptors import closing_descriptor
from moorings_core.kernel import loop_devices, mounts


@asynccontextmanager
async def released_after(pid: int, node_root: Path) -> AsyncIterator[None]:
    """Keep the mounts of a node's PID 1 while the body kills the node, and release them afterwards.

    The last process to leave a mount namespace unmounts it. If that is the one that serves a file, it waits for itself for good.
    """
    try:
        served = [Path(mount.path) for mount in mounts.mount_table(str(pid)) if mount.path.endswith(loop_devices.SERVED)]
        names = [file.name for file in served if file.is_relative_to(node_root.resolve())]  # others are the machine's
        namespace = os.open(f"/proc/{pid}/ns/mnt", os.O_RDONLY) if names else None
    except OSError:  # the node is off
        namespace = None
    try:
        yield
    finally:
        if namespace is not None:
            await asyncio.to_thread(_release, namespace, names)


def _release(namespace: int, names: list[str]) -> None:
    with closing_descriptor(namespace):
        for name in names:
            loop_devices.detach_named(name)
