"""The arguments that `ps` shows of a process that was forked and runs another program without exec.

Source: proc_pid_cmdline(5); proc_pid_stat(5), arg_start and arg_end. PR_SET_MM could move that area, but needs CAP_SYS_RESOURCE.
"""

import ctypes
import os
from collections.abc import Sequence
from pathlib import Path

ARG_START = 45
"""Counted from the field after the program's name"""


def set_arguments(arguments: Sequence[str]) -> None:
    """Overwrite the arguments of this process. They are cut to the length of those that it was started with."""
    start, end = map(int, Path("/proc/self/stat").read_text().rpartition(")")[2].split()[ARG_START : ARG_START + 2])
    size = end - start
    ctypes.memmove(start, os.fsencode("\0".join(arguments))[: size - 1].ljust(size, b"\0"), size)
