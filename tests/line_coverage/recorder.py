"""Records the source lines that a process runs, on a device that all processes of a Python environment share.

coverage.py saves its data when a process exits, and tests end most processes with SIGKILL. A byte in a shared mapping survives that.
Each line reports only once per process (PEP 669), so the tests run at their usual speed. This needs Python 3.12.

The environment imports this file at start-up, so it uses only modules that are cheap to import.
"""

import marshal
import mmap
import os
import sys

INDEX = "index"
"""A file in the data folder: the device, its label, and where each source file's lines begin"""


def open_marks(folder):
    """Return the offsets of the source files, and the mapping with one byte for each line. Raises OSError."""
    with open(f"{folder}/{INDEX}", "rb") as file:
        device, label, offsets = marshal.loads(file.read())
    with open(device, "r+b", buffering=0) as file:
        if file.read(len(label)) != label:  # after a reboot, that name may belong to somebody's volume
            raise OSError(f"{device} no longer holds the marks of {folder}")
        return offsets, mmap.mmap(file.fileno(), file.seek(0, os.SEEK_END))


def start(folder):
    """Record from now on, unless this process can't open the data, as in a container or as another user."""
    monitoring = sys.monitoring
    if monitoring.get_tool(monitoring.COVERAGE_ID):  # `site` reads a virtual environment's .pth files twice
        return
    try:
        offsets, lines = open_marks(folder)
    except OSError:
        return

    def on_start(code, _position):
        if code.co_filename in offsets:
            monitoring.set_local_events(monitoring.COVERAGE_ID, code, monitoring.events.LINE)
        return monitoring.DISABLE

    def on_line(code, number):
        lines[offsets[code.co_filename] + number] = 1
        return monitoring.DISABLE

    monitoring.use_tool_id(monitoring.COVERAGE_ID, "moorings")
    monitoring.register_callback(monitoring.COVERAGE_ID, monitoring.events.PY_START, on_start)
    monitoring.register_callback(monitoring.COVERAGE_ID, monitoring.events.LINE, on_line)
    monitoring.set_events(monitoring.COVERAGE_ID, monitoring.events.PY_START)
