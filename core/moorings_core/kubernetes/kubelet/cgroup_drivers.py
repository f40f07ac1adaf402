"""The cgroup drivers cgroupfs and systemd, which create, limit and remove the cgroups of pods.

Agent and container runtime must have the same driver. Names are the kubelet's, "/kubepods/burstable/podUID", and with systemd
"/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-podUID.slice", where each "-" of a name is "_".
Source: upstream's pkg/kubelet/cm/cgroup_manager_linux.go; systemd.slice(5), systemd.resource-control(5); kernel documentation, cgroup-v1
and cgroup-v2.
"""

import os
import shutil
from contextlib import suppress
from pathlib import Path
from typing import Protocol

from moorings_core.base import programs
from moorings_core.base.log import get_logger
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.runtime import Resources

log = get_logger(__name__)
ROOT = Path("/sys/fs/cgroup")
# The first is there where systemd is PID 1, see sd_booted(3); in the second it keeps what `set-property --runtime` has set.
SYSTEMD = Path("/run/systemd/system")
CONTROL = Path("/run/systemd/system.control")

SUFFIX = ".slice"
SYSTEMCTL_SECONDS = 30.0


class DriverError(MooringsError):
    """The runtime's cgroup driver can't be served on this node; the text says what to set."""


class CgroupDriver(Protocol):
    """Paths are those below the root of each hierarchy, as the runtime gets them."""

    def path(self, *names: str) -> str:
        """Return the path of a nested cgroup."""

    def name(self, directory: str) -> str:
        """Return the last of the names from which a directory's name was made."""

    def limit(self, path: str, limits: Resources) -> None:
        """Set limits of a cgroup. Raises OSError, FileNotFoundError where the kernel has no such cgroup yet."""

    def remove(self, path: str) -> None:
        """Remove a cgroup with all below it; one that is in use stays."""


def driver(base: str, *, systemd: bool) -> CgroupDriver:
    """Return the driver that the runtime has; base: the node's own cgroup, "" is the root. Raises DriverError."""
    if not systemd:
        return Cgroupfs(base)
    if base.strip("/"):
        words = f"the container runtime has the systemd cgroup driver, which can't put pods below --cgroup {base}"
        raise DriverError(f"{words}: set SystemdCgroup = false in containerd's configuration, or leave --cgroup out")
    if not SYSTEMD.is_dir():
        words = "the container runtime has the systemd cgroup driver, but systemd does not run here"
        raise DriverError(f"{words}: set SystemdCgroup = false in containerd's configuration")
    return Systemd()


class Cgroupfs:
    """The kernel's file system; on v1 there is a directory in every hierarchy."""

    def __init__(self, base: str = "") -> None:
        self._base = base.rstrip("/")

    def path(self, *names: str) -> str:
        """Return the path of a nested cgroup."""
        return "/".join((self._base, *names))

    def name(self, directory: str) -> str:
        """Return the directory's name."""
        return directory

    def limit(self, path: str, limits: Resources) -> None:
        """Write the limits' files."""
        one = is_unified()
        for file, text in (unified(limits) if one else legacy(limits)).items():
            (ROOT / ("" if one else file.partition(".")[0]) / path.lstrip("/") / file).write_text(text)

    def remove(self, path: str) -> None:
        """Remove the directories from below."""
        for hierarchy in hierarchies():
            for directory, _, _ in os.walk(hierarchy / path.lstrip("/"), topdown=False):
                try:
                    os.rmdir(directory)
                except OSError as error:
                    log.debug("cgroup still in use", path=directory, error=str(error))


class Systemd:
    """Slices of systemd. The runtime has their containers' scopes made, and with them the slices."""

    def path(self, *names: str) -> str:
        """Return the path of a nested slice."""
        parts = [name.replace("-", "_") for name in names]
        return "".join(f"/{'-'.join(parts[: end + 1])}{SUFFIX}" for end in range(len(parts)))

    def name(self, directory: str) -> str:
        """Return the last part of a slice's name."""
        return directory.removesuffix(SUFFIX).rpartition("-")[2].replace("_", "-")

    def limit(self, path: str, limits: Resources) -> None:
        """Have systemd set the slice's properties until the machine ends."""
        command = ["systemctl", "set-property", "--runtime", Path(path).name, *properties(limits, one=is_unified())]
        programs.run(command, timeout=SYSTEMCTL_SECONDS)

    def remove(self, path: str) -> None:
        """Stop the slice, and forget its properties. Stopping would kill its processes, which may be those of another runtime."""
        if _has_processes(path):
            log.debug("cgroup still in use", path=path)
            return
        unit = Path(path).name
        try:
            programs.run(["systemctl", "stop", unit], timeout=SYSTEMCTL_SECONDS)
        except OSError as error:
            log.warning("stopping a slice failed", unit=unit, error=str(error))
        shutil.rmtree(CONTROL / f"{unit}.d", ignore_errors=True)


def properties(limits: Resources, *, one: bool) -> list[str]:
    """Return what says limits to systemd; one: with cgroup v2. Pure."""
    found = [f"CPUWeight={weight(limits.cpu_shares)}" if one else f"CPUShares={limits.cpu_shares}"]
    if limits.cpu_quota:
        found.append(f"CPUQuota={100 * limits.cpu_quota / limits.cpu_period:.2f}%")
    return found + ([f"MemoryMax={limits.memory}"] if limits.memory else [])


def legacy(limits: Resources) -> dict[str, str]:
    """Return what says limits to cgroup v1: file -> text. Pure."""
    found = {"cpu.shares": str(limits.cpu_shares)}
    if limits.cpu_quota:
        found |= {"cpu.cfs_period_us": str(limits.cpu_period), "cpu.cfs_quota_us": str(limits.cpu_quota)}
    return found | ({"memory.limit_in_bytes": str(limits.memory)} if limits.memory else {})


def unified(limits: Resources) -> dict[str, str]:
    """Return what says limits to cgroup v2: file -> text. Pure."""
    found = {"cpu.weight": str(weight(limits.cpu_shares))}
    if limits.cpu_quota:
        found["cpu.max"] = f"{limits.cpu_quota} {limits.cpu_period}"
    return found | ({"memory.max": str(limits.memory)} if limits.memory else {})


def weight(shares: int) -> int:
    """Return the weight of cgroup v2 for shares of cgroup v1. Source: upstream's getCPUWeight; runc's."""
    return 1 + (shares - 2) * 9999 // 262142


def is_unified() -> bool:
    """Whether the machine has cgroup v2 alone."""
    return (ROOT / "cgroup.controllers").exists()


def hierarchies() -> list[Path]:
    """Return the root of each hierarchy: v2 has one."""
    return [ROOT] if is_unified() else [p for p in ROOT.iterdir() if p.is_dir() and not p.is_symlink()]


def _has_processes(path: str) -> bool:
    for hierarchy in hierarchies():
        for directory, _, _ in os.walk(hierarchy / path.lstrip("/")):
            with suppress(FileNotFoundError):  # systemd removes empty scopes at any time
                if Path(directory, "cgroup.procs").read_text():
                    return True
    return False
