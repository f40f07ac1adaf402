"""Restores a server's data from a backup. An interrupted restore is finished by the next one."""

import asyncio
import tempfile
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from functools import partial
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_core.base.command_errors import BadArgument
from moorings_core.config.backends import create
from moorings_core.kubernetes.store import active_store, backup
from moorings_core.kubernetes.store.active_store import ActiveStore
from moorings_core.kubernetes.store.cluster_identity import cluster_id
from moorings_core.kubernetes.store.store_choice import UNFINISHED
from moorings_core.kubernetes.store.verification import BadCopy, require_equal, restored_in_memory
from moorings_core.ports.cluster import StoreConfig
from moorings_core.ports.store import Record, Store, StoreContext, UnfinishedCopy, open_for_copy


async def restore(file: Path, data: Path, config: StoreConfig, *, dry_run: bool) -> tuple[int, int]:
    """Return the number of objects and their revision. Raises BadBackup, StoreNotEmpty, BadCopy."""
    with file.open("rb") as source:
        about, objects, keys = await asyncio.to_thread(backup.read, source)
    if not objects:
        raise backup.BadBackup(f"{file} has no objects: it was created from a store other than the server's")
    content = await restored_in_memory(about, objects, keys)
    records = (await content.inner.list("")).records
    await _check_target(data, config, records)
    if dry_run:
        return len(objects), about["revision"]
    data.mkdir(mode=0o700, parents=True, exist_ok=True)
    atomic_files.write(data / UNFINISHED, b"")
    async with _closing(await open_for_copy(partial(_open, data, config))) as store:
        if await _needs_objects(store, records):
            await backup.restore(about, objects, store)
    await asyncio.to_thread(_write_keys, data / "pki", keys)
    async with _closing(await _open(data, config)) as store:
        require_equal(records, (await store.list("")).records, "the restored store")
    active_store.save(data, ActiveStore(config.backend, dict(config.parameters), cluster=await cluster_id(content)))
    (data / UNFINISHED).unlink()
    atomic_files.sync_directory(data)
    return len(objects), about["revision"]


async def _check_target(data: Path, config: StoreConfig, records: Sequence[Record]) -> None:
    """Refuse a target before anything is written to the data directory."""
    if data.exists() and any(path.name != "lost+found" for path in data.iterdir()) and not (data / UNFINISHED).exists():
        raise backup.StoreNotEmpty(f"{data} is not empty: restore into a new directory, or move its content away")
    with tempfile.TemporaryDirectory() as scratch, suppress(UnfinishedCopy):
        async with _closing(await _open(Path(scratch), config)) as store:
            if not store.durable:
                raise BadArgument(f"the store {config.backend} keeps nothing: choose another server.store")
            await (_needs_objects(store, records) if (data / UNFINISHED).exists() else backup.require_empty(store))


async def _needs_objects(store: Store, records: Sequence[Record]) -> bool:
    """Return False if an interrupted restore has copied them all. Raises StoreNotEmpty if the store has anything else."""
    if list((await store.list("")).records) == list(records):
        return False
    await backup.require_empty(store)
    return True


async def _open(data: Path, config: StoreConfig) -> Store:
    return await create("store", config.backend, StoreContext(data / active_store.FIRST), config.parameters)


@asynccontextmanager
async def _closing(store: Store) -> AsyncIterator[Store]:
    try:
        yield store
    finally:
        await store.close()


def _write_keys(directory: Path, keys: Mapping[str, bytes]) -> None:
    directory.mkdir(mode=0o700, exist_ok=True)
    for name, content in keys.items():
        (directory / name).parent.mkdir(mode=0o700, exist_ok=True)
        atomic_files.write(directory / name, content)
        if (directory / name).read_bytes() != content:
            raise BadCopy(f"{directory / name} differs from the backup when read back")
