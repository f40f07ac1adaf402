"""The images that this node has mapped. A note of each outlasts a reboot, so that the node can clean up after a client that was fenced.

DIRECTORY/NAME.json     a mapping: how it was made, and its client's address once that is known
DIRECTORY/NAME.ended    the note of a client that has ended, and may be on the blocklist
"""

import hashlib
import json
import time
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Protocol

from moorings_core.base import atomic_files
from moorings_core.base.log import get_logger
from moorings_core.kernel import loop_devices
from moorings_csi.errors import DamagedRecord, FailedPrecondition, StorageError
from moorings_csi.failpoints import failpoint

from . import attachments, blocklist, krbd
from .connection import Ceph
from .krbd import KernelMapping
from .storage_daemon import DaemonMapping
from .volumes import Id

log = get_logger(__name__)
FORMAT = 1
ENDED = ".ended"
LINGER_SECONDS = 1200.0
"""How long a client stays on the blocklist after its end: the kernel retransmits its last writes for up to 924 s (tcp(7), tcp_retries2)"""


class Mapping(Protocol):
    """One way to make an image a device. Its methods raise StorageError and OSError."""

    def start(self, ceph: Ceph, *, read_only: bool) -> str:
        """Map the image, and return the address of the client; "" for one that can't write."""

    def device(self) -> Path | None:
        """Return the device, None if there is none."""

    def is_serving(self) -> bool:
        """Whether the client runs."""

    def mounted(self) -> None:
        """Take note that a file system holds the device."""

    def grow(self, size: int) -> None:
        """Let the device follow its image, which has `size` bytes."""

    def stop(self) -> bool:
        """Remove whatever there is; return whether a client ended with no request under way. Raises FailedPrecondition while in use."""


@dataclass(frozen=True, slots=True)
class Note:
    """A mapping. is_ready: its device may be used."""

    in_kernel: bool
    client: str = ""
    is_ready: bool = False


class Mappings:
    """Maps and unmaps images. Callers take turns for each image. client: the parameter of that name."""

    def __init__(self, directory: Path, node: str, client: str) -> None:
        self._directory = directory.resolve()
        self._node = node
        self._client = client

    @staticmethod
    def listed(directory: Path) -> list[tuple[str, Id]]:
        """Return the node and the image of each mapping in a directory."""
        notes = (json.loads(file.read_bytes()) for file in sorted(directory.glob("*.json")))
        return [(fields["node"], Id(*fields["image"].split("/"))) for fields in notes]

    def find(self, image: Id) -> Mapping | None:
        """Return what was made for an image, in whatever state it is."""
        note = self._note(image)
        return self._mapping(image, note) if note else None

    def is_usable(self, ceph: Ceph, image: Id) -> bool:
        """Whether an image is mapped by a client that runs and has not been fenced."""
        note = self._note(image)
        if note is None or not note.is_ready:
            return False
        mapping = self._mapping(image, note)
        if not mapping.is_serving() or mapping.device() is None:
            return False
        if not note.client:
            return True
        present = attachments.read(ceph, image)
        return present.is_attached(self._node) and (self._node, note.client) in present.clients

    def map(self, ceph: Ceph, image: Id, *, read_only: bool) -> None:
        """Map an image that is attached to this node, and not mapped."""
        note = Note(self._client == "kernel" or (self._client == "auto" and krbd.is_available()))
        mapping = self._mapping(image, note)
        if note.in_kernel and (device := mapping.device()):  # the kernel's list has only names, so two mappings can't be told apart
            raise FailedPrecondition(f"{image} is mapped on this machine, but not by this node: run `rbd device unmap {device}` if unused")
        file = self._file(image, ".json")
        self._directory.mkdir(parents=True, exist_ok=True, mode=0o700)
        self._write(file, image, note)
        try:
            note = replace(note, client=mapping.start(ceph, read_only=read_only))
            self._write(file, image, note)
            failpoint("map.started")
            if note.client:
                attachments.register(ceph, image, self._node, note.client)
        except (StorageError, OSError) as error:
            self.unmap(ceph if isinstance(error, FailedPrecondition) else None, image)  # Ceph may be what does not answer
            raise
        self._write(file, image, replace(note, is_ready=True))

    def unmap(self, ceph: Ceph | None, image: Id) -> None:
        """Unmap an image, if it is mapped or was before a reboot. Raises FailedPrecondition while its device is in use.

        It needs neither Ceph nor a key: a client that stays registered is fenced before anyone else maps the image.
        """
        note = self._note(image)
        if note is None:
            return
        is_clean = self._mapping(image, note).stop()
        failpoint("unmap.stopped")
        if note.client and not (is_clean and ceph is not None and self._unregister(ceph, image, note.client)):
            self._write(self._file(note.client, ENDED), image, note)
        self._file(image, ".json").unlink()

    def ended_clients(self) -> list[tuple[Id, str]]:
        """Return the images and addresses of clients whose time on the blocklist is over."""
        files = [file for file in self._directory.glob(f"*{ENDED}") if file.stat().st_mtime + LINGER_SECONDS <= time.time()]
        return [(Id(*fields["image"].split("/")), fields["client"]) for fields in (json.loads(file.read_bytes()) for file in files)]

    def lift_fence(self, ceph: Ceph, image: Id, client: str) -> None:
        """Take one of those off the blocklist."""
        attachments.unregister(ceph, image, self._node, client)
        blocklist.remove(ceph, client)
        self._file(client, ENDED).unlink()

    def _unregister(self, ceph: Ceph, image: Id, client: str) -> bool:
        """Return False for a client that has been fenced, or will be."""
        try:
            if (self._node, client) not in attachments.read(ceph, image).clients:
                return False
            attachments.unregister(ceph, image, self._node, client)
        except StorageError as error:
            log.warning("a client that has ended stays registered", image=str(image), error=str(error))
            return False
        return True

    def _mapping(self, image: Id, note: Note) -> Mapping:
        return KernelMapping(image) if note.in_kernel else DaemonMapping(image, self._file(image, loop_devices.SERVED))

    def _file(self, subject: Id | str, suffix: str) -> Path:
        """The nodes of a lab share the kernel's loop devices, which are found by this name."""
        return self._directory / f"{hashlib.sha256(f'{self._directory} {self._node} {subject}'.encode()).hexdigest()[:24]}{suffix}"

    def _note(self, image: Id) -> Note | None:
        file = self._file(image, ".json")
        try:
            fields = json.loads(file.read_bytes())
            if fields["format"] != FORMAT:
                raise FailedPrecondition(f"{image} was mapped by a later release of moorings")
            return Note(fields["in_kernel"], fields["client"], fields["is_ready"])
        except FileNotFoundError:
            return None
        except (ValueError, KeyError, TypeError) as error:
            raise DamagedRecord(f"{file} can't be read ({error}): reboot this node, then delete the file") from error

    def _write(self, file: Path, image: Id, note: Note) -> None:
        atomic_files.write(file, json.dumps({"format": FORMAT, "node": self._node, "image": str(image), **asdict(note)}).encode())
