"""Finds the backup that a user names: in a repository, in a file, or among the scheduled backups of the store."""

import os
from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path

from moorings_core.base.limits import MAX_STORE_BACKUP_BYTES
from moorings_core.base.terminal.progress import say
from moorings_core.clusters.lifecycle.cloud_machines import CloudMachines
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile, needs_bucket, repository_url, schedule_password_file
from moorings_core.clusters.lifecycle.errors import Refused, listing
from moorings_core.clusters.lifecycle.restic_files import ResticFiles
from moorings_core.clusters.store_backups.backup_retention import backups_of
from moorings_core.clusters.store_backups.scheduled_backup import target_of
from moorings_core.ports.backup import BackupTarget
from moorings_core.ports.cluster import BackupsConfig
from moorings_core.volumes.commands import repositories
from moorings_core.volumes.commands.repositories import Address
from moorings_core.volumes.copier.backups import restic
from moorings_core.volumes.copier.backups.job import JobFailed, Repository
from moorings_core.volumes.volume_backups import OK, RELAY_SECRET, BackupEntry, address_problem, is_directory

from .relayed_access import cluster_repository
from .repository import ClusterBackup, ClusterRepository

SUFFIX = ".backup"


@dataclass(frozen=True, slots=True)
class Source:
    """store: the backup of the store. backup, address: only for one from `moorings cluster backup`."""

    title: str
    store: bytes
    backup: ClusterBackup | None = None
    address: Address | None = None
    newest_store: bytes = b""
    """That of the cluster's newest backup in the repository, if that is another one"""
    substitutes: Sequence[BackupEntry] = ()
    """The last earlier backups of the claims that it lacks"""

    @property
    def entries(self) -> list[BackupEntry]:
        """The usable backups of its claims."""
        own = self.backup.volumes if self.backup else ()
        return [entry for entry in (*own, *self.substitutes) if entry["state"] == OK]


def absolute(address: Address) -> Address:
    """Return an address whose path, if it is one, does not depend on the working directory."""
    return address if "://" in address.location else replace(address, location=os.path.abspath(os.path.expanduser(address.location)))


def open_repository(file: ClusterFile, settings: Repository, directory: Path) -> ClusterRepository:
    """Return a repository with this machine's restic, which may be that of machines.restic. Raises MooringsError."""
    try:
        program = restic.find()
    except JobFailed:
        program = ResticFiles(file.restic_files, directory).for_this_machine()
    if not program:
        raise Refused("this machine needs restic 0.18 or later: put it on the PATH, or name its release as machines.restic in the file")
    return cluster_repository(file.config, settings, program, directory)


def as_scheduled(file: ClusterFile, address: Address) -> Address:
    """Return an address with the password, endpoint and identity of the file's schedule, if it is its repository. Raises MooringsError."""
    schedule = file.config.server.cluster_backups
    if not address.url or (needs_bucket(file.config) and "://" not in address.url):
        return address
    if address.url not in _scheduled_repositories(file) or address.endpoint not in ("", schedule.endpoint):
        return address
    return replace(
        address,
        endpoint=schedule.endpoint,
        password_file=address.password_file or _existing(schedule_password_file(file)),
        credentials_secret=RELAY_SECRET.name if schedule.server_identity else address.credentials_secret,
    )


def or_scheduled(file: ClusterFile, address: Address) -> Address:
    """Return an address, or for an empty one the repository of the file's schedule, if it has one. Blocks. Raises MooringsError."""
    if address.url:
        return address
    places = _scheduled_repositories(file)
    if len(places) > 1:
        raise Refused(listing(f"several clusters named {file.config.name} have had a bucket. Name one repository as BACKUP", places))
    return replace(address, location=places[0]) if places else address


def _scheduled_repositories(file: ClusterFile) -> list[str]:
    """Earlier clusters with the file's name may have left their buckets."""
    buckets = _own_buckets(file) if needs_bucket(file.config) else [""]
    return [repository_url(file.config.server.cluster_backups, bucket) for bucket in buckets]


