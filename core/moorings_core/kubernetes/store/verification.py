"""Checks that a copy of a store is complete: after a swap or a restore, and in a backup."""

import io
import tempfile
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from moorings_core.base import atomic_files
from moorings_core.base.pki.encryption_keys import Keyring
from moorings_core.ports.store import Page, Record, StoreError, StoreEvent

from . import backup
from .encryption import EncryptedStore
from .memory import MemoryStore

KEYRING = "encryption.json"


class BadCopy(StoreError):
    """A copy differs from its source."""


def require_equal(source: Sequence[Record], copy: Sequence[Record], name: str) -> None:
    """Raise BadCopy unless both lists, in key order, have the same keys, values and revisions. name: of the copy, for the message."""
    if list(source) != list(copy):
        keys = sorted({record.key for record in set(source) ^ set(copy)})
        raise BadCopy(f"{name} differs from its source in {len(keys)} objects, such as {', '.join(keys[:3])}")


async def restored_in_memory(
    about: dict[str, Any], objects: Sequence[StoreEvent], keys: Mapping[str, bytes], encrypted: Iterable[str] = ()
) -> EncryptedStore:
    """Return a store with what `backup.read` gave, which the backup's own keys decrypt. Raises BadKeyring.

    encrypted: the prefixes under which later writes are encrypted.
    """
    store = MemoryStore()
    await backup.restore(about, objects, store)
    return EncryptedStore(store, _keyring(keys), encrypted)


async def verified_archive(page: Page, pki: Path) -> bytes:
    """Return a backup of these objects that was restored, compared and decrypted. Raises StoreError."""
    file = io.BytesIO()
    backup.write(page, pki, file)
    file.seek(0)
    store = await restored_in_memory(*backup.read(file))
    require_equal(page.records, (await store.inner.list("")).records, "the backup")
    await store.list("")
    return file.getvalue()


def _keyring(keys: Mapping[str, bytes]) -> Keyring:
    with tempfile.TemporaryDirectory(dir="/dev/shm" if Path("/dev/shm").is_dir() else None) as directory:  # keys stay off other disks
        if KEYRING in keys:
            atomic_files.write(Path(directory, KEYRING), keys[KEYRING])
        return Keyring.load_or_create(Path(directory, KEYRING))
