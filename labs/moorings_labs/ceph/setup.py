"""Sets up Ceph for moorings with the commands and caps of docs/guides/ceph.md. Every step can be repeated."""

from collections.abc import Collection, Mapping
from dataclasses import replace

from moorings_core.base import patience
from moorings_core.base.polling import Attempts
from moorings_core.clusters.lifecycle.ceph import recipes
from moorings_core.clusters.lifecycle.ceph.recipes import CEPHFS_USER as CEPHFS_USER
from moorings_core.clusters.lifecycle.ceph.recipes import RBD_USER as RBD_USER
from moorings_core.clusters.lifecycle.ceph.recipes import cephfs_caps as cephfs_caps
from moorings_core.clusters.lifecycle.ceph.recipes import rbd_caps as rbd_caps

from .daemons import Daemons, LabCephError

PLACEMENT_GROUPS = "4"
MDS_SECONDS = 60.0
POLL_SECONDS = 0.2


def provide_pools(ceph: Daemons, pools: Collection[str]) -> dict[str, str]:
    """Make pools for RBD, and return the data of the Secret for them. Raises LabCephError."""
    for pool in pools:
        for command in recipes.pool_commands(pool, PLACEMENT_GROUPS):
            ceph.administer(*command)
    return _user(ceph, RBD_USER, rbd_caps(pools))


def provide_filesystem(ceph: Daemons, name: str, directory: str) -> dict[str, str]:
    """Make a CephFS with the directory for volumes, and return the data of the Secret for it. Raises LabCephError."""
    if f"name: {name}," not in ceph.administer("ceph", "fs", "ls"):
        for command in recipes.filesystem_commands(name, PLACEMENT_GROUPS):
            ceph.administer(*command)
    _wait_for_mds(ceph, name)
    place = ceph.directory / "mount"
    place.mkdir(exist_ok=True)
    script = recipes.directory_maker(str(place), directory)
    replace(ceph, prefix=(*ceph.prefix, *script)).administer("ceph-fuse", "--client_fs", name)
    return _user(ceph, CEPHFS_USER, cephfs_caps(name, directory))


def _wait_for_mds(ceph: Daemons, filesystem: str) -> None:
    for _ in Attempts(patience.Deadline(MDS_SECONDS), POLL_SECONDS):
        if recipes.ACTIVE_MDS in (states := _mds_states(ceph, filesystem)):
            return
    found = ", ".join(states) or "none has joined it"
    raise LabCephError(f"the lab's Ceph: the file system {filesystem} has no active MDS ({found}); see the log of ceph-mds")


def _mds_states(ceph: Daemons, filesystem: str) -> list[str]:
    return recipes.mds_states(ceph.administer(*recipes.mds_query(filesystem)))


def _user(ceph: Daemons, name: str, caps: Mapping[str, str]) -> dict[str, str]:
    key = ceph.administer(*recipes.key_command(f"client.{name}"))
    ceph.administer(*recipes.caps_command(f"client.{name}", caps))
    return recipes.secret_data(name, key)
