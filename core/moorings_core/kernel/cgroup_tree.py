"""What pods need of a machine's cgroups, and the step that lets a group of v2 have counted groups below it.

Source: the kernel's Documentation/admin-guide/cgroup-v2.rst ("No Internal Process Constraint", "Threads") and kernel-parameters.txt;
for `cgroup_enable`, raspberrypi/linux, issue 6980.
"""

import errno
import os
from contextlib import suppress
from pathlib import Path

from moorings_core.base.polling import Attempts
from moorings_core.ports.errors import MooringsError

ROOT = Path("/sys/fs/cgroup")
CONTROLLERS = ("cpu", "memory")
"""An OCI runtime refuses every container without them, also one that has no limits"""
ASIDE = "init"
"""The group for a container's own processes, as in Docker's image `dind`"""
MOVE_SECONDS = 5.0
POLL_SECONDS = 0.01
PRIVILEGED = "a container has to be started with --privileged"
LISTING = f"cat {ROOT}/cgroup.controllers || ls {ROOT}"
"""A shell command whose output `problem` takes"""
IS_WRITABLE = f"test -w {ROOT}/cgroup.procs || test -w {ROOT}/memory/cgroup.procs"


class CgroupError(MooringsError):
    """A cgroup can't be set up; the text names its file."""


def problem(listing: str, *, is_writable: bool) -> str:
    """Return why containers can't get cgroups, and the remedy; "" if they can. listing: the controllers' names. Pure."""
    present = listing.replace(",", " ").split()
    if missing := [name for name in CONTROLLERS if name not in present]:
        parameters = " ".join(f"cgroup_enable={name}" for name in missing)
        return (
            f"{ROOT} has no {' and no '.join(missing)} controller: boot without `cgroup_disable`, or on a Raspberry Pi add "
            f"`{parameters}` to /boot/firmware/cmdline.txt. A container needs the controller from its host, and from an engine run by root"
        )
    return "" if is_writable else f"{ROOT} is read-only: {PRIVILEGED}"


def local_problem() -> str:
    """Return the `problem` of this machine."""
    if (ROOT / "cgroup.controllers").exists():
        return problem((ROOT / "cgroup.controllers").read_text(), is_writable=not _is_read_only(ROOT))
    names = [file.parent.name for file in ROOT.glob("*/cgroup.procs")]  # a directory stays when its hierarchy is unmounted
    return problem(" ".join(names), is_writable=not _is_read_only(ROOT / "memory"))


def _is_read_only(path: Path) -> bool:
    return path.exists() and bool(os.statvfs(path).f_flag & os.ST_RDONLY)


def delegate(group: Path) -> None:
    """Let the groups below a group be counted by all of its controllers. Does nothing on v1. Raises CgroupError.

    Only the machine's root group may have processes beside counted groups. A container's root is not that one, so its processes are
    moved aside first. With them in place, `cpu` would turn it into a threaded subtree, in which no group can hold a process.
    """
    control = group / "cgroup.subtree_control"
    if not control.exists() or not _undelegated(group):
        return
    is_machines_root = not (group / "cgroup.type").exists()
    for _ in Attempts(MOVE_SECONDS, POLL_SECONDS):
        try:
            if not is_machines_root and _processes(group):
                _move_aside(group)
            # All in one write, which takes effect whole or not at all.
            control.write_text(" ".join(f"+{name}" for name in _undelegated(group)))
            return
        except OSError as error:
            if error.errno != errno.EBUSY:  # a process has been started meanwhile
                raise CgroupError(f"{control}: controllers can't be enabled ({error.strerror}); {PRIVILEGED}") from error
    raise CgroupError(f"{group} has processes that can't be moved to {group / ASIDE}: start the container without --pid")


def _undelegated(group: Path) -> set[str]:
    return set((group / "cgroup.controllers").read_text().split()) - set((group / "cgroup.subtree_control").read_text().split())


def _processes(group: Path) -> list[str]:
    return (group / "cgroup.procs").read_text().split()


def _move_aside(group: Path) -> None:
    control = group / "cgroup.subtree_control"
    if threaded := control.read_text().split():  # no other controllers can be enabled beside processes
        control.write_text(" ".join(f"-{name}" for name in threaded))
    (group / ASIDE).mkdir(exist_ok=True)
    for pid in _processes(group):
        with suppress(ProcessLookupError):
            (group / ASIDE / "cgroup.procs").write_text(pid)
