"""A restic repository with backups of whole clusters, as the user's machine reads and writes it.

Such a backup is a snapshot of one file, the backup of the store. Its tags name the sets of volume backups that belong to it. It is
written last, so a backup that was interrupted is not listed. Source: restic's doc/075_scripting.rst.
"""

import json
import time
from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import quote, unquote

from moorings_core.base import release
from moorings_core.kernel.anonymous_files import anonymous_file
from moorings_core.ports.objects import Object
from moorings_core.ports.timestamps import stamp
from moorings_core.volumes.copier.backups import catalog
from moorings_core.volumes.copier.backups.inventory import Inventory
from moorings_core.volumes.copier.backups.job import JobFailed, Repository
from moorings_core.volumes.copier.backups.restic import Call, Restic, Unconfined
from moorings_core.volumes.copier.backups.session import LOCKED, NOT_FOUND, OPEN_OUTAGE_SECONDS, OPEN_SECONDS, OWN_NAMES
from moorings_core.volumes.volume_backups import OK, BackupEntry, is_directory

FORMAT = "moorings-cluster"
STORE_FILE = "store.backup"
LOCK_SECONDS = 2400.0
"""Longer than the 30 minutes after which the lock of a dead machine is stale"""
RETRY_SECONDS = 5.0
GAP = "gap="


@dataclass(frozen=True, slots=True)
class ClusterBackup:
    """server: the URL of the cluster's API. claims: how many it was taken with. volumes: their backups that are still there."""

    id: str
    time: str
    cluster: str
    uid: str
    server: str
    claims: int
    volumes: Sequence[BackupEntry]
    has_store: bool = True
    gaps: Sequence[str] = ()
    """The claims that could not be read, as NAMESPACE/NAME"""

    @property
    def is_whole(self) -> bool:
        """Whether no part of it is known to be deleted or damaged."""
        return self.has_store and sum(entry["state"] == OK for entry in self.volumes) == self.claims


