"""Freezes a node's program. A swap can't leave its stage while the agent of a Ready node is frozen."""

import os
import signal
from contextlib import contextmanager, suppress

from moorings_labs.lab import find_lab
from moorings_labs.node import node_processes


@contextmanager
def frozen(lab, node, program):
    pid = node_processes.program_of(find_lab(lab.name).layout, node, program)
    assert pid
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        with suppress(ProcessLookupError):  # the block may kill it
            os.kill(pid, signal.SIGCONT)
