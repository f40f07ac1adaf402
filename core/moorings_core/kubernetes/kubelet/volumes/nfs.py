"""NFS volumes: exports that the node mounts for each pod.

Source: upstream's pkg/volume/nfs; its fsGroup is left to the server there, too. A PersistentVolume that says readOnly is mounted so, as
its field's description has it.
"""

import asyncio
from collections.abc import Sequence
from pathlib import Path

from moorings_core.base.addresses import url_host
from moorings_core.kernel import remote_mounts
from moorings_core.kernel.remote_mounts import RemoteMountError
from moorings_core.ports.objects import Object

from .errors import VolumeError

# What a server has to answer. Source of the second: unMountTimeout in upstream's pkg/volume/nfs
MOUNT_SECONDS = 30.0
UNMOUNT_SECONDS = 60.0


async def mount(source: Object, target: Path, options: Sequence[str], *, read_only: bool) -> str:
    """Mount an export, unless it is mounted; return where. source: the `nfs` of a volume. Raises VolumeError, OSError."""
    export = f"{url_host(source['server'])}:{source['path']}"
    chosen = sorted({*filter(None, options), *(["ro"] if read_only or source.get("readOnly") else [])})
    try:
        if await asyncio.to_thread(remote_mounts.is_mounted, target):
            await remote_mounts.require_answer(str(target))
        else:
            target.mkdir(parents=True, exist_ok=True)
            await remote_mounts.mount(export, target, "nfs", chosen, MOUNT_SECONDS)
    except RemoteMountError as error:
        raise VolumeError(f"NFS export {export}: {error}") from error
    return str(target)


async def release(directory: Path) -> None:
    """Unmount the exports below a pod's directory, those of drivers apart, which see to their own. Raises VolumeError."""
    for path in await asyncio.to_thread(remote_mounts.below, directory):
        if "kubernetes.io~csi" not in path:
            try:
                await remote_mounts.unmount(path, UNMOUNT_SECONDS)
            except RemoteMountError as error:
                raise VolumeError(f"{path} is not unmounted: {error}") from error
