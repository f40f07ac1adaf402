"""The kernel's limit of processes and threads. Source: proc(5), pid_max and threads-max."""

from pathlib import Path


def pid_limit() -> int:
    """Return how many processes and threads can exist at once."""
    return min(int(Path("/proc/sys/kernel", name).read_text()) for name in ("pid_max", "threads-max"))
