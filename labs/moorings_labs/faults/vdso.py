"""Gives a running process another wall clock, by changing its private copy of the vDSO.

The C libraries, Go and the JVM all read the time through the vDSO, so this reaches static programs, too. Its three functions get a jump
to code of ours, which takes the place of the section headers: no loader reads those.
Source: vdso(7); proc_pid_mem(5); proc_pid_syscall(5); elf(5); the System V ABI for x86-64. Chaos Mesh's TimeChaos has the idea.
"""

import functools
import os
import struct
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from moorings_core.base.descriptors import opened

MACHINE = "x86_64"
JUMP = struct.Struct("<Bi")
JMP = 0xE9
PARAMETERS = struct.Struct("<qqq")
"""At the start of the code: the shift and the base in nanoseconds, and the drift in units of 2**-32"""
CODE = bytes.fromhex(
    # now(edi: clock) returns seconds in rax and nanoseconds in rdx
    "4883ec18"  # sub rsp, 24
    "4889e6"  # mov rsi, rsp
    "b8e4000000"  # mov eax, SYS_clock_gettime
    "0f05"  # syscall
    "48690c2400ca9a3b"  # imul rcx, [rsp], 1000000000
    "48034c2408"  # add rcx, [rsp + 8]
    "4883c418"  # add rsp, 24
    "4889c8"  # mov rax, rcx
    "482b05c7ffffff"  # sub rax, [base]
    "48f72dc8ffffff"  # imul qword [drift]
    "480facd020"  # shrd rax, rdx, 32
    "4801c8"  # add rax, rcx
    "480305a9ffffff"  # add rax, [shift]
    "31d2"  # xor edx, edx
    "b900ca9a3b"  # mov ecx, 1000000000
    "48f7f1"  # div rcx
    "c3"  # ret
    # clock_gettime(edi: clock, rsi: timespec)
    "85ff"  # test edi, edi (CLOCK_REALTIME)
    "740d"  # je wall
    "83ff05"  # cmp edi, CLOCK_REALTIME_COARSE
    "7408"  # je wall
    "b8e4000000"  # mov eax, SYS_clock_gettime
    "0f05"  # syscall
    "c3"  # ret
    "4989f0"  # wall: mov r8, rsi
    "e89dffffff"  # call now
    "498900"  # mov [r8], rax
    "49895008"  # mov [r8 + 8], rdx
    "31c0"  # xor eax, eax
    "c3"  # ret
    # gettimeofday(rdi: timeval, rsi: timezone)
    "4989f8"  # mov r8, rdi
    "31ff"  # xor edi, edi
    "b860000000"  # mov eax, SYS_gettimeofday (for the time zone)
    "0f05"  # syscall
    "4d85c0"  # test r8, r8
    "741b"  # je end
    "e87dffffff"  # call now
    "498900"  # mov [r8], rax
    "4889d0"  # mov rax, rdx
    "31d2"  # xor edx, edx
    "b9e8030000"  # mov ecx, 1000
    "48f7f1"  # div rcx
    "49894008"  # mov [r8 + 8], rax
    "31c0"  # xor eax, eax
    "c3"  # end: ret
    # time(rdi: time_t)
    "4989f8"  # mov r8, rdi
    "31ff"  # xor edi, edi
    "e85cffffff"  # call now
    "4d85c0"  # test r8, r8
    "7403"  # je end
    "498900"  # mov [r8], rax
    "c3"  # end: ret
)
ENTRIES = {b"__vdso_clock_gettime": 0x62, b"__vdso_gettimeofday": 0x85, b"__vdso_time": 0xB2}
"""Where our functions begin, counted from the parameters"""
ELF_HEADER = struct.Struct("<40xQ12xH2x")
"""The offset and the number of the section headers"""
SECTION = struct.Struct("<4xI16xQQI20x")
"""The type, offset, size and linked section"""
SYMBOL = struct.Struct("<I4xQ8x")
"""The name and the value"""
DYNAMIC_SYMBOLS = 11


@dataclass(frozen=True, slots=True)
class Skew:
    """A clock that is `seconds` ahead at the time `base`, and from then on gains `drift` seconds in each second."""

    seconds: int
    drift: float
    base: float

    def __bytes__(self) -> bytes:
        return PARAMETERS.pack(self.seconds * 10**9, int(self.base * 1e9), int(self.drift * 2**32))


