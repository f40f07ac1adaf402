"""The kernel's reasons for dropping frames that the calling thread has sent.

A frame crosses veth pairs, bridges and tunnels within its sender's system call, unless something queues it; later drops are not seen.
Source: include/trace/events/skb.h and net.h; include/net/dropreason-core.h.
"""

import mmap
import re
import struct
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager

from . import tracepoints

RING_BYTES = 1 << 17
UNINFORMATIVE = ("NOT_SPECIFIED", "OTHERHOST")  # the latter ends each surplus copy of a flooded frame


@contextmanager
def recording() -> Iterator[dict[int, str]]:
    """Yield a dict that after the block has reasons by frame length. It stays empty without tracepoints, and before Linux 5.17."""
    reasons: dict[int, str] = {}
    with ExitStack() as held:
        try:
            transmit = tracepoints.find("net/net_dev_queue")
            drop = tracepoints.find("skb/kfree_skb")
            transmit_ring = tracepoints.open_ring(held, transmit, tracepoints.THIS_THREAD, "len > 0", RING_BYTES)
            drop_ring = tracepoints.open_ring(
                held, drop, tracepoints.THIS_THREAD, "reason > 0 && (protocol == 0x0800 || protocol == 0x86dd)", RING_BYTES
            )
        except OSError:
            drop_ring = None
        yield reasons
        if drop_ring is not None:
            names = {int(number): name for number, name in re.findall(r'{ (\d+), "(\w+)" }', drop.format) if name not in UNINFORMATIVE}
            by_buffer = {buffer: names[reason] for buffer, reason in _values(drop, drop_ring, "reason") if reason in names}
            reasons.update((length, by_buffer[buffer]) for buffer, length in _values(transmit, transmit_ring, "len") if buffer in by_buffer)


def _values(tracepoint: tracepoints.Tracepoint, ring: mmap.mmap, field: str) -> Iterator[tuple[int, int]]:
    records = tracepoints.consume(ring)
    for start in tracepoints.sample_positions(records):
        buffer = struct.unpack_from("=Q", records, start + tracepoint.offsets["skbaddr"])[0]
        yield buffer, struct.unpack_from("=I", records, start + tracepoint.offsets[field])[0]
