"""Sets up Ceph for moorings with the commands and caps of docs/guides/ceph.md. Every step can be repeated."""

import json
from collections.abc import Collection, Mapping
from dataclasses import replace

from moorings_core.base import patience
from moorings_core.base.polling import Attempts

from .daemons import Daemons, LabCephError

PLACEMENT_GROUPS = "4"
RBD_USER = "moorings"
CEPHFS_USER = "moorings-fs"
MDS_SECONDS = 60.0
POLL_SECONDS = 0.2
MAKE_DIRECTORY = """
directory=$1
shift
"$@" "$0" || exit
mkdir -p "$0$directory"
made=$?
umount "$0"
exit $made
"""


def rbd_caps(pools: Collection[str]) -> dict[str, str]:
    """Return the caps of the backend `ceph`."""
    return {
        "mon": 'profile rbd, allow command "osd blocklist" with blocklistop=rm',
        "osd": ", ".join(f"profile rbd pool={pool}" for pool in sorted(pools)),
    }


def cephfs_caps(filesystem: str, directory: str) -> dict[str, str]:
    """Return the caps of the backend `cephfs`."""
    return {
        "mon": f"allow r fsname={filesystem}",
        "mds": f"allow rwps fsname={filesystem} path={directory}",
        "osd": f"allow rw tag cephfs data={filesystem}",
    }


def provide_pools(ceph: Daemons, pools: Collection[str]) -> dict[str, str]:
    """Make pools for RBD, and return the data of the Secret for them. Raises LabCephError."""
    for pool in pools:
        ceph.administer("ceph", "osd", "pool", "create", pool, PLACEMENT_GROUPS)
        ceph.administer("rbd", "pool", "init", pool)
    return _user(ceph, RBD_USER, rbd_caps(pools))


def provide_filesystem(ceph: Daemons, name: str, directory: str) -> dict[str, str]:
    """Make a CephFS with the directory for volumes, and return the data of the Secret for it. Raises LabCephError."""
    pools = (f"{name}.meta", f"{name}.data")
    if f"name: {name}," not in ceph.administer("ceph", "fs", "ls"):
        for pool in pools:
            ceph.administer("ceph", "osd", "pool", "create", pool, PLACEMENT_GROUPS)
        ceph.administer("ceph", "fs", "new", name, *pools)
    _wait_for_mds(ceph, name)
    place = ceph.directory / "mount"
    place.mkdir(exist_ok=True)
    script = ("unshare", "--mount", "sh", "-c", MAKE_DIRECTORY, str(place), directory)
    replace(ceph, prefix=(*ceph.prefix, *script)).administer("ceph-fuse", "--client_fs", name)
    return _user(ceph, CEPHFS_USER, cephfs_caps(name, directory))


def _wait_for_mds(ceph: Daemons, filesystem: str) -> None:
    """A mount fails at once while the file system has no rank. Source: `is_cluster_available` in Ceph's src/mds/MDSMap.cc."""
    for _ in Attempts(patience.Deadline(MDS_SECONDS), POLL_SECONDS):
        if "up:active" in (states := _mds_states(ceph, filesystem)):
            return
    found = ", ".join(states) or "none has joined it"
    raise LabCephError(f"the lab's Ceph: the file system {filesystem} has no active MDS ({found}); see the log of ceph-mds")


def _mds_states(ceph: Daemons, filesystem: str) -> list[str]:
    mds_map = json.loads(ceph.administer("ceph", "fs", "get", filesystem, "--format", "json"))["mdsmap"]
    return [daemon["state"] for daemon in mds_map["info"].values()]


def _user(ceph: Daemons, name: str, caps: Mapping[str, str]) -> dict[str, str]:
    key = ceph.administer("ceph", "auth", "get-or-create-key", f"client.{name}").strip()
    ceph.administer("ceph", "auth", "caps", f"client.{name}", *(word for pair in caps.items() for word in pair))
    return {"userID": name, "userKey": key}
