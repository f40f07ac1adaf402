"""cgroups of lab nodes, in every hierarchy of the machine, v1 or v2: creation, limits, processes and removal.

LAB                 the limit of PIDs
LAB/NODE            the caps; no process of its own, since v2 allows none where groups below are counted
LAB/NODE/system     PID 1, the runtime, the agent
LAB/NODE/kubepods   the pods, made by the runtime
LAB/NODE/machine    what a bare machine sees as the root
"""

import errno
import itertools
import os
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from moorings_core.kernel import cgroup_tree
from moorings_core.kernel.pid_limit import pid_limit
from moorings_labs.rootless import mode as rootless

from . import netns_exec

ROOT = cgroup_tree.ROOT
SYSTEM = "system"
MACHINE = "machine"
CPU_PERIOD = 100_000
# CPU shares (v1) and weight (v2) of a group, and the factor for a group with priority
SHARES = 1024
WEIGHT = 100
FIRST_TIMES = 20

LEAVE_SECONDS = 5.0
POLL_SECONDS = 0.005
# Control files of v1 and of v2
FREEZERS = ("freezer.state", "cgroup.freeze")
MEMORY_LIMITS = ("memory.limit_in_bytes", "memory.max")

MEMORY_STEP = 1 << 20
PID_SHARE = 0.9
"""Of the machine's PIDs. A lab that took all would leave none for a shell or for `down`. Source: cgroup-v1/pids.rst"""


def make(lab: str, node: str, cpu: float = 0, memory: int = 0, *, first: bool = False) -> list[Path]:
    """Create a node's cgroups with its limits (cores and bytes; 0: none); return those that its processes join.

    first: where there is not time for all it has most of it, as a server has, for whose answers all nodes wait.
    """
    found: list[Path] = []
    for hierarchy in _hierarchies():
        for group in (hierarchy / lab, hierarchy / lab / node, hierarchy / lab / node / SYSTEM):
            cgroup_tree.delegate(group.parent)
            group.mkdir(parents=True, exist_ok=True)
            _inherit(group)
        _write(hierarchy / lab, {"pids.max": str(int(pid_limit() * PID_SHARE))})
        _limit(hierarchy / lab / node, cpu, memory, first=first)
        found.append(hierarchy / lab / node / SYSTEM)
    return found


def problem() -> str:
    """Return why nodes can't get cgroups here, or "". Labs without root can do without them."""
    if rootless.is_active():
        return ""
    with suppress(PermissionError):  # the check of the rights reports it
        netns_exec.restore_cgroups()
    return cgroup_tree.local_problem()


def weigh(lab: str, factor: int) -> None:
    """Give a whole lab as much CPU time as so many busy processes get. By default it counts as one."""
    for hierarchy in _hierarchies():
        _write(hierarchy / lab, {"cpu.shares": str(SHARES * factor), "cpu.weight": str(WEIGHT * factor)})


def make_root(lab: str, node: str) -> dict[Path, Path]:
    """Create the group that a bare machine takes for the root, with `system` in it; return it by hierarchy."""
    make(lab, node)
    roots = {hierarchy: hierarchy / lab / node / MACHINE for hierarchy in _hierarchies()}
    for root in roots.values():
        _clear(root)  # on v2 no process can join a group that has delegated its controllers
        for group in (root, root / SYSTEM):
            group.mkdir(exist_ok=True)
            _inherit(group)
    return roots


def joined(groups: Sequence[str | Path], command: Sequence[str]) -> list[str]:
    """Return the command, wrapped to join the groups first."""
    script = "".join(f"echo $$ > {group}/cgroup.procs && " for group in groups) + 'exec "$@"'
    return ["sh", "-c", script, "sh", *command]


def members(lab: str, node: str) -> list[int]:
    """Return the processes of a node, those of its pods too."""
    if rootless.lacks_cgroups():
        return []
    found: set[int] = set()
    for directory, _, _ in os.walk(_hierarchies()[0] / lab / node):
        try:
            found |= {int(pid) for pid in Path(directory, "cgroup.procs").read_text().split()}
        except OSError:
            continue  # it went meanwhile
    return sorted(found - {0})  # of another process namespace