def _existing(path: Path | None) -> Path | None:
    """Another administrator's machine may lack the file, and a running cluster has the password itself."""
    return path if path and path.exists() else None


def read_source(file: ClusterFile, address: Address, prefix: str, directory: Path, cluster: str = "") -> Source:
    """Fetch the newest backup at an address or the file's, or the one whose ID has a prefix. Blocks. Raises MooringsError, OSError."""
    cluster = cluster or file.config.name
    address = as_scheduled(file, address)
    location = address.url
    if not location and prefix:
        raise Refused(f"--id is for a repository, and {file.path} has no server.clusterBackups: name one as BACKUP")
    if not location:
        return _newest_scheduled(file, address, _scheduled_places(file), cluster)
    if is_directory(location) and not Path(location).is_dir():
        return Source(location, _read_file(Path(location)))
    if location.endswith(SUFFIX) and not is_directory(location):
        return _scheduled(file, address, location)
    if is_repository(address):
        return _from_repository(file, address, prefix, directory, cluster)
    if prefix:
        raise Refused("--id needs a repository and its --password-file; name a scheduled backup as `moorings cluster backups` prints it")
    return _newest_scheduled(file, address, [location], cluster)


def choose(backups: Sequence[ClusterBackup], cluster: str, prefix: str, url: str) -> ClusterBackup:
    """Return the backup with an ID, or else the newest one of a cluster. Pure. Raises Refused."""
    advice = "`moorings cluster backups` lists them, and --id chooses one"
    matching = [backup for backup in backups if (backup.id.startswith(prefix) if prefix else backup.cluster == cluster)]
    if not matching:
        others = ", ".join(sorted({backup.cluster for backup in backups}))
        content = f"It has backups of {others}; {advice}" if others else "`moorings cluster backup` has written nothing there"
        raise Refused(f"{url} has no backup {prefix or f'of a cluster named {cluster}'}. {content}")
    if prefix and len(matching) > 1:
        raise Refused(f"several backups have an ID that starts with {prefix}: give more of it")
    if len({backup.uid for backup in matching}) > 1:
        raise Refused(f"{url} has backups of several clusters named {cluster}: {advice}")
    if not prefix and not matching[-1].is_whole:
        raise Refused(f"the newest of the backups in {url}, {matching[-1].id[:8]}, is damaged: {advice}")
    return matching[-1]


def scheduled_backups(file: ClusterFile, address: Address) -> list[str]:
    """Return the backups of the store at an address or the file's, as BACKUP takes them. Blocks. Raises MooringsError, OSError."""
    if is_directory(address.url) and not Path(address.url).is_dir():
        raise Refused(f"{address.url} is no directory on this machine")
    places = [address.url] if address.url else _scheduled_places(file)
    return [f"{place}/{name}" for place in places for name in sorted(_target(file, address, place).names()) if name.endswith(SUFFIX)]


def is_repository(address: Address) -> bool:
    """Whether an address is that of a repository, and not a place of scheduled backups. In S3, having a password tells them apart."""
    if is_directory(address.url):
        return Path(address.url, "config").exists()
    has_password = bool(address.password_file or repositories.has_saved_password(address))
    return address.is_relayed or (has_password and not address_problem(address.url, ""))


def _from_repository(file: ClusterFile, address: Address, prefix: str, directory: Path, cluster: str) -> Source:
    settings = repositories.local_settings(address)
    repository = open_repository(file, settings, directory)
    say(f"reading {address.url}")
    backups = repository.backups()
    backup = choose(backups, cluster, prefix, address.url)
    newest = [each for each in backups if each.uid == backup.uid][-1]
    newest_store = b""
    with suppress(JobFailed):  # its damage may be the reason for the choice
        newest_store = repository.read(newest.id) if newest is not backup else b""
    password_file = directory / "password"  # the user's may be a pipe
    password_file.write_text(settings.password)
    title = f"backup {backup.id[:8]} in {address.url}"
    return Source(
        title, repository.read(backup.id), backup, replace(address, password_file=password_file), newest_store, substitutes(backups, backup)
    )


