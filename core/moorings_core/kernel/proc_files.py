"""Reads the kernel's files about processes and devices, which vanish with them. Source: proc(5)."""

from pathlib import Path


def read(file: str | Path) -> bytes:
    """Return the content of a file, or nothing if it can't be read."""
    try:
        return Path(file).read_bytes()
    except OSError:
        return b""


def command_line(pid: int | None) -> bytes:
    """Return the arguments of a process, each ended by a NUL, or nothing if it has ended."""
    return read(f"/proc/{pid}/cmdline")


def start_time(pid: int) -> str:
    """Return when a process started, or "" if it has ended. Unlike its ID alone, this tells it from a later process."""
    fields = read(f"/proc/{pid}/stat").rpartition(b")")[2].decode().split()
    return fields[19] if fields and fields[0] not in ("Z", "X") else ""
