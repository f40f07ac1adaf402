"""Drivers by fork: a process that has imported everything makes each one in a few milliseconds, so that it can be killed often.

Lines of JSON: {"run": [arguments of moorings csi], "crash_at": point, "uptime": seconds} answers the pid, {"wait": pid} the exit code.
"""

from __future__ import annotations

import atexit
import ctypes
import inspect
import json
import os
import subprocess
import sys
import tempfile
import time
import traceback
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Any

from moorings_core.kernel import namespaces
from tests.support import file_disks
from tests.support.packages import importable, install

CLONE_NEWTIME = 0x80
_running: list[subprocess.Popen[str]] = []


def run(arguments: list[str], crash_at: str, uptime: int = 0) -> int:
    """Start a driver and return its pid. uptime: for how long it and its children take the machine to be up, unless 0."""
    return _ask({"run": arguments, "crash_at": crash_at, "uptime": uptime})


def wait(pid: int) -> int:
    """Return the exit code of a driver once it has ended; negative for a signal."""
    return _ask({"wait": pid})


def _ask(question: dict[str, Any]) -> int:
    if not _running:
        command = [sys.executable, "-m", "tests.e2e.storage.zygote"]
        _running.append(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
        atexit.register(_end)
    process = _running[0]
    assert process.stdin is not None
    assert process.stdout is not None
    process.stdin.write(json.dumps(question) + "\n")
    process.stdin.flush()
    return int(process.stdout.readline())


def _end() -> None:
    process = _running.pop()
    process.communicate()


def _serve() -> None:
    """Answer until there are no more questions; the package of `tests.support.file_disks` is installed meanwhile."""
    with tempfile.TemporaryDirectory() as site:
        install(Path(site), "file_disks", inspect.getsource(file_disks), file_disks.ENTRY_POINTS)
        with importable(Path(site)):
            _run()


def _run() -> None:
    import moorings_csi.disks.driver
    import moorings_csi.driver  # noqa: F401  what every child needs
    from moorings_csi.cli import csi

    for line in sys.stdin:
        question = json.loads(line)
        if "wait" in question:
            answer = os.waitstatus_to_exitcode(os.waitpid(question["wait"], 0)[1])
        else:
            answer = os.fork()
            if answer == 0:
                os.environ["MOORINGS_CSI_CRASH_AT"] = question["crash_at"]
                os.dup2(2, 1)
                if question["uptime"]:
                    _set_uptime(question["uptime"])
                _end_with(partial(csi.main, question["run"], "moorings csi"))
        print(answer, flush=True)


def _set_uptime(seconds: int) -> None:
    """Source: time_namespaces(7)."""
    namespaces.unshare(CLONE_NEWTIME)
    Path("/proc/self/timens_offsets").write_text(f"monotonic {seconds - int(time.monotonic())} 0")
    with open("/proc/self/ns/time_for_children") as namespace:  # older kernels give no thread to a process that stays outside
        assert ctypes.CDLL(None).setns(namespace.fileno(), CLONE_NEWTIME) == 0


def _end_with(work: Callable[[], object]) -> None:
    """End this process with the exit code of work, and with nothing of what its parent does at its own end."""
    code = 1
    try:
        work()
    except SystemExit as end:
        code = end.code if isinstance(end.code, int) else int(end.code is not None)
    except BaseException:
        traceback.print_exc()
    os._exit(code)


if __name__ == "__main__":
    _serve()
