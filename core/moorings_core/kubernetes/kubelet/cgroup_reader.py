"""Reads what cgroups, network interfaces and file systems have counted, for cAdvisor's metrics. Blocking: run it in a thread.

A cgroup is given by its path below the roots of the hierarchies, "" is the root. One that ends while it is read has less to tell.
Source: cAdvisor's container/libcontainer/handler.go (networkStatsFromProc) and fs/fs.go; proc_pid_net(5).
"""

import os
import socket
from collections.abc import Callable, Iterator
from itertools import islice

from moorings_core.kernel.mounts import mount_table
from moorings_core.kernel.rtnetlink.monitor import POD_LINKS

from .cgroup_drivers import ROOT, is_unified
from .cgroup_stats import Value, legacy, unified

PROC = "/proc"
FILE_BYTES = 1 << 20
"""How much of a file is read: a pod may have any number of processes and interfaces."""
MAX_INTERFACES = 32
"""Of one network namespace"""
IGNORED = ("lo", "veth", "docker", "nerdctl")
"""How interfaces begin that don't count: they are inside, or the node's ends of those of pods."""
COUNTS = (("bytes", 0), ("packets", 1), ("errors", 2), ("packets_dropped", 3))
"""The columns of /proc/net/dev from the first of each direction on"""


def cgroup_values(path: str, device: Callable[[str], str]) -> Iterator[Value]:
    """Yield what a cgroup uses and may use; device: returns the path of a device by its number."""
    one = is_unified()
    for value in (unified if one else legacy)(lambda file: read_text(f"{_directory(path, file, one=one)}/{file}")):
        yield value._replace(label=device(value.label)) if ":" in value.label else value


def subgroups(path: str) -> list[str]:
    """Return the names of the cgroups right below one."""
    try:
        with os.scandir(_directory(path)) as found:
            return [entry.name for entry in found if entry.is_dir(follow_symlinks=False)]
    except OSError:
        return []


def created(path: str) -> float:
    """Return since when a cgroup is there, 0 if it is not. Its directory changes with those below it, its list of processes does not."""
    try:
        return min(os.stat(f"{_directory(path)}{file}").st_mtime for file in ("", "/cgroup.procs"))
    except OSError:
        return 0


def device_path(number: str) -> str:
    """Return the path of a block device (major:minor), its number where it is gone."""
    lines = read_text(f"/sys/dev/block/{number}/uevent").splitlines()
    return next((f"/dev/{line.removeprefix('DEVNAME=')}" for line in lines if line.startswith("DEVNAME=")), number)


def network_values(path: str, ignored: frozenset[str]) -> Iterator[Value]:
    """Yield what the interfaces have counted that a cgroup's processes see."""
    process = read_text(f"{_directory(path)}/cgroup.procs").partition("\n")[0]
    return interfaces(read_text(f"{PROC}/{process}/net/dev"), ignored) if process else iter(())


def node_network_values(ignored: frozenset[str]) -> Iterator[Value]:
    """Yield what the node's own interfaces have counted."""
    return interfaces(read_text(f"{PROC}/self/net/dev"), ignored)


def interfaces(text: str, ignored: frozenset[str] = frozenset()) -> Iterator[Value]:
    """Yield the counts of /proc/net/dev, without those of some interfaces. Pure."""
    lines = (line.replace(":", " ", 1).split() for line in text.splitlines()[2:])
    counted = (line for line in lines if len(line) == 17 and not line[0].lower().startswith(IGNORED) and line[0] not in ignored)
    for name, *counts in islice(counted, MAX_INTERFACES):
        for direction, first in (("receive", 0), ("transmit", 8)):
            for count, column in COUNTS:
                yield Value(f"container_network_{direction}_{count}_total", int(counts[first + column]), name)


def pod_links() -> frozenset[str]:
    """Return the node's ends of the pods' links: their names are the network's own choice."""
    return frozenset(name for index, name in socket.if_nameindex() if index >= POD_LINKS)


def file_systems() -> Iterator[Value]:
    """Yield the size of each file system on a device, and of the root."""
    seen: set[str] = set()
    for mount in mount_table():
        if mount.source in seen or not (mount.path == "/" or mount.source.startswith("/dev/")):
            continue
        seen.add(mount.source)
        try:
            found = os.statvfs(mount.path)
        except OSError:
            continue
        yield Value("container_fs_limit_bytes", found.f_blocks * found.f_frsize, mount.source)
        yield Value("container_fs_usage_bytes", (found.f_blocks - found.f_bfree) * found.f_frsize, mount.source)


def read_text(path: str) -> str:
    """Return a file's text, "" where there is none."""
    try:
        with open(path, "rb") as file:
            return file.read(FILE_BYTES).decode(errors="replace")
    except OSError:
        return ""


def _directory(path: str, file: str = "cgroup.procs", *, one: bool | None = None) -> str:
    """Return where a file of a cgroup is: on v1 its name begins with that of its hierarchy, but for those that each has."""
    if is_unified() if one is None else one:
        return f"{ROOT}{path}"
    hierarchy = file.partition(".")[0]
    return f"{ROOT}/{'cpu' if hierarchy == 'cgroup' else hierarchy}{path}"
