"""Whether this machine can mount NFS."""

import shutil

from moorings_core.kernel import filesystems, remote_mounts
from moorings_csi.errors import StorageError

from .parameters import CLIENT


def check() -> None:
    """Raise StorageError naming what is missing."""
    if not filesystems.is_known("nfs"):
        raise StorageError("this kernel has no NFS client (CONFIG_NFS_FS)")
    if not shutil.which("mount.nfs", path=remote_mounts.HELPERS):
        raise StorageError(f"mount.nfs is not installed (apt-get install {' '.join(CLIENT.packages)})")
