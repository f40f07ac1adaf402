"""Volumes of a mover pod."""

import asyncio
from pathlib import Path

from moorings_core.client.resources import PERSISTENT_VOLUMES
from moorings_core.kernel import mounts
from moorings_core.ports.objects import Object, uid_of

from .node import MoverNode


async def mount(node: MoverNode, pod: Object, name: str) -> str:
    """Return where a PersistentVolume is for a mover. Raises MooringsError, OSError, TimeoutError.

    A ReadWriteOncePod volume that a pod has is published for no second one: the mover gets a bind mount of that pod's.
    """
    volume, uid = await node.client.get(PERSISTENT_VOLUMES, name), uid_of(pod)
    if "ReadWriteOncePod" in volume["spec"]["accessModes"]:
        borrowed = node.volumes.pod_directory(uid) / f"borrowed-{name}"
        for published in await asyncio.to_thread(node.csi.mounted):
            if published.pv == name and published.pod_uid != uid:
                await asyncio.to_thread(_bind, Path(published.target), borrowed)
                return str(borrowed)
        await asyncio.to_thread(mounts.unmount_all, borrowed)
    return await node.volumes.mount(volume, pod)


def _bind(source: Path, target: Path) -> None:
    mounts.unmount_all(target)
    target.parent.mkdir(mode=0o750, exist_ok=True)
    if source.is_dir():
        target.mkdir(mode=0o750, exist_ok=True)
    else:
        target.touch(mode=0o640)
    mounts.bind(source, target)
