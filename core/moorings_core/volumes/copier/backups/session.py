"""An open repository: its sandbox, its identity, its list of backups and its locks. Source: restic's doc/design.rst, "Locks"."""

import fcntl
import hashlib
import json
import os
import time
from collections.abc import Callable, Iterable, Sequence
from pathlib import Path

from moorings_core.base import file_lock
from moorings_core.base.polling import poll
from moorings_core.config import named_paths
from moorings_core.kernel.anonymous_files import anonymous_file
from moorings_core.ports.objects import Object
from moorings_core.volumes.copier.tree import root_of
from moorings_core.volumes.volume_backups import is_directory

from . import catalog, restic, sandbox
from .inventory import Inventory
from .job import JobFailed, Repository, Workplace
from .restic import Call

Report = Callable[[Object], None]
"""Takes fields of status.mover"""
OPEN_SECONDS = 120.0
OPEN_OUTAGE_SECONDS = 8.0
NOT_FOUND = 10
LOCKED = 11
LOCK_RETRY_SECONDS = 10
BACKUP_LOCK_SECONDS = 2400.0
"""Longer than the 30 minutes after which the lock of a dead node is stale"""
PRUNE_LOCK_SECONDS = 120.0
NOTE_TIME = "2000-01-01 00:00:00"
"""With one time all notes have the same data, so each new note restores that data if it was lost"""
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
        self._cache = Path(place.scratch, "cache")
        self._has_unlocked = False

    def open(self, *, is_writable: bool, may_create: bool = False, trusts_id: bool = False) -> None:
        """Open the repository. It is created only if it was never seen: a missing one may be a file system that is not mounted.

        trusts_id saves a start of restic for a job that reads one backup, whose ID is the checksum of its content.
        """
        repository = self._repository
        may_create = may_create and not repository.id
        if is_directory(repository.url):
            self._prepare_directory(Path(repository.url), may_create=may_create)
        self._box = sandbox.Sandbox(Path(self.place.scratch), self._program, self._hostname, repository.authority)
        self.restic = restic.Restic(self._box, repository)
        if is_directory(repository.url):
            self._box.add(repository.url, sandbox.REPOSITORY, is_writable=is_writable)
        if trusts_id and repository.id:
            return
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

    def inventory(self, outage_seconds: float = restic.OUTAGE_SECONDS) -> Inventory:
        """Return all that the repository has."""
        call = Call(["snapshots", "--no-lock"], outage_seconds=outage_seconds)
        self.restic.run(call)
        return Inventory(json.loads(call.last_line))

    def files(self, kind: str) -> set[str]:
        """Return the names of the repository's files of a kind: index, packs or snapshots."""
        output = bytearray()
        self.restic.run(Call(["list", kind, "--no-lock"], on_data=output.extend))
        return set(output.decode().split())

    def loaded_index_files(self) -> set[str]:
        """Return the index files that restic has last used. Source: its doc/cache.rst."""
        return {path.name for path in self._cache.glob("*/index/*/" + "[0-9a-f]" * 64)}

    def share(self, name: str, content: bytes) -> str:
        """Write a file, and return its path for restic."""
        (self._cache / name).unlink(missing_ok=True)
        (self._cache / name).write_bytes(content)
        return f"{sandbox.CACHE}/{name}"

    def write_note(self, kind: str, tags: dict[str, str], members: Iterable[str]) -> None:
        """Store a note about some snapshots. Unlike `restic tag`, this needs no exclusive lock and changes no ID."""
        arguments = ["backup", "--host=moorings", f"--time={NOTE_TIME}", "--force", "--stdin", "--stdin-filename=note"]
        arguments += [f"--tag={catalog.selector(tags, kind)}", *(f"--tag={catalog.MEMBER}{member}" for member in members)]
        with anonymous_file("note", b"The tags of this snapshot describe backups of moorings.\n") as path, open(path, "rb") as text:
            self.run_locked(Call(arguments, stdin=text.fileno()), BACKUP_LOCK_SECONDS)

    def show(self, message: Object) -> None:
        """Report the progress in a message of restic."""
        if message.get("message_type") == "status":
            done = message.get("bytes_done") or message.get("bytes_restored") or 0
            self.report({"totalBytes": min(message.get("total_bytes", 0), 1 << 62), "doneBytes": min(done, 1 << 62), "error": ""})

    def run_locked(self, call: Call, seconds: float, tolerated: Sequence[int] = ()) -> int:
        """Run a command that takes a lock in the repository, and wait some time for the locks of others."""
        call.arguments = [f"--retry-lock={min(LOCK_RETRY_SECONDS, seconds):g}s", *call.arguments]
        deadline = time.monotonic() + seconds - LOCK_RETRY_SECONDS  # restic itself waits for the rest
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
        is_needed = seconds > 0 or not self._has_unlocked
        if is_needed and poll(lambda: file_lock.try_exclusive(users), seconds, 0.2):
            self.restic.run(Call(["unlock"], hides_processes=True))
        self._has_unlocked = True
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
