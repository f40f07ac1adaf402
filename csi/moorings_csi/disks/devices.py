"""Devices of attached disks: they appear, and grow, some time after the cloud has said so. All functions block."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from pathlib import Path

from moorings_core.base.backoff import Backoff
from moorings_core.base.polling import until
from moorings_core.kernel import block_devices
from moorings_csi.errors import Unavailable

WAIT_SECONDS = 45.0
"""Less than callers wait, so that they are told why"""
PAUSES = Backoff(0.01, 0.25, factor=1.5)


def wait_for(paths: Callable[[], Sequence[str]], volume: str) -> Path:
    """Return an attached disk's device as soon as it is there, without links. Raises Unavailable."""

    def look() -> Path | None:
        found = next(filter(block_devices.is_present, paths()), None)
        return Path(os.path.realpath(found)) if found else None

    def failure() -> Unavailable:
        places = ", ".join(paths())
        detail = f"looked for {places}" if places else "its link leads to another disk"
        return Unavailable(f"{volume} is attached, but has no device here: {detail}")

    return until(look, WAIT_SECONDS, PAUSES, failure)


def wait_for_size(device: Path, size: int, volume: str) -> int:
    """Return a device's bytes as soon as it has `size` of them. Raises Unavailable."""

    def look() -> int | None:
        block_devices.rescan(device)
        found = block_devices.size(device)
        return found if found >= size else None

    return until(
        look, WAIT_SECONDS, PAUSES, lambda: Unavailable(f"{device} of {volume} has {block_devices.size(device)} bytes, not {size} yet")
    )
