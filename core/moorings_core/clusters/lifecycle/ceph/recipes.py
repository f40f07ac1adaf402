"""What an administrator of any Ceph does for moorings, as in docs/guides/ceph.md. Every command can be repeated. Pure.

Source: Ceph's "Manual Deployment" for the daemons' caps, and src/auth/Crypto.cc for the format of keys.
"""

import base64
import json
import os
import struct
from collections.abc import Collection, Mapping

Command = tuple[str, ...]
RBD_USER = "moorings"
CEPHFS_USER = "moorings-fs"
ACTIVE_MDS = "up:active"
"""A mount fails at once while the file system has no rank. Source: `is_cluster_available` in Ceph's src/mds/MDSMap.cc"""
MDS_SETTINGS = "defer_client_eviction_on_laggy_osds = false"
"""Ceph 16.2.15 otherwise evicts no dead client once an OSD has been laggy, so its files stay blocked. Source: Ceph's issue 64685"""
CAPS = {
    "mon": {"mon": "allow *"},
    "admin": {"mon": "allow *", "osd": "allow *", "mds": "allow *", "mgr": "allow *"},
    "osd": {"mon": "allow profile osd", "osd": "allow *", "mgr": "allow profile osd"},
    "mds": {"mon": "allow profile mds", "osd": "allow rwx", "mds": "allow *", "mgr": "allow profile mds"},
    "mgr": {"mon": "allow profile mgr", "osd": "allow *", "mds": "allow *"},
}
MAKE_DIRECTORY = """
directory=$1
shift
"$@" "$0" || exit
mkdir -p "$0$directory"
made=$?
umount "$0"
exit $made
"""


def new_key() -> str:
    """Return a random key of cephx."""
    return base64.b64encode(struct.pack("<HIIH", 1, 0, 0, 16) + os.urandom(16)).decode()


def keyring_entry(name: str, caps: Mapping[str, str]) -> str:
    """Return the section of a keyring for a new user or daemon."""
    lines = "".join(f'caps {service} = "{cap}"\n' for service, cap in caps.items())
    return f"[{name}]\nkey = {new_key()}\n{lines}"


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


def pool_commands(pool: str, *options: str) -> list[Command]:
    """Return the commands that make a pool for RBD. options: of `ceph osd pool create`."""
    return [("ceph", "osd", "pool", "create", pool, *options), ("rbd", "pool", "init", pool)]


def filesystem_commands(name: str, *options: str) -> list[Command]:
    """Return the commands for a CephFS that does not exist yet. options: of `ceph osd pool create`."""
    pools = (f"{name}.meta", f"{name}.data")
    return [*(("ceph", "osd", "pool", "create", pool, *options) for pool in pools), ("ceph", "fs", "new", name, *pools)]


def mds_query(filesystem: str) -> Command:
    """Return the command whose output `mds_states` reads."""
    return ("ceph", "fs", "get", filesystem, "--format", "json")


def mds_states(output: str) -> list[str]:
    """Return the states of a file system's metadata servers."""
    daemons = json.loads(output)["mdsmap"]["info"]
    return [daemon["state"] for daemon in daemons.values()]


def directory_maker(mount_point: str, directory: str) -> Command:
    """Return the words before a command of ceph-fuse that make a directory in its file system."""
    return ("unshare", "--mount", "sh", "-c", MAKE_DIRECTORY, mount_point, directory)


def key_command(entity: str) -> Command:
    """Return the command that prints the key of a user or daemon, and creates it if necessary."""
    return ("ceph", "auth", "get-or-create-key", entity)


def caps_command(entity: str, caps: Mapping[str, str]) -> Command:
    """Return the command that replaces the caps of a user or daemon."""
    return ("ceph", "auth", "caps", entity, *(word for pair in caps.items() for word in pair))


def secret_data(user: str, key: str) -> dict[str, str]:
    """Return the content of a class's Secret."""
    return {"userID": user, "userKey": key.strip()}
