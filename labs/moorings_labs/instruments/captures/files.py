"""A lab's directory of capture files, which keeps the newest."""

import fcntl
import re
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import BinaryIO

from moorings_labs.layout import Layout

MAX_FILE_BYTES = 64 << 20
MAX_KEPT_BYTES = 256 << 20
MAX_KEPT_FILES = 100
OWN_NAME = re.compile(r"\d{8}T\d{6}\.\d{6}Z-[\w.-]+\.pcapng")


def create(layout: Layout, title: str) -> BinaryIO:
    """Return a new file, open for reading. It is not pruned while it is open."""
    directory = layout.root / "captures"
    directory.mkdir(exist_ok=True)
    _prune(directory)
    slug = re.sub(r"[^\w.-]", "_", title)[:100]
    path = directory / f"{datetime.now(UTC):%Y%m%dT%H%M%S.%fZ}-{slug}.pcapng"
    path.touch(0o600, exist_ok=False)
    file = path.open("rb", buffering=0)
    fcntl.flock(file, fcntl.LOCK_SH)
    return file


def _prune(directory: Path) -> None:
    total = 0
    for position, path in enumerate(sorted((path for path in directory.iterdir() if OWN_NAME.fullmatch(path.name)), reverse=True)):
        with suppress(FileNotFoundError, BlockingIOError), path.open("rb") as file:
            total += path.stat().st_size
            if position >= MAX_KEPT_FILES or total > MAX_KEPT_BYTES:
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                path.unlink()
