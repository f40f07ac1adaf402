"""Finds an image's layer, configuration or manifest on the disks of a lab's nodes, or elects the one node that downloads it.

Source: containerd, content/local/store.go (blobs/ALGORITHM/HEX; ingest/*/ref, total and data, which is renamed when it is complete) and
remotes/handlers.go (the ingest is opened before the request is sent, and its ref ends in the digest).
"""

import os
import threading
import time
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import BinaryIO

STORE = "containerd/io.containerd.content.v1.content"
STALL_SECONDS = 20.0
"""Without progress, after which another node takes a download over. containerd 1.7 cancels a pull after a silent minute"""
POLL_SECONDS = 0.02
CHUNK_BYTES = 1 << 20


@dataclass(frozen=True, slots=True)
class Blob:
    """An open file that has `size` bytes, or is growing to them since `started` (seconds of the epoch)."""

    file: BinaryIO
    size: int
    started: float = 0

    def is_stalled(self) -> bool:
        """Whether its download was given up, or makes no progress."""
        status = os.fstat(self.file.fileno())
        return status.st_nlink == 0 or time.time() - max(status.st_mtime, self.started) > STALL_SECONDS

    def chunks(self, offset: int) -> Iterator[bytes]:
        """Yield the bytes from an offset on as they arrive; end early where the download stalls. Blocks."""
        while offset < self.size:
            if chunk := os.pread(self.file.fileno(), min(CHUNK_BYTES, self.size - offset), offset):
                offset += len(chunk)
                yield chunk
            elif self.is_stalled():
                return
            else:
                time.sleep(POLL_SECONDS)


@dataclass(frozen=True, slots=True)
class Download:
    """The ingest that is being filled from a registry."""

    ingest: Path
    started: float


class Blobs:
    """The content stores of all nodes below a directory. For many threads."""

    def __init__(self, nodes: Path) -> None:
        self._nodes = nodes
        self._downloads: dict[str, Download] = {}
        self._lock = threading.Lock()

    def open(self, node: str, digest: str) -> Blob | None:
        """Return a blob for a node, or None where that node has to download it. The caller closes the file.

        Only a node whose containerd is pulling the blob gets it. Pods have their node's address here, and must not read private images.
        """
        ingest = self._ingest(node, digest)
        if ingest is None:
            return None
        with self._lock:
            download = self._downloads.get(digest)
            # In this order: a download that completes in between is then found under its final name.
            if download and download.ingest != ingest and (blob := _growing(download)):
                return blob
            if blob := self._complete(digest):
                self._downloads.pop(digest, None)
                return blob
            self._downloads[digest] = Download(ingest, time.time())
            return None

    def _ingest(self, node: str, digest: str) -> Path | None:
        for ingest in (self._nodes / node / STORE).glob("ingest/*"):
            with suppress(FileNotFoundError):
                if (ingest / "ref").read_text().endswith(digest):
                    return ingest
        return None

    def _complete(self, digest: str) -> Blob | None:
        for node in self._nodes.iterdir():
            with suppress(FileNotFoundError):
                file = node.joinpath(STORE, "blobs", *digest.split(":")).open("rb")
                return Blob(file, os.fstat(file.fileno()).st_size)
        return None


def _growing(download: Download) -> Blob | None:
    try:
        size = int((download.ingest / "total").read_text())
        blob = Blob((download.ingest / "data").open("rb"), size, download.started)
    except (FileNotFoundError, ValueError):
        return None
    if blob.is_stalled():
        blob.file.close()
        return None
    return blob
