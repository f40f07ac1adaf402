"""A process replaces itself, which needs no supervisor. Source: execve(2): the PID, the children and inheritable descriptors stay."""

import os
import sys
import threading
from contextlib import suppress
from pathlib import Path
from typing import NoReturn

FIRST_SOCKET = 3
"""Source: sd_listen_fds(3)"""


class RestartDue(Exception):
    """A process has stopped its components, and is to call `reexec`."""


def reexec() -> NoReturn:
    """Start this program again with the same arguments, and with the sockets that its supervisor gave it."""
    if os.environ.get("LISTEN_PID") == str(os.getpid()):
        for number in range(int(os.environ.get("LISTEN_FDS", "0"))):
            with suppress(OSError):
                os.set_inheritable(FIRST_SOCKET + number, True)
    sys.stdout.flush()
    sys.stderr.flush()
    os.execv(sys.executable, [sys.executable, *sys.orig_argv[1:]])


def reap_inherited_children() -> None:
    """Wait for the children from before a `reexec`, such as bird, which would stay zombies. Call it before any child is started.

    Source: proc_tid_children(5).
    """
    with suppress(OSError):
        for child in Path("/proc/thread-self/children").read_text().split():
            threading.Thread(target=_reap, args=(int(child),), daemon=True).start()


def _reap(child: int) -> None:
    with suppress(ChildProcessError):
        os.waitpid(child, 0)
