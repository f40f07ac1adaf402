"""The cgroup that rootless labs take for the root. It is in a scope of the user's systemd, or else beside the user's own group.

Source: cgroup-v2.rst, "Delegation"; org.freedesktop.systemd1(5), StartTransientUnit.
"""

import os
from contextlib import suppress
from pathlib import Path

from moorings_core.base import programs
from moorings_core.base.polling import Attempts, poll

from .mode import RootlessError

ROOT = Path("/sys/fs/cgroup")
CONTROLLERS = ("cpu", "memory", "pids")
COMMANDS = "commands"
"""The group of the processes that have joined: only from within the tree can they start others in a node's group"""
SYSTEMD = ("org.freedesktop.systemd1", "/org/freedesktop/systemd1", "org.freedesktop.systemd1.Manager")
SECONDS = 10.0
POLL_SECONDS = 0.01


def create() -> Path | None:
    """Return a new group that has all of CONTROLLERS, or None if the user can't have one."""
    if not (ROOT / "cgroup.controllers").exists():
        return None
    try:
        if _enter_scope():
            move_to(_own_group() / "holder")
        parent = _own_group().parent
        (parent / "cgroup.subtree_control").write_text(" ".join(f"+{name}" for name in CONTROLLERS))
        group = parent / f"moorings-{os.getpid()}"
        group.mkdir(exist_ok=True)
    except OSError:
        return None
    return group


def move_to(group: Path) -> None:
    """Move this process into a group, which is created if need be. Raises OSError."""
    group.mkdir(exist_ok=True)
    (group / "cgroup.procs").write_text("0")


def join(group: Path) -> None:
    """Move this process below the labs' group. Only systemd can take it out of a login session. Raises RootlessError, OSError."""
    try:
        move_to(group / COMMANDS)
    except PermissionError:
        if not _enter_scope():
            raise RootlessError(f"this process may not enter {group}: run it in a session like the one that started your labs") from None
        move_to(group / COMMANDS)


def remove(group: Path) -> None:
    """Remove the labs' group. What the user's commands have left running moves to this process' group."""
    for _ in Attempts(SECONDS, POLL_SECONDS):
        for directory, _, _ in os.walk(group, topdown=False):
            with suppress(OSError):  # a process is just ending
                for pid in Path(directory, "cgroup.procs").read_text().split():
                    (_own_group() / "cgroup.procs").write_text(pid)
                os.rmdir(directory)
        if not group.exists():
            return


def _own_group() -> Path:
    return ROOT / Path("/proc/self/cgroup").read_text().rpartition("0::/")[2].strip()


def _enter_scope() -> bool:
    """Ask the user's systemd for a delegated scope, and return whether this process is in it."""
    unit = f"moorings-{os.getpid()}-{os.urandom(4).hex()}.scope"
    properties = ["2", "PIDs", "au", "1", str(os.getpid()), "Delegate", "b", "true"]
    command = ["busctl", "--user", "call", *SYSTEMD, "StartTransientUnit", "ssa(sv)a(sa(sv))", unit, "fail", *properties, "0"]
    try:
        programs.run(command, timeout=SECONDS, env={"XDG_RUNTIME_DIR": f"/run/user/{os.geteuid()}", **os.environ})
    except OSError:
        return False
    return bool(poll(lambda: _own_group().name == unit, SECONDS, POLL_SECONDS))
