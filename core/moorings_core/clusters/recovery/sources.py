"""Finds the backup that a user names: in a repository, in a file, or among the scheduled backups of the store."""

import os
from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path

from moorings_core.base.limits import MAX_STORE_BACKUP_BYTES
from moorings_core.base.terminal.progress import say
from moorings_core.clusters.lifecycle.cloud_machines import CloudMachines
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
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
from moorings_core.volumes.volume_backups import address_problem, is_directory

from .repository import ClusterBackup, ClusterRepository

SUFFIX = ".backup"


@dataclass(frozen=True, slots=True)
class Source:
    """store: the backup of the store. backup, address: only for one from `moorings cluster backup`."""

    title: str
    store: bytes
    backup: ClusterBackup | None = None
    address: Address | None = None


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
    return ClusterRepository(settings, program, directory)


def read_source(file: ClusterFile, address: Address, prefix: str, directory: Path) -> Source:
    """Fetch the newest backup at an address or the file's, or the one whose ID has a prefix. Blocks. Raises MooringsError, OSError."""
    location = address.url
    if not location:
        return _newest_scheduled(file, address, _scheduled_places(file))
    if is_directory(location) and not Path(location).is_dir():
        return Source(location, _read_file(Path(location)))
    if location.endswith(SUFFIX) and not is_directory(location):
        return _scheduled(file, address, location)
    if is_repository(address):
        return _from_repository(file, address, prefix, directory)
    if prefix:
        raise Refused("--id needs a repository and its --password-file; name a scheduled backup as `moorings cluster backups` prints it")
    return _newest_scheduled(file, address, [location])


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
    return not address_problem(address.url, "") and bool(address.password_file or repositories.has_saved_password(address))


def _from_repository(file: ClusterFile, address: Address, prefix: str, directory: Path) -> Source:
    settings = repositories.local_settings(address)
    repository = open_repository(file, settings, directory)
    say(f"reading {address.url}")
    backup = choose(repository.backups(), file.config.name, prefix, address.url)
    password_file = directory / "password"  # the user's may be a pipe
    password_file.write_text(settings.password)
    title = f"backup {backup.id[:8]} in {address.url}"
    return Source(title, repository.read(backup.id), backup, replace(address, password_file=password_file))


def _scheduled_places(file: ClusterFile) -> list[str]:
    """Return where the file's cluster, and earlier ones with its name, have backed up their stores."""
    if place := file.config.server.backups.to:
        if is_directory(place) and not Path(place).is_dir():
            raise Refused(f"server.backups.to, {place}, is no directory on this machine: mount it, or copy a backup here and name it")
        return [place.rstrip("/")]
    buckets = CloudMachines(file, dry_run=True).buckets if file.config.machines.pools else None
    places = sorted(buckets.listed().values()) if buckets else []
    if not places:
        raise Refused(f"{file.path} has no server.backups.to, and no bucket of a cluster named {file.config.name} was found: name a BACKUP")
    return places


def _newest_scheduled(file: ClusterFile, address: Address, places: Sequence[str]) -> Source:
    cluster = file.config.name
    newest = [f"{place}/{name}" for place in places for name in _newest_of_each(cluster, _target(file, address, place).names())]
    if not newest:
        advice = "for a repository of `moorings cluster backup`, name it and give --password-file"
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
    return target_of(BackupsConfig(to=location, endpoint=address.endpoint or endpoint), file.config)


def _read_file(path: Path) -> bytes:
    try:
        if path.stat().st_size > MAX_STORE_BACKUP_BYTES:
            raise Refused(f"{path} has more than {MAX_STORE_BACKUP_BYTES >> 20} MiB, which is too much for a backup of the store")
        with path.open("rb") as file:
            return file.read(MAX_STORE_BACKUP_BYTES)
    except OSError as error:
        raise Refused(f"{path} can't be read on this machine: {error.strerror}. Mount the backups there, or copy one here") from error
