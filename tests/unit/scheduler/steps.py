"""Counts work in place of timing it."""

from __future__ import annotations

import gc
import sys


def steps(work, *args) -> int:
    """Return how many bytecode instructions a function runs, those of everything that it calls included."""
    count = 0

    def trace(frame, event, _argument):
        nonlocal count
        frame.f_trace = trace  # Python 3.13 reports the instructions of a first call only if this is set before they are asked for
        frame.f_trace_opcodes, frame.f_trace_lines = True, False
        count += event == "opcode"
        return trace

    before, collects = sys.gettrace(), gc.isenabled()
    gc.disable()  # finalizers of other tests' objects are no part of it
    sys._getframe().f_trace_opcodes = True  # Python 3.12 reports instructions only if some frame has asked before `settrace`
    sys.settrace(trace)
    try:
        work(*args)
    finally:
        sys.settrace(before)
        if collects:
            gc.enable()
    return count
