"""The pools, file system, users and Secrets that the file's storage classes need of the cluster's own Ceph."""

import base64
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import partial

from moorings_core.client.resources import NAMESPACES, SECRETS
from moorings_core.config import own_ceph
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import AlreadyExists, NotFound
from moorings_core.ports.objects import Key, Object, labels_of

from . import recipes
from .admin import Admin, Delay
from .cluster_state import ClusterState

OWN_SECRET = "moorings.dev/own-ceph"
"""Label of the Secrets that are written here. Any other belongs to another Ceph"""
MOUNT_POINT = "/run/moorings-cephfs"
Keys = Mapping[str, Mapping[str, str]]
"""The data of the Secrets, by backend"""


@dataclass(frozen=True, slots=True)
class Demand:
    """filesystem: "" if no class needs one. secrets: the backend of each."""

    pools: frozenset[str]
    filesystem: str
    directory: str
    secrets: Mapping[Key, str]

    @classmethod
    def of(cls, config: ClusterConfig) -> "Demand":
        """Return what a file needs. A Secret whose name is a template is left to the user."""
        entries = own_ceph.entries(config)
        pools = frozenset(own_ceph.parameter(entry, "pool") for entry in entries if entry.backend == own_ceph.RBD)
        shared = next((entry for entry in entries if entry.backend == own_ceph.CEPHFS), None)
        names = {own_ceph.parameter(entry, "secret"): entry.backend for entry in entries}
        secrets = {Key(*name.split("/")): backend for name, backend in names.items() if "${" not in name}
        if shared is None:
            return cls(pools, "", "", secrets)
        return cls(pools, own_ceph.parameter(shared, "filesystem"), own_ceph.parameter(shared, "directory"), secrets)

    def missing(self, state: ClusterState) -> Iterator[str]:
        """Yield what Ceph lacks."""
        yield from (f"the pool {pool}" for pool in sorted(self.pools - state.rbd_pools))
        if self.filesystem and self.filesystem not in state.filesystems:
            yield f"the file system {self.filesystem}"

    async def read_secrets(self, client: Client) -> dict[Key, Object]:
        """Return those that exist. Raises ApiError."""
        found = {}
        for key in self.secrets:
            with suppress(NotFound):
                found[key] = await client.get(SECRETS, key.name, key.namespace)
        return found

    async def provide(self, admin: Admin, state: ClusterState, seconds: float) -> Keys:
        """Make it in Ceph. Raises MooringsError."""
        [listing] = await admin.query("auth ls")
        present = {user["entity"]: user.get("caps") for user in listing["auth_dump"]}
        keys = {}
        if self.pools:
            for pool in sorted(self.pools - state.rbd_pools):
                await admin.run(*recipes.pool_commands(pool))
            # A pool that has left the file may still have volumes.
            keys[own_ceph.RBD] = await _user(admin, recipes.RBD_USER, recipes.rbd_caps(self.pools | state.rbd_pools))
        if self.filesystem:
            caps = recipes.cephfs_caps(self.filesystem, self.directory)
            # The caps are set last. With them nothing is mounted, so a disk can be added to a Ceph that is full.
            if self.filesystem not in state.filesystems or present.get(f"client.{recipes.CEPHFS_USER}") != caps:
                await self._provide_filesystem(admin, state, seconds)
            keys[own_ceph.CEPHFS] = await _user(admin, recipes.CEPHFS_USER, caps)
        return keys

    async def write_secrets(self, client: Client, keys: Keys) -> None:
        """Replace their keys, because a restored Secret may be that of a Ceph that was lost. Raises ApiError."""
        for key, backend in self.secrets.items():
            with suppress(AlreadyExists):
                await client.create(NAMESPACES, {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": key.namespace}})
            metadata = {"name": key.name, "namespace": key.namespace, "labels": {OWN_SECRET: "true"}}
            data = {name: base64.b64encode(value.encode()).decode() for name, value in keys[backend].items()}
            try:
                await client.create(SECRETS, {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "data": data})
            except AlreadyExists:
                await client.patch(SECRETS, key.name, key.namespace, {"metadata": metadata, "data": data})

    async def _provide_filesystem(self, admin: Admin, state: ClusterState, seconds: float) -> None:
        if self.filesystem not in state.filesystems:
            await admin.run(*recipes.filesystem_commands(self.filesystem))
        await admin.wait(partial(_missing_mds, admin, self.filesystem), seconds, "the file system is not ready")
        mount = (*recipes.directory_maker(MOUNT_POINT, self.directory), "ceph-fuse", "--client_fs", self.filesystem, "--log-file=")
        await admin.run(("mkdir", "-p", MOUNT_POINT), mount, ("rmdir", MOUNT_POINT))


def is_foreign(secret: Object) -> bool:
    """Whether somebody else has written a Secret."""
    return OWN_SECRET not in labels_of(secret)


def secret_of(volume: Object) -> Key | None:
    """Return the Secret with which nodes connect a PersistentVolume."""
    source = volume["spec"].get("csi") or {}
    reference = source.get("nodeStageSecretRef")
    return Key(reference["namespace"], reference["name"]) if reference else None


async def _missing_mds(admin: Admin, filesystem: str) -> Delay | None:
    states = recipes.mds_states(await admin.run(recipes.mds_query(filesystem)))
    return None if recipes.ACTIVE_MDS in states else Delay(f"{filesystem} has no active metadata server")


async def _user(admin: Admin, name: str, caps: Mapping[str, str]) -> dict[str, str]:
    key = await admin.run(recipes.key_command(f"client.{name}"), recipes.caps_command(f"client.{name}", caps))
    return recipes.secret_data(name, key)
