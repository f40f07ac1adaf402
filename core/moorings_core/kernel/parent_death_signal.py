"""Child processes that are killed when their parent dies (PR_SET_PDEATHSIG).

Source: prctl(2), PR_SET_PDEATHSIG. Set by setpriv(1) of util-linux: Python between fork and exec is not safe in a process with threads.
"""

import ctypes
import os
import shutil
import signal
from collections.abc import Sequence

from .open_file_limit import with_initial_limit

PR_SET_PDEATHSIG = 1
_CHECK = 'test "$PPID" = "$0" && exec "$@"'
"""The signal is sent for a death after setpriv asked for it: a parent that is gone already is seen by its number."""


def request() -> None:
    """Have this process killed when its parent dies from now on."""
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, ctypes.c_ulong(signal.SIGKILL))


def tied(command: Sequence[str]) -> list[str]:
    """Return a command that is killed with this process. The thread that starts it must live as long; without setpriv it is not tied."""
    setpriv = shutil.which("setpriv")
    return (
        [setpriv, "--pdeathsig", "KILL", "sh", "-c", _CHECK, str(os.getpid()), *with_initial_limit(command)]
        if setpriv
        else with_initial_limit(command)
    )