def substitutes(backups: Sequence[ClusterBackup], backup: ClusterBackup) -> list[BackupEntry]:
    """Return the last earlier backup of each claim that one of some backups lacks. Pure."""
    earlier = [entry for each in backups[: backups.index(backup)] if each.uid == backup.uid for entry in each.volumes]
    last = {f"{entry['namespace']}/{entry['claim']}": entry for entry in earlier if entry["state"] == OK}
    return [last[name] for name in backup.gaps if name in last]


def _scheduled_places(file: ClusterFile) -> list[str]:
    """Return where the file's cluster, and earlier ones with its name, have backed up their stores."""
    if place := file.config.server.backups.to:
        if is_directory(place) and not Path(place).is_dir():
            raise Refused(f"server.backups.to, {place}, is no directory on this machine: mount it, or copy a backup here and name it")
        return [place.rstrip("/")]
    places = _own_buckets(file)
    if not places and (repository := file.config.server.cluster_backups.to):
        raise Refused(f"{file.path} has no server.backups.to. For the backups of the whole cluster, add their repository: {repository}")
    if not places:
        raise Refused(f"{file.path} has no server.backups.to, and no bucket of a cluster named {file.config.name} was found: name a BACKUP")
    return places


def _own_buckets(file: ClusterFile) -> list[str]:
    buckets = CloudMachines(file, dry_run=True).buckets if file.config.machines.pools else None
    return sorted(buckets.listed().values()) if buckets else []


def _newest_scheduled(file: ClusterFile, address: Address, places: Sequence[str], cluster: str) -> Source:
    newest = [f"{place}/{name}" for place in places for name in _newest_of_each(cluster, _target(file, address, place).names())]
    if not newest:
        advice = "for a repository of `moorings cluster backup`, name it and give --password-file"
        if address.url.startswith("gs://"):
            advice = "a repository other than that of the file's server.clusterBackups needs HMAC keys, s3:// and --endpoint"
        raise Refused(f"{', '.join(places)} has no scheduled backup of a cluster named {cluster}; {advice}")
    if len(newest) > 1:
        raise Refused(listing(f"there are backups of several clusters named {cluster}. Name one as BACKUP; the newest of each are", newest))
    return _scheduled(file, address, newest[0])


def _scheduled(file: ClusterFile, address: Address, location: str) -> Source:
    place, _, name = location.rpartition("/")
    return Source(location, _target(file, address, place).get(name))


def _newest_of_each(cluster: str, names: Collection[str]) -> list[str]:
    identities = {name.removesuffix(SUFFIX).rpartition("-")[2] for name in names if name.endswith(SUFFIX)}
    groups = (backups_of(cluster, identity, names, datetime.now(UTC)) for identity in sorted(identities))
    return [max(group) for group in groups if group]


def _target(file: ClusterFile, address: Address, location: str) -> BackupTarget:
    own = file.config.server.backups
    endpoint = own.endpoint if own.to.rstrip("/") == location else ""
    settings = BackupsConfig(location, endpoint=address.endpoint or endpoint, region=address.region, ca_file=str(address.ca_file or ""))
    return target_of(settings, file.config)


def _read_file(path: Path) -> bytes:
    try:
        if path.stat().st_size > MAX_STORE_BACKUP_BYTES:
            raise Refused(f"{path} has more than {MAX_STORE_BACKUP_BYTES >> 20} MiB, which is too much for a backup of the store")
        with path.open("rb") as file:
            return file.read(MAX_STORE_BACKUP_BYTES)
    except OSError as error:
        raise Refused(f"{path} can't be read on this machine: {error.strerror}. Mount the backups there, or copy one here") from error