@dataclass(frozen=True, slots=True)
class _Image:
    """The kernel's vDSO. room: the offset of our code. functions: the offsets of the kernel's."""

    content: bytes
    room: int
    functions: dict[bytes, int]

    def jump(self, name: bytes) -> bytes:
        return JUMP.pack(JMP, self.room + ENTRIES[name] - self.functions[name] - JUMP.size)

    def original(self, name: bytes) -> bytes:
        return self.content[self.functions[name] :][: JUMP.size]


def problem() -> str:
    """Return why this machine can't shift the clock of a process, or ""."""
    if os.uname().machine != MACHINE:
        return f"it needs an x86-64 machine, and this one is {os.uname().machine}"
    try:
        image = _image()
        with _opened(os.getpid()) as (memory, start):
            os.pwrite(memory, image.content[:1], start)
    except (OSError, LookupError) as error:
        return f"the kernel has no vDSO that a debugger may change ({error}); see its parameter proc_mem.force_override"
    return ""


def has(pid: int, skew: Skew | None) -> bool:
    """Whether a process needs no `give`: it has that clock, has ended, or has another vDSO, as 32-bit programs do."""
    image = _image()
    with suppress(ProcessLookupError, FileNotFoundError), _opened(pid) as (memory, start):
        content = os.pread(memory, len(image.content), start)
        if content[: ELF_HEADER.size] != image.content[: ELF_HEADER.size]:
            return True
        if skew and not content.startswith(bytes(skew), image.room):
            return False
        return all(content.startswith(image.jump(name) if skew else image.original(name), image.functions[name]) for name in ENTRIES)
    return True


def give(pid: int, skew: Skew | None) -> bool:
    """Give a frozen process a clock, or with None the machine's. Return False if it has to run a little first. Raises OSError.

    Our code stays after healing, because a thread may be in it.
    """
    image = _image()
    with suppress(ProcessLookupError, FileNotFoundError), _opened(pid) as (memory, start):
        distances = [counter - start - offset for counter in _program_counters(pid) for offset in image.functions.values()]
        if any(0 < distance < JUMP.size for distance in distances):  # the thread would resume in the middle of the jump
            return False
        if skew:
            os.pwrite(memory, bytes(skew) + CODE, start + image.room)
        for name, offset in image.functions.items():
            os.pwrite(memory, image.jump(name) if skew else image.original(name), start + offset)
    return True


def _program_counters(pid: int) -> Iterator[int]:
    """A thread that still counts as running is on its way through the kernel to the freezer."""
    for file in Path(f"/proc/{pid}/task").glob("*/syscall"):
        with suppress(ProcessLookupError, FileNotFoundError, ValueError):
            yield int(file.read_text().split()[-1], 16)


def _place(pid: int) -> range:
    for line in Path(f"/proc/{pid}/maps").read_text(errors="replace").splitlines():
        if line.split()[5:] == ["[vdso]"]:
            start, end = line.split()[0].split("-")
            return range(int(start, 16), int(end, 16))
    raise ProcessLookupError(f"process {pid} has no vDSO")


@contextmanager
def _opened(pid: int) -> Iterator[tuple[int, int]]:
    """The descriptor comes first: after an execve(2) it reaches nothing, instead of the new program at an old address."""
    with opened(f"/proc/{pid}/mem", os.O_RDWR) as memory:
        yield memory, _place(pid).start


@functools.cache
def _image() -> _Image:
    with _opened(os.getpid()) as (memory, start):
        content = os.pread(memory, len(_place(os.getpid())), start)
    room, count = ELF_HEADER.unpack_from(content)
    if count * SECTION.size < PARAMETERS.size + len(CODE):
        raise LookupError("it has too few section headers")
    sections = [SECTION.unpack_from(content, room + number * SECTION.size) for number in range(count)]
    symbols = {}
    for kind, offset, size, link in sections:
        if kind == DYNAMIC_SYMBOLS:
            _, names, _, _ = sections[link]
            for name, value in SYMBOL.iter_unpack(content[offset : offset + size]):
                symbols[content[names + name :].partition(b"\0")[0]] = value
    return _Image(content, room, {name: symbols[name] for name in ENTRIES})
