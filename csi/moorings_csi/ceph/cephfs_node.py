"""The node's side of `cephfs`: how `shared_node` mounts a volume."""

from functools import partial
from pathlib import Path

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.base.threads import in_thread

from .cephfs_mounts import Filesystem
from .controller import volume_id
from .credentials import Credentials
from .directories import DATA


async def mount(filesystem: Filesystem, credentials: Credentials, request: csi.NodeStageVolumeRequest) -> None:
    """Mount a volume's data at the staging path. Raises StorageError."""
    volume = volume_id(request.volume_id)
    filesystem.require_own(volume)
    ceph = credentials.of(request.secrets, volume.place)
    options = list(request.volume_capability.mount.mount_flags)
    await in_thread(partial(filesystem.mount, ceph, f"{volume.name}/{DATA}", Path(request.staging_target_path), options))
