"""Fills a new logical volume with a copy or with zeros, so that nothing remains of what its extents held before."""

import errno
import threading
from pathlib import Path

from moorings_core.kernel import block_devices
from moorings_csi import direct_io
from moorings_csi.errors import PoolFull, Unavailable

COPY_STEP = 1 << 20
ZERO_STEP = 64 << 20


def fill(target: Path, source: Path | None, stopping: threading.Event, *, is_zeroed: bool) -> None:
    """Write all of `target` durably: the source, then zeros. is_zeroed: it reads as zeros already. Raises PoolFull, Unavailable."""
    size = block_devices.size(target)
    copied = min(block_devices.size(source), size) if source else 0
    try:
        with direct_io.writing(target) as descriptor:
            for offset in range(0, copied, COPY_STEP):
                _check(stopping)
                content = _read(source, offset, min(COPY_STEP, copied - offset))
                if not direct_io.is_zero(content):
                    direct_io.write(descriptor, offset, content)
                elif not is_zeroed:
                    direct_io.zero(descriptor, offset, len(content))
            for offset in () if is_zeroed else range(copied, size, ZERO_STEP):
                _check(stopping)
                direct_io.zero(descriptor, offset, min(ZERO_STEP, size - offset))
    except OSError as error:
        if error.errno == errno.ENOSPC:
            raise PoolFull(f"the pool filled up while {target} was written") from error
        raise


def _read(source: Path | None, offset: int, length: int) -> bytes:
    assert source is not None
    try:
        return direct_io.read(source, offset, length)
    except OSError as error:
        raise Unavailable(f"reading the source failed ({error.strerror}); too much of it may have changed during the copy") from error


def _check(stopping: threading.Event) -> None:
    if stopping.is_set():
        raise Unavailable("the driver is stopping")