def freeze(lab: str, node: str) -> None:
    """Begin to freeze all processes of a node. Source: cgroup-v1/freezer-subsystem.rst; cgroup-v2.rst, cgroup.freeze."""
    rootless.require_cgroups("freezing a node or pod")
    _write(_group_with(FREEZERS, lab, node), {"freezer.state": "FROZEN", "cgroup.freeze": "1"})


def is_frozen(lab: str, node: str) -> bool:
    """Whether all processes of a node are frozen by now, or wait in the kernel and freeze before they leave it.

    One that waits for a volume which a frozen process serves never gets to the freezer.
    """
    group = _group_with(FREEZERS, lab, node)
    files = (group / name for name in ("freezer.state", "cgroup.events", "cgroup.freeze")) if group else ()
    lines = {line for file in files if file.exists() for line in file.read_text().splitlines()}
    if not lines.isdisjoint({"FROZEN", "frozen 1"}):
        return True
    return not lines.isdisjoint({"FREEZING", "1"}) and not any(map(_is_runnable, members(lab, node)))


def _is_runnable(pid: int) -> bool:
    """Whether a thread of a process runs. Source: proc_pid_stat(5)."""
    with suppress(OSError):  # it has ended
        return any(file.read_text().rpartition(")")[2].split()[0] == "R" for file in Path(f"/proc/{pid}/task").glob("*/stat"))
    return False


def thaw(lab: str, node: str) -> None:
    """Let the processes of a node run, if it has any."""
    _write(_group_with(FREEZERS, lab, node), {"freezer.state": "THAWED", "cgroup.freeze": "0"})


def thaw_containers(lab: str, node: str) -> None:
    """Thaw every group of a node. An OCI runtime freezes a container while it signals it, and may be killed in between."""
    if (group := _group_with(FREEZERS, lab, node)) is not None:
        for directory, _, _ in os.walk(group):
            with suppress(OSError):  # it went meanwhile
                _write(Path(directory), {"freezer.state": "THAWED"})


def limit_memory(lab: str, node: str, limit: int) -> None:
    """Set the memory limit of a node, if it runs, in bytes; 0: none."""
    _write(_group_with(MEMORY_LIMITS, lab, node), {"memory.limit_in_bytes": str(limit or -1), "memory.max": str(limit or "max")})


def memory_limit(lab: str, node: str) -> int | None:
    """Return the limit of a node, or of a group below it, as `limit_memory` takes it; None without such a group."""
    limit = _read_memory_file(lab, node, MEMORY_LIMITS).strip()
    return int(limit.replace("max", "0")) if limit else None


def memory_limit_hits(lab: str, node: str) -> int:
    """Return how many allocations have met a group's limit. Source: cgroup-v1/memory.rst, failcnt; cgroup-v2.rst, memory.events."""
    lines = _read_memory_file(lab, node, ("memory.failcnt", "memory.events.local")).splitlines()
    return sum(int(count) for line in lines if (count := line.removeprefix("max ")).isdecimal())


def _read_memory_file(lab: str, node: str, names: Sequence[str]) -> str:
    group = _group_with(names, lab, node)
    return next((file.read_text() for name in names if group and (file := group / name).exists()), "")


def limit_memory_to_usage(lab: str, node: str, room: int = 0) -> None:
    """Lower a node's limit to the memory that it uses, without its page cache, and some bytes more. Raises OSError."""
    rootless.require_cgroups("the fault memory")
    group = _group_with(MEMORY_LIMITS, lab, node)
    if group is None:
        raise OSError(errno.ENOTSUP, "this machine has no memory cgroup")
    stat = dict(line.split() for line in (group / "memory.stat").read_text().splitlines())
    usage = next(int(file.read_text()) for name in ("memory.usage_in_bytes", "memory.current") if (file := group / name).exists())
    cache = sum(int(stat.get(f"total_{name}") or stat[name]) for name in ("active_file", "inactive_file"))
    for limit in itertools.count(usage - cache + room, MEMORY_STEP):
        try:
            return limit_memory(lab, node, min(limit, memory_limit(lab, node) or limit))
        except OSError as error:
            if error.errno != errno.EBUSY:  # v1 refuses a limit that it can't reach by reclaim
                raise


