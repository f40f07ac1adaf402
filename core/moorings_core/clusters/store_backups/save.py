"""Writes a verified backup, without replacing a file of another kind or cluster."""

import asyncio
from pathlib import Path

from moorings_core.config import installation, load_file
from moorings_core.kubernetes.store import backup
from moorings_core.kubernetes.store.cluster_identity import cluster_id
from moorings_core.kubernetes.store.store_choice import read_store
from moorings_core.kubernetes.store.verification import restored_in_memory, verified_archive
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.store import Page


class ForeignFile(MooringsError):
    """The file that a backup would replace is not a backup of the same cluster."""

    exit_code = 2


def save(file: Path, data: Path, config_file: Path | None, *, force: bool, dry_run: bool) -> Page:
    """Return what the backup holds. Raises ForeignFile."""
    cluster, page = asyncio.run(read_store(load_file(config_file or installation.cluster_file(data)), data))
    if file.exists() and not file.is_file():
        raise ForeignFile(f"{file} is not a regular file")
    if not force and file.exists() and file.stat().st_size and asyncio.run(_cluster_in(file)) != cluster:
        raise ForeignFile(f"{file} exists and is not a backup of this cluster: choose another name, or give --force")
    archive = asyncio.run(verified_archive(page, data / "pki"))
    if not dry_run:
        backup.save(archive, file)
    return page


async def _cluster_in(file: Path) -> str:
    try:
        with file.open("rb") as source:
            return await cluster_id(await restored_in_memory(*backup.read(source)))
    except MooringsError:
        return ""