class ClusterRepository:
    """All methods block, and raise MooringsError. directory: a private one."""

    def __init__(self, repository: Repository, program: str, directory: Path) -> None:
        self.url = repository.url
        self._restic = Restic(Unconfined(program, directory), repository)

    def identity(self) -> str:
        """Return restic's ID of the repository, or "" if there is none."""
        output = bytearray()
        call = Call(["cat", "config", "--no-lock"], on_data=output.extend, outage_seconds=OPEN_OUTAGE_SECONDS, seconds=OPEN_SECONDS)
        return "" if self._restic.run(call, [NOT_FOUND]) else str(json.loads(output)["id"])

    def create(self) -> str:
        """Create the repository, and return its ID."""
        directory = Path(self.url)
        if directory.is_dir() and {path.name for path in directory.iterdir()} - OWN_NAMES:
            raise JobFailed("RepositoryNotFound", f"{directory} has other files and is no repository: name a new directory below it")
        call = Call(["init"], outage_seconds=OPEN_OUTAGE_SECONDS, seconds=OPEN_SECONDS)
        self._restic.run(call)
        if is_directory(self.url):
            _share_with_group(directory)
        return str(json.loads(call.last_line)["id"])

    def backups(self) -> list[ClusterBackup]:
        """Return the backups of all clusters, oldest first."""
        return self.contents()[0]

    def contents(self) -> tuple[list[ClusterBackup], list[BackupEntry]]:
        """Return those, and all backups of volumes."""
        snapshots = self._snapshots()
        inventory = Inventory(snapshots)
        by_set: dict[str, list[BackupEntry]] = {}
        entries = list(inventory.entries())
        for entry in entries:
            by_set.setdefault(entry["set"], []).append(entry)
        backups = []
        for snapshot in sorted(snapshots, key=catalog.time_of):
            tags = {name: unquote(value) for name, _, value in (tag.partition("=") for tag in snapshot.get("tags") or ())}
            if FORMAT not in tags:
                continue
            release.require_format("recovery", tags[FORMAT], f"the backup {snapshot['id'][:8]} in {self.url}")
            backup = ClusterBackup(
                id=snapshot["id"],
                time=stamp(catalog.time_of(snapshot)),
                cluster=tags.get("cluster", ""),
                uid=tags.get("uid", ""),
                server=tags.get("server", ""),
                claims=catalog.number(tags, "claims"),
                volumes=[entry for member in sorted(catalog.members_of(snapshot)) for entry in by_set.get(member, ())],
                has_store=snapshot["id"] not in inventory.damaged,
                gaps=[gap.removeprefix(GAP) for gap in snapshot.get("tags") or () if gap.startswith(GAP)],
            )
            backups.append(backup)
        return backups, entries

    def write(self, store: bytes, cluster: str, uid: str, server: str, volumes: Sequence[BackupEntry], gaps: Sequence[str] = ()) -> str:
        """Store a backup, and return its ID."""
        values = {FORMAT: release.FORMATS["recovery"], "cluster": cluster, "uid": uid, "server": server, "claims": len(volumes)}
        tags = [f"--tag={name}={quote(str(value))}" for name, value in values.items()]
        tags += sorted({f"--tag={catalog.MEMBER}{entry['set']}" for entry in volumes})
        tags += [f"--tag={GAP}{gap}" for gap in gaps]
        with anonymous_file(STORE_FILE, store) as path, Path(path).open("rb") as file:
            call = Call(["backup", "--stdin", f"--stdin-filename={STORE_FILE}", *tags], stdin=file.fileno())
            self._run_locked(call, LOCK_SECONDS)
        return str(json.loads(call.last_line)["snapshot_id"])

    def read(self, backup_id: str) -> bytes:
        """Return the backup of the store."""
        output = bytearray()
        self._restic.run(Call(["dump", "--no-lock", backup_id, f"/{STORE_FILE}"], on_data=output.extend))
        return bytes(output)

    def delete(self, backups: Collection[ClusterBackup], others: Collection[BackupEntry] = (), seconds: float = LOCK_SECONDS) -> None:
        """Delete backups with their volumes, and other backups of volumes. After an interruption they are listed as damaged.

        seconds: how long it waits to begin while others use the repository. Raises JobFailed with the reason RepositoryLocked then.
        """
        volumes = [entry["id"] for backup in backups for entry in backup.volumes] + [entry["id"] for entry in others]
        if volumes:
            self._run_locked(Call(["forget", *volumes, *Inventory(self._snapshots()).leftovers(volumes, ())]), seconds)
        stores = [backup.id for backup in backups]
        if stores:
            self._run_locked(Call(["forget", *stores]), LOCK_SECONDS if volumes else seconds)
        inventory = Inventory(self._snapshots())
        if refused := inventory.ids.intersection([*volumes, *stores]):  # restic 0.18 exits with 0 all the same
            raise JobFailed("AccessDenied", f"{self.url} has refused to delete the earlier backup {min(refused)[:8]}")
        if not inventory.damaged:  # restic refuses to prune while any snapshot lacks data
            self._run_locked(Call(["prune"]), seconds)

    def _run_locked(self, call: Call, seconds: float) -> None:
        """restic waits even for a stale lock, until `unlock` has removed it."""
        deadline = time.monotonic() + seconds - RETRY_SECONDS
        call.arguments = [f"--retry-lock={RETRY_SECONDS:g}s", *call.arguments]
        while True:
            self._restic.run(Call(["unlock"]))  # removes only the locks of processes that have died
            if self._restic.run(call, [LOCKED] if time.monotonic() < deadline else []) != LOCKED:
                return

    def _snapshots(self) -> list[Object]:
        call = Call(["snapshots", "--no-lock"], outage_seconds=OPEN_OUTAGE_SECONDS)
        self._restic.run(call)
        return list(json.loads(call.last_line))


def _share_with_group(directory: Path) -> None:
    """Nodes write as root, and this user has to read their files. Source: restic's manual, "Group accessible repositories"."""
    with suppress(PermissionError):  # the file system has fixed modes
        (directory / "config").chmod(0o440)
        for path in filter(Path.is_dir, directory.rglob("*")):
            path.chmod(0o2770)


def expired(backups: Sequence[ClusterBackup], newest: ClusterBackup, keep: int) -> list[ClusterBackup]:
    """Return the earlier backups of a cluster that precede its last `keep` whole ones. Pure.

    The last whole backup of each claim stays: a claim that was deleted, or replaced by an empty one, may be missed only much later.
    So does its last one that is not live.
    """
    earlier = [backup for backup in backups if backup.uid == newest.uid and backup.id != newest.id and backup.time <= newest.time]
    covered: set[str] = set()
    consistent: set[str] = set()
    whole = 0
    result = []
    for backup in (newest, *reversed(earlier)):
        claims = {entry["claimUID"] for entry in backup.volumes}
        not_live = {entry["claimUID"] for entry in backup.volumes if entry["source"] != "live"}
        if whole >= keep and claims <= covered and not_live <= consistent:
            result.append(backup)
        elif backup.is_whole:
            whole += 1
            covered |= claims
            consistent |= not_live
    return result
