"""Records of the images that this node has pulled with credentials, so that a pod without credentials can't run them.

An image without a record is open to all pods: it was pulled anonymously, or was put on the node in another way. An intent is durable
before a pull begins, so an image never looks preloaded while its pull ends, or after a crash.
Modelled on upstream's policy NeverVerifyPreloadedImages (KubeletEnsureSecretPulledImages).

A record's key is the image's ID. If that image was already open under another name, the key is ID@REPOSITORY and covers only the new name.

    pulled/SHA256-OF-KEY        the hashes of the credentials that the registry has accepted, one on each line
    pulling/RANDOM              a line with the keys of the images from before the pull, then the name that is pulled
"""

import asyncio
import hashlib
import json
import uuid
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_core.ports.runtime import Credentials, Runtime, RuntimeFailure, StoredImage

from .image_pull_secrets import repository

MAX_CREDENTIALS = 100
"""For each image. A pod with older credentials has the registry check them again"""


class ImagePullRecords:
    """The records of one node. All methods raise OSError and RuntimeFailure."""

    def __init__(self, runtime: Runtime, directory: Path) -> None:
        self._runtime = runtime
        self._records = directory / "pulled"
        self._intents = directory / "pulling"
        self._running: set[Path] = set()
        self._lock = asyncio.Lock()

    async def is_private(self, image_id: str, name: str) -> bool:
        """Whether a pod needs credentials for an image that is on the node."""
        async with self._lock:
            await self._settle_intents()
            return self._record_of(image_id, name).exists()

    def accepts(self, image_id: str, name: str, credentials: Sequence[Credentials]) -> bool:
        """Whether the image has been pulled with one of these credentials."""
        return not set(self._hashes(image_id, name)).isdisjoint(_hash(image_id, entry) for entry in credentials)

    @asynccontextmanager
    async def pulling(self, name: str) -> AsyncIterator[None]:
        """Surround a pull with credentials: the image that it adds to the node is private."""
        intent = self._intents / uuid.uuid4().hex
        self._running.add(intent)
        try:
            async with self._lock:
                await self._settle_intents()
                await asyncio.to_thread(self._begin, intent, name, await self._runtime.images())
            yield
        finally:
            self._running.discard(intent)
            with suppress(RuntimeFailure, OSError):  # the intent stays, and is settled before any image is used
                async with self._lock:
                    await self._settle_intents()

    async def record_pull(self, image_id: str, name: str, credentials: Credentials | None) -> None:
        """Record with which credentials the registry has served an image; None opens it to all pods."""
        async with self._lock:
            await self._settle_intents()
            record = self._record_of(image_id, name)
            if credentials is None:
                record.unlink(missing_ok=True)
            elif record.exists() and not self.accepts(image_id, name, [credentials]):
                hashes = [*self._hashes(image_id, name), _hash(image_id, credentials)][-MAX_CREDENTIALS:]
                await asyncio.to_thread(atomic_files.write, record, "\n".join(hashes).encode())

    def _begin(self, intent: Path, name: str, images: Sequence[StoredImage]) -> None:
        for record in set(self._records.glob("[!.]*")) - {self._record(key) for image in images for key in _keys(image.id, *image.names)}:
            record.unlink()
        named = [image for image in images if image.names]  # `ctr images rm NAME` leaves an image that has only its ID
        present = [key for image in named for key in _keys(image.id, *image.names)]
        atomic_files.write(intent, f"{' '.join(present)}\n{name}".encode())

    async def _settle_intents(self) -> None:
        """Give a record to each image that a pull has added, and remove the intents of pulls that have ended."""
        for intent in list(self._intents.glob("[!.]*")):
            has_ended = intent not in self._running
            present, _, name = intent.read_text(errors="replace").partition("\n")
            image = await self._runtime.image(name) if name else None
            added = [key for key in _keys(image.id, name) if key not in present.split()] if image else []
            if added and not self._record(added[0]).exists():
                await asyncio.to_thread(atomic_files.write, self._record(added[0]), b"")
            if has_ended:
                intent.unlink()

    def _record_of(self, image_id: str, name: str) -> Path:
        by_id, by_name = map(self._record, _keys(image_id, name))
        return by_id if by_id.exists() else by_name

    def _record(self, key: str) -> Path:
        return self._records / hashlib.sha256(key.encode()).hexdigest()

    def _hashes(self, image_id: str, name: str) -> list[str]:
        try:
            return self._record_of(image_id, name).read_text(errors="replace").split()
        except FileNotFoundError:
            return []


def _keys(image_id: str, *names: str) -> list[str]:
    return [image_id, *(f"{image_id}@{repository(name)}" for name in names)]


def _hash(image_id: str, credentials: Credentials) -> str:
    return hashlib.sha256(json.dumps([image_id, credentials.username, credentials.password]).encode()).hexdigest()
