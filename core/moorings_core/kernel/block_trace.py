"""Block write tracing: which ranges of a device have been written, from the kernel's tracepoints for completed requests.

Events come through perf ring buffers, which end with the process. The device's own counters tell whether any was missed.
Source: perf_event_open(2); include/trace/events/block.h; Documentation/block/stat.rst.
"""

import errno
import os
import struct
import threading
from contextlib import ExitStack
from pathlib import Path

from . import tracepoints
from .block_devices import SECTOR

# Fields of a device's file `stat`, in sectors
WRITTEN = 6
DISCARDED = 13

# A ring holds 13,000 events, so that one processor may complete 600,000 writes a second
RING_BYTES = 1 << 20
DRAIN_SECONDS = 0.02

MAX_RANGES = 4_000_000
"""Between two calls of `take`; with more the writes count as unknown"""


class WriteTrace:
    """Follows the writes to one device, by its number as stat(2) has it. Raises OSError where the kernel does not offer that."""

    def __init__(self, device: int) -> None:
        self._disk, self._first = _whole_disk(device)
        if (self._disk / "queue/iostats").read_text().strip() != "1":
            raise OSError(errno.EOPNOTSUPP, "the device does not count requests (queue/iostats)", str(self._disk))
        tracepoint = tracepoints.find("block/block_rq_complete" if (self._disk / "mq").exists() else "block/block_bio_complete")
        self._sector_at = tracepoint.offsets["sector"]
        self._count_at = tracepoint.offsets["nr_sector"]
        major, minor = map(int, (self._disk / "dev").read_text().split(":"))
        wanted = f'dev == {major << 20 | minor} && nr_sector > 0 && !(rwbs ~ "R*")'
        self._ranges: list[tuple[int, int]] = []
        self._sectors, self._has_overflowed = 0, False
        self._lock, self._closing = threading.Lock(), threading.Event()
        with ExitStack() as held:
            self._rings = [tracepoints.open_ring(held, tracepoint, processor, wanted, RING_BYTES) for processor in tracepoints.processors()]
            self._counted = self._counters()
            self._held = held.pop_all()
        self._thread = threading.Thread(target=self._follow, name="block trace", daemon=True)
        self._thread.start()

    def take(self) -> list[tuple[int, int]] | None:
        """Return start and end, in bytes, of the writes that have completed since the call before; None where some are not known."""
        with self._lock:
            counted = self._counters()  # the kernel traces a request before it counts it
            self._drain()
            is_complete = self._sectors >= counted - self._counted and not self._has_overflowed
            ranges, self._ranges, self._has_overflowed = self._ranges, [], False
            self._sectors, self._counted = max(self._sectors - (counted - self._counted), 0), counted
        return ranges if is_complete else None

    def close(self) -> None:
        """Stop tracing."""
        self._closing.set()
        self._thread.join()
        self._held.close()

    def _counters(self) -> int:
        fields = (self._disk / "stat").read_text().split()
        return int(fields[WRITTEN]) + int(fields[DISCARDED])

    def _follow(self) -> None:
        while not self._closing.wait(DRAIN_SECONDS):
            with self._lock:
                self._drain()

    def _drain(self) -> None:
        for ring in self._rings:
            records = tracepoints.consume(ring)
            self._has_overflowed |= len(records) > RING_BYTES - 512 or len(self._ranges) >= MAX_RANGES
            for position in tracepoints.sample_positions(records):
                self._note(records, position)

    def _note(self, records: bytes, raw: int) -> None:
        sector = struct.unpack_from("=Q", records, raw + self._sector_at)[0] - self._first
        count = struct.unpack_from("=I", records, raw + self._count_at)[0]
        self._sectors += count
        if not self._has_overflowed:
            self._ranges.append((sector * SECTOR, (sector + count) * SECTOR))


def _whole_disk(device: int) -> tuple[Path, int]:
    """Return the sysfs directory of the disk whose requests are traced, and the device's first sector on it."""
    own = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}").resolve(strict=True)
    return (own.parent, int((own / "start").read_text())) if (own / "partition").exists() else (own, 0)
