"""Whether this machine, or the container that stands for it, leaves room for the smallest lab.

Source: cgroup_namespaces(7): a container sees its own group, with its limits, as the root.
"""

import os
import resource
from pathlib import Path

from moorings_core.kernel import cgroup_tree
from moorings_labs import layout

MIB = 1 << 20
LEAST_MEMORY = 256 * MIB
LEAST_PROCESSES = 64
LEAST_OPEN_FILES = 256
SOCKETS = Path("/run")


def problem() -> str:
    """Return what is too small or can't be written, with the remedy; "" if nothing is."""
    labs = _directory_problem(layout.root(), 32 * MIB, "change that, or set MOORINGS_LAB_ROOT to another directory")
    return labs or _directory_problem(SOCKETS, MIB, "mount a tmpfs there") or _limit_problem()


def _directory_problem(directory: Path, least_bytes: int, remedy: str) -> str:
    place = next(path for path in (directory, *directory.parents) if os.path.exists(path))
    status = os.statvfs(place)
    if status.f_flag & os.ST_RDONLY:
        return f"{place} is read-only: {remedy}"
    if status.f_blocks and status.f_bfree * status.f_frsize < least_bytes:
        return f"{place} has less than {least_bytes // MIB} MiB free: {remedy}"
    return ""


def _limit_problem() -> str:
    if _is_below(LEAST_MEMORY, "memory.max", "memory/memory.limit_in_bytes"):
        return f"this container has less than {LEAST_MEMORY // MIB} MiB of memory: raise its --memory"
    if _is_below(LEAST_PROCESSES, "pids.max", "pids/pids.max"):
        return f"this container may have fewer than {LEAST_PROCESSES} processes: raise its --pids-limit"
    if 0 <= resource.getrlimit(resource.RLIMIT_NOFILE)[1] < LEAST_OPEN_FILES:
        return f"this shell may open fewer than {LEAST_OPEN_FILES} files: raise `ulimit -Hn`"
    return ""


def _is_below(least: int, *names: str) -> bool:
    files = (cgroup_tree.ROOT / name for name in names)
    limits = (file.read_text().strip() for file in files if file.exists())
    return any(limit.isdecimal() and int(limit) < least for limit in limits)
