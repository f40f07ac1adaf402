"""RLIMIT_NOFILE: the limit on open files, raised for this process and restored for the programs that it starts.

Service managers and shells give 1024, for old programs that use select(2); each watch and each node's connection takes one. Go programs,
kube-apiserver and the kubelet among them, raise it by themselves and start others with what they were given; so does this.
Source: golang.org/src/syscall/rlimit.go and exec_linux.go, prlimit(1), systemd-system.conf(5) (DefaultLimitNOFILE).
"""

import resource
import shutil
from collections.abc import Sequence

from moorings_core.base.log import get_logger

from .oom_score import without_oom_protection

log = get_logger(__name__)
_initial: list[tuple[int, int]] = []


def raise_limit() -> None:
    """Let this process open as many files as it may: the soft limit becomes the hard one."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft == hard:
        return
    try:
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    except (OSError, ValueError) as error:
        log.warning("raising the limit on open files failed", soft=soft, hard=hard, error=str(error))
        return
    _initial.append((soft, hard))


def with_initial_limit(command: Sequence[str]) -> list[str]:
    """Return a command that starts a program with the limit that this process had before it was raised, and without its OOM protection.

    Programs that close every possible descriptor would take long with a large one. One that is not installed is the caller's to miss.
    """
    command = without_oom_protection(command)
    prlimit = shutil.which("prlimit")
    if not _initial or prlimit is None or shutil.which(command[0]) is None:
        return list(command)
    soft, hard = _initial[0]
    return [prlimit, f"--nofile={soft}:{hard}", *command]