def _group_with(files: Sequence[str], lab: str, node: str) -> Path | None:
    """Return a node's group in the first hierarchy that has one of some control files."""
    groups = [hierarchy / lab / node for hierarchy in _hierarchies()]
    return next((group for name in files for group in groups if (group / name).exists()), None)


def _write(group: Path | None, values: Mapping[str, str]) -> None:
    """Write the control files that a group has; "" leaves one as it is."""
    for name, value in values.items():
        if group and value and (group / name).exists():
            (group / name).write_text(value)


def remove(lab: str, node: str | None = None, *nodes: str) -> None:
    """Remove nodes' cgroups once the processes that were killed have left them, and the lab's when no node is in it any more."""
    for hierarchy in _hierarchies():
        for name in nodes if node is None else (node, *nodes):
            _clear(hierarchy / lab / name)
        _remove(hierarchy / lab)


def directories(lab: str) -> list[Path]:
    """Return where a lab's cgroup is, or would be, in each hierarchy."""
    return [hierarchy / lab for hierarchy in _hierarchies()]


def _clear(group: Path) -> None:
    """Remove a tree of groups; gives up once nothing has gone for a while: hundreds of them can take long together."""
    end = time.monotonic() + LEAVE_SECONDS
    while group.exists() and time.monotonic() < end:
        if _remove_tree(str(group)):
            end = time.monotonic() + LEAVE_SECONDS
        else:
            time.sleep(POLL_SECONDS)


def _remove_tree(group: str) -> int:
    """Remove the groups that can be, and return how many. Most are leaves, whose dozens of files need not be listed."""
    if _remove(group):
        return 1
    below = next(os.walk(group), ("", [], []))[1]
    return sum(_remove_tree(f"{group}/{name}") for name in below) + _remove(group)


def _hierarchies() -> list[Path]:
    """Return the one tree of v2, or the trees of v1 (on a hybrid machine with the empty tree of v2), each once."""
    if rootless.lacks_cgroups():
        return []
    netns_exec.restore_cgroups()
    if (ROOT / "cgroup.controllers").exists():
        return [ROOT]
    return sorted({path.resolve() for path in ROOT.iterdir() if path.is_dir()})


def _inherit(group: Path) -> None:
    """A fresh cpuset of v1 has neither cores nor memory, and no process can join it."""
    for name in ("cpuset.cpus", "cpuset.mems"):
        file = group / name
        if file.exists() and (group / "tasks").exists() and not file.read_text().strip():
            file.write_text((group.parent / name).read_text())


def _limit(group: Path, cpu: float, memory: int, *, first: bool) -> None:
    limits = {
        "cpu.shares": str(SHARES * FIRST_TIMES) if first else "",
        "cpu.weight": str(WEIGHT * FIRST_TIMES) if first else "",
        "cpu.cfs_quota_us": str(int(cpu * CPU_PERIOD)) if cpu else "",
        "cpu.max": f"{int(cpu * CPU_PERIOD)} {CPU_PERIOD}" if cpu else "",
        "memory.limit_in_bytes": str(memory or ""),
        "memory.max": str(memory or ""),
    }
    try:
        _write(group, limits)
    except OSError as error:
        if error.errno != errno.EINVAL or not cpu:
            raise
        advice = "give the node less, or the container that runs the lab more"
        raise cgroup_tree.CgroupError(f"{group}: the kernel refuses a limit of {cpu:g} CPUs: {advice}") from error


def _remove(directory: str | Path) -> bool:
    try:
        os.rmdir(directory)
    except OSError:
        return False  # not there, or a process is still in it: `verify` finds what stays
    return True
