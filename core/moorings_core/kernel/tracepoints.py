"""The kernel's tracepoints as perf events, which end with the process. Source: perf_event_open(2); Documentation/trace/events.rst."""

import ctypes
import errno
import fcntl
import mmap
import os
import platform
import re
import struct
from collections.abc import Callable, Collection, Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

from moorings_core.base.descriptors import closing_descriptor, opened
from moorings_core.kernel.libc import checked, libc

from .beneath import detached_mount

PERF_EVENT_OPEN = {"x86_64": 298, "aarch64": 241, "riscv64": 241}
TRACEPOINT = 2
SAMPLE_RAW = 1 << 10
DISABLED = 1
PID_CGROUP = 4
FD_CLOEXEC = 8
ENABLE = 0x2400
SET_FILTER = 0x40082406
THIS_THREAD = -1
"""In place of a processor: the calling thread, wherever it runs"""
RECORD_SAMPLE = 9
# Offsets: of data_head and data_tail in a ring's first page, and of a tracepoint's fields in a sample
HEAD = 1024
TAIL = 1032
RAW = 12

_HEADER = struct.Struct("=I2xH")


@dataclass(frozen=True, slots=True)
class Tracepoint:
    """offsets: of its fields in a sample."""

    id: int
    offsets: dict[str, int]
    format: str


def find(name: str) -> Tracepoint:
    """Return a tracepoint by SYSTEM/EVENT. Raises OSError."""
    with closing_descriptor(detached_mount("tracefs")) as root:
        text = Path(f"/proc/self/fd/{root}/events/{name}/format").read_text()
    offsets = {field: int(offset) for field, offset in re.findall(r"(\w+);\s+offset:(\d+);", text)}
    return Tracepoint(int(re.findall(r"^ID: (\d+)", text, re.MULTILINE)[0]), offsets, text)


def processors() -> list[int]:
    """Return the processors that are online; each needs an event of its own."""
    spans = [part.split("-") for part in Path("/sys/devices/system/cpu/online").read_text().strip().split(",")]
    return [number for span in spans for number in range(int(span[0]), int(span[-1]) + 1)]


@contextmanager
def event(tracepoint: Tracepoint, processor: int, *, samples: bool, cgroup: int = -1) -> Iterator[int]:
    """Yield the descriptor of a disabled event. cgroup: a descriptor; only its processes and those below count. Raises OSError."""
    if platform.machine() not in PERF_EVENT_OPEN:
        raise OSError(errno.ENOSYS, f"perf_event_open is not known on {platform.machine()}")
    fields = struct.pack("=IIQQQQQ", TRACEPOINT, 128, tracepoint.id, samples, SAMPLE_RAW * samples, 0, DISABLED)
    flags = ctypes.c_ulong(FD_CLOEXEC | (PID_CGROUP if cgroup >= 0 else 0))
    scope = 0 if processor == THIS_THREAD else cgroup
    descriptor = libc.syscall(PERF_EVENT_OPEN[platform.machine()], ctypes.create_string_buffer(fields, 128), scope, processor, -1, flags)
    with closing_descriptor(checked(descriptor, "perf_event_open")):
        yield descriptor


def enable(descriptor: int, condition: str) -> None:
    """Start an event, for what meets a filter. Raises OSError."""
    fcntl.ioctl(descriptor, SET_FILTER, condition.encode() + b"\0")
    fcntl.ioctl(descriptor, ENABLE, 0)


@contextmanager
def failed_calls(cgroup: Path, errors: Collection[int]) -> Iterator[Callable[[], int]]:
    """Yield a function that tells how many system calls in a cgroup have failed with some errnos. Raises OSError."""
    tracepoint = find("raw_syscalls/sys_exit")
    with opened(cgroup) as group, ExitStack() as stack:
        descriptors = [stack.enter_context(event(tracepoint, processor, samples=False, cgroup=group)) for processor in processors()]
        for descriptor in descriptors:
            enable(descriptor, " || ".join(f"ret == -{number}" for number in errors))
        yield lambda: sum(struct.unpack("=Q", os.read(descriptor, 8))[0] for descriptor in descriptors)


def open_ring(held: ExitStack, tracepoint: Tracepoint, processor: int, condition: str, size: int) -> mmap.mmap:
    """Record the events that meet a filter. Raises OSError."""
    descriptor = held.enter_context(event(tracepoint, processor, samples=True))
    ring = held.enter_context(mmap.mmap(descriptor, mmap.PAGESIZE + size))
    enable(descriptor, condition)
    return ring


def consume(ring: mmap.mmap) -> bytes:
    """Return the records that a ring has, and give their room back."""
    with memoryview(ring) as view, view.cast("Q") as words:  # the kernel must see each position change in one store
        head, tail = words[HEAD // 8], words[TAIL // 8]
        start = mmap.PAGESIZE + tail % (len(ring) - mmap.PAGESIZE)
        records = ring[start : start + head - tail]
        records += ring[mmap.PAGESIZE : mmap.PAGESIZE + head - tail - len(records)]
        words[TAIL // 8] = head
    return records


def sample_positions(records: bytes) -> Iterator[int]:
    """Yield the position of each sample's fields."""
    position = 0
    while position < len(records):
        kind, size = _HEADER.unpack_from(records, position)
        if kind == RECORD_SAMPLE:
            yield position + RAW
        position += size
