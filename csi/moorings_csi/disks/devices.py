"""Devices of attached disks: they appear, and grow, some time after the cloud has said so. All functions block."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TypeVar

from moorings_core.base.backoff import Backoff
from moorings_core.base.polling import Attempts
from moorings_core.kernel import block_devices
from moorings_csi.errors import Unavailable

T = TypeVar("T")
WAIT_SECONDS = 45.0
"""Less than callers wait, so that they are told why"""
FIRST_PAUSE = 0.01
LONGEST_PAUSE = 0.25


def wait_for(paths: Callable[[], Sequence[str]], volume: str) -> Path:
    """Return an attached disk's device as soon as it is there, without links. Raises Unavailable."""

    def look() -> Path | None:
        found = next(filter(block_devices.is_present, paths()), None)
        return Path(os.path.realpath(found)) if found else None

    def reason() -> str:
        places = ", ".join(paths())
        detail = f"looked for {places}" if places else "its link leads to another disk"
        return f"{volume} is attached, but has no device here: {detail}"

    return _until(look, reason)


def wait_for_size(device: Path, size: int, volume: str) -> int:
    """Return a device's bytes as soon as it has `size` of them. Raises Unavailable."""

    def look() -> int | None:
        block_devices.rescan(device)
        found = block_devices.size(device)
        return found if found >= size else None

    return _until(look, lambda: f"{device} of {volume} has {block_devices.size(device)} bytes, not {size} yet")


def _until(look: Callable[[], T | None], reason: Callable[[], str]) -> T:
    for _ in Attempts(WAIT_SECONDS, Backoff(FIRST_PAUSE, LONGEST_PAUSE, factor=1.5)):
        if (found := look()) is not None:
            return found
    raise Unavailable(reason())
