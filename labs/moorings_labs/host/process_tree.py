"""Finds processes by their ancestry, for labs that have no cgroups. Source: proc_tid_children(5), proc_pid_status(5)."""

import os
import re
from contextlib import suppress
from pathlib import Path


def descendants(pid: int) -> list[int]:
    """Return the processes below one, parents first."""
    try:
        threads = os.listdir(f"/proc/{pid}/task")
    except OSError:
        return []
    children: list[int] = []
    for thread in threads:
        with suppress(OSError):  # it has ended
            children += map(int, Path(f"/proc/{pid}/task/{thread}/children").read_text().split())
    return [*children, *(below for child in children for below in descendants(child))]


def by_inner_pid(first: int) -> dict[int, int]:
    """Return the processes below a PID 1, by their IDs in its namespace."""
    depth = len(_pids(first))
    return {pids[depth - 1]: pid for pid in descendants(first) if 0 < depth <= len(pids := _pids(pid))}


def _pids(pid: int) -> list[int]:
    """Return a process' ID in each PID namespace, from the outermost one."""
    with suppress(OSError):
        if line := re.search(rb"^NSpid:(.*)", Path(f"/proc/{pid}/status").read_bytes(), re.MULTILINE):
            return list(map(int, line[1].split()))
    return []
