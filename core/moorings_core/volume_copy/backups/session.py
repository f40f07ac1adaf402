"""An open repository: its sandbox, its identity, its list of backups and its locks. Source: restic's doc/design.rst, "Locks"."""

from __future__ import annotations

import fcntl
import hashlib
import json
import os
import time
from collections.abc import Callable, Sequence
from pathlib import Path

from moorings_core import file_lock
from moorings_core.component_helpers.volume_backups import is_directory
from moorings_core.config import named_paths
from moorings_core.polling import poll
from moorings_core.ports.objects import Object
from moorings_core.volume_copy.tree import root_of

from . import catalog, restic, sandbox
from .job import JobFailed, Repository, Workplace
from .restic import Call

Report = Callable[[Object], None]
"""Takes fields of status.mover"""
OPEN_SECONDS, OPEN_OUTAGE_SECONDS = 120.0, 8.0
NOT_FOUND, LOCKED = 10, 11
LOCK_RETRY_SECONDS = 10
OWN_NAMES = {"data", "index", "keys", "locks", "snapshots", "lost+found"}
"""What a directory may have in which a repository is created: an interrupted `restic init` leaves some of these"""


class Session:
    """One job's use of a repository. Methods raise JobFailed, CopyInterrupted, OSError."""

    def __init__(self, repository: Repository, place: Workplace, report: Report) -> None:
        self._repository = repository
        self.place = place
        self.report = report
        self._hostname = f"moorings-{hashlib.sha256(f'{repository.uid} {place.node}'.encode()).hexdigest()[:20]}"
        self._program = restic.find()

    def open(self, *, is_writable: bool, may_create: bool = False) -> None:
        """Open the repository. It is created only if it was never seen: a missing one may be a file system that is not mounted."""
        repository = self._repository
        may_create = may_create and not repository.id
        if is_directory(repository.url):
            self._prepare_directory(Path(repository.url), may_create=may_create)
        self._box = sandbox.Sandbox(Path(self.place.scratch), self._program, self._hostname, repository.authority)
        self.restic = restic.Restic(self._box, repository)
        if is_directory(repository.url):
            self._box.add(repository.url, sandbox.REPOSITORY, is_writable=is_writable)
        identity = self._read_id(may_be_missing=may_create)
        if not identity:
            self.restic.run(Call(["init"], outage_seconds=OPEN_OUTAGE_SECONDS, seconds=OPEN_SECONDS))
            identity = self._read_id(may_be_missing=False)
        if repository.id and identity != repository.id:
            advice = "if that is intended, delete the BackupRepository and connect again"
            raise JobFailed("RepositoryReplaced", f"{repository.url} on {self.place.node} is not the repository it was before; {advice}")
        self.report({"repositoryID": identity})

    def add_volume(self, *, is_writable: bool) -> str:
        """Show the file system volume to restic, and return its path for this process."""
        path = self._box.add(self.place.volume, sandbox.DATA, is_writable=is_writable)
        if root_of(path) != self.place.root:
            raise OSError(f"the volume is no longer mounted at {self.place.volume}")
        return path

    def snapshots(self, tags: dict[str, str]) -> list[Object]:
        """Return the backups with some tags, oldest first."""
        call = Call(["snapshots", "--no-lock", "--tag", catalog.selector(tags)])
        self.restic.run(call)
        return sorted(json.loads(call.last_line), key=catalog.time_of)

    def index_files(self) -> set[bytes]:
        """Return the names of the repository's index files. Only a prune removes any."""
        output = bytearray()
        self.restic.run(Call(["list", "index", "--no-lock"], on_data=output.extend))
        return set(bytes(output).split())

    def run_locked(self, call: Call, seconds: float, tolerated: Sequence[int] = ()) -> int:
        """Run a command that takes a lock in the repository, and wait some time for the locks of others."""
        call.arguments = [f"--retry-lock={LOCK_RETRY_SECONDS}s", *call.arguments]
        deadline = time.monotonic() + seconds
        Path(self.place.locks).mkdir(mode=0o700, exist_ok=True)
        with open(Path(self.place.locks, self._hostname), "ab") as users:
            patience = 0
            while True:
                self._remove_stale_locks(users.fileno(), patience)
                code = self.restic.run(call, [*tolerated, LOCKED] if time.monotonic() < deadline else tolerated)
                if code != LOCKED:
                    return code
                patience = 2 * LOCK_RETRY_SECONDS  # until the other jobs of this node that wait for the same lock have paused, too
                self.report({"error": "the repository is locked by another task, or by one that died less than 30 minutes ago"})

    def _remove_stale_locks(self, users: int, seconds: float) -> None:
        """Remove locks that are 30 minutes old, and all of this node, provided that none of its jobs is using the repository.

        `restic unlock` sends SIGHUP to the PID in a lock with its own host name. In a PID namespace that reaches no process of the node.
        """
        fcntl.flock(users, fcntl.LOCK_UN)
        if poll(lambda: file_lock.try_exclusive(users), seconds, 0.2):
            self.restic.run(Call(["unlock"], hides_processes=True))
        fcntl.flock(users, fcntl.LOCK_SH)

    def _read_id(self, *, may_be_missing: bool) -> str:
        output = bytearray()
        call = Call(["cat", "config", "--no-lock"], on_data=output.extend, outage_seconds=OPEN_OUTAGE_SECONDS, seconds=OPEN_SECONDS)
        is_missing = self.restic.run(call, [NOT_FOUND] if may_be_missing else []) == NOT_FOUND
        return "" if is_missing else str(json.loads(output)["id"])[:64]

    def _prepare_directory(self, directory: Path, *, may_create: bool) -> None:
        named_paths.share(directory, create=may_create)
        if may_create:
            directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        if not directory.is_dir():
            advice = "mount it there; a directory has to be the same on every node that has volumes"
            raise JobFailed("RepositoryNotFound", f"the directory {directory} does not exist on {self.place.node}: {advice}")
        if may_create and not (directory / "config").exists() and set(os.listdir(directory)) - OWN_NAMES:
            raise JobFailed("RepositoryNotFound", f"{directory} has other files and is no repository: name a new directory below it")
