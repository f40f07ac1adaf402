"""Finds the machine's mounts whose servers do not answer, such as sshfs off the VPN. A node that overlaid one would wait for good."""

import functools
import subprocess
import threading
import time
from collections.abc import Sequence
from contextlib import suppress

from moorings_core.base.terminal.progress import say
from moorings_core.kernel.mounts import Mount

SERVED = ("fuse", "nfs", "cifs", "smb", "9p", "ceph", "afs", "lustre", "virtiofs", "vboxsf")
"""The beginnings of the types of file systems that ask a server"""
ANSWER_SECONDS = 3.0
KNOWN_SECONDS = 60
_asking = threading.Lock()
"""Nodes start in threads, and one answer serves them all"""


def among(table: Sequence[Mount]) -> list[str]:
    """Return the paths of those that are silent, with a warning for each."""
    served = frozenset(mount.path for mount in table if mount.fs_type.startswith(SERVED))
    with _asking:
        return _silent(served, int(time.monotonic()) // KNOWN_SECONDS)


@functools.lru_cache(1)
def _silent(paths: frozenset[str], _period: int) -> list[str]:
    """Processes ask, since a thread that waits for a server can't be ended. statfs(2) is never answered from a cache."""
    questions = {path: _ask(path) for path in sorted(paths)}
    end = time.monotonic() + ANSWER_SECONDS
    for process in questions.values():
        with suppress(subprocess.TimeoutExpired):
            process.wait(max(end - time.monotonic(), 0))
    silent = [path for path, process in questions.items() if process.poll() is None]
    for path in silent:
        say(f"warning: the mount {path} does not answer within {ANSWER_SECONDS:g} s, so nodes do not have it")
        questions[path].kill()
        threading.Thread(target=questions[path].wait, daemon=True).start()
    return silent


def _ask(path: str) -> subprocess.Popen[bytes]:
    return subprocess.Popen(["stat", "-f", "--", path], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
