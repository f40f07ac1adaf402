"""A lab node's processes: PID 1 and its parent, the holder. Powering off kills PID 1, and all others of the node with it."""

import asyncio
import os
import re
import signal
import subprocess
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_core.base.polling import Attempts
from moorings_core.clusters.restarts import code_stamp
from moorings_core.kernel import proc_files
from moorings_core.kernel.proc_files import command_line, start_time
from moorings_labs.host import cgroups, process_tree, volume_loops
from moorings_labs.layout import Layout
from moorings_labs.rootless import mode as rootless
from moorings_labs.rootless import outside

from . import fuse_connections, served_files, written_files

KILL_SECONDS = 10.0
THAW_SECONDS = 1.0
SERVICE_MANAGER = b"/service_manager.py\0"


def end_unknown(layout: Layout, node: str) -> list[int]:
    """End what is left in a node's cgroup, as where an `up` was killed before it noted a start; return what does not end."""
    for _ in Attempts(KILL_SECONDS, 0.005):
        if not (left := members(layout, node)):
            break
        for pid in left:
            send(pid)
        _unblock(layout, node)
    return left


def members(layout: Layout, node: str) -> list[int]:
    """Return the processes of a node. Without cgroups, they are the Pythons that name its init.json, and their descendants."""
    if not rootless.lacks_cgroups():
        return cgroups.members(layout.cgroup, node)
    mark = b"\0%b\0" % bytes(layout.node_root(node) / "init.json")
    commands = {int(name): command_line(int(name)) for name in os.listdir("/proc") if name.isdecimal()}
    tops = [pid for pid, command in commands.items() if b"node_init.py" + mark in command or b"posix.wait()" + mark in command]
    return sorted({*tops, *(pid for top in tops for pid in process_tree.descendants(top))})


def _unblock(layout: Layout, node: str, first: int = 0) -> None:
    """Let the killed processes of a node end that are frozen, or wait for a FUSE server."""
    cgroups.thaw_containers(layout.cgroup, node)
    orphans = map(int, proc_files.read(f"/proc/{first}/task/{first}/children").split())  # those of `moorings exec` are outside the cgroup
    fuse_connections.abort([*cgroups.members(layout.cgroup, node), *orphans], layout.node_root(node))


def start_beside_nodes(
    layout: Layout,
    name: str,
    command: Sequence[str],
    *,
    first: bool = False,
    environment: Mapping[str, str] | None = None,
    uses_machine_network: bool = False,
) -> None:
    """Start a process of the lab on the machine, with a directory and a cgroup as if it were a node. name: begins with a dot.

    first: it gets as much CPU time as a server. uses_machine_network: also in a rootless lab.
    """
    logs = layout.node_root(name) / "logs"
    logs.mkdir(parents=True, exist_ok=True)
    joined = cgroups.joined(cgroups.make(layout.cgroup, name, first=first), command)
    with (logs / f"{name.lstrip('.')}.log").open("ab") as log, code_stamp.mark_for_child() as mark:
        if uses_machine_network and rootless.is_active():
            with open(os.devnull) as nothing:
                descriptors = (nothing.fileno(), log.fileno(), log.fileno(), mark)
                write_pid(layout, name, outside.start_in_machine_network(joined, environment or os.environ, descriptors))
            return
        process = subprocess.Popen(
            joined, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True, env=environment, pass_fds=[mark]
        )
    write_pid(layout, name, process.pid)


def write_pid(layout: Layout, node: str, pid: int) -> None:
    """Record the process that holds a node."""
    atomic_files.write(_pid_file(layout, node), f"{pid} {start_time(pid)}".encode())


def pid_of(layout: Layout, node: str) -> int:
    """Return the process that holds a running node, 0 when it is off. Ids that were given to another process do not count."""
    try:
        pid, _, started = _pid_file(layout, node).read_text().partition(" ")
    except (FileNotFoundError, NotADirectoryError):
        return 0
    return int(pid) if start_time(int(pid)) == started.strip() != "" else 0


def identity(pid: int) -> str:
    """Return a text that names a process and no later one with its id; "" if there is none."""
    started = start_time(pid)
    return started and f"{pid} {started}"


def pid_with(process: str) -> int:
    """Return the id of the process with an `identity`, 0 if it has ended."""
    pid = int(process.partition(" ")[0] or 0)
    return pid if identity(pid) == process else 0


def first_process(layout: Layout, node: str) -> int:
    """Return the machine's id of the node's PID 1, 0 when the node is off."""
    holder = pid_of(layout, node)
    if not holder:
        return 0
    listed = proc_files.read(f"/proc/{holder}/task/{holder}/children").split()
    return int(listed[0]) if listed else 0


def program_of(layout: Layout, node: str, program: str) -> int:
    """Return the machine's id of one of a node's programs, such as agent, kubelet or ceph-osd; 0 when it does not run."""
    mark = _mark_of(program)
    candidates = _children(first_process(layout, node))
    for pid in candidates:
        command = command_line(pid)
        if mark.search(command) and not command.startswith(b"sh\0"):
            return pid
        if SERVICE_MANAGER in command:
            candidates += _children(pid)
    return 0


def _mark_of(program: str) -> re.Pattern[bytes]:
    name = re.escape(program.encode())
    if program.startswith("ceph-"):
        return re.compile(rb"/%b\0-d\0" % name)
    if program in ("server", "agent", "controller"):
        return re.compile(rb"(\0-m\0moorings_core\.cli|\0-m\0moorings_labs\.upstream|/bin/moorings)\0%b\0" % name)
    return re.compile(rb"\A([^\0]*/)?(kube-)?%b\0" % name)


def _children(pid: int) -> list[int]:
    """Those of all its threads: a bare machine's service manager starts programs in several."""
    with suppress(OSError):  # it has ended
        return [
            int(child)
            for thread in os.listdir(f"/proc/{pid}/task")
            for child in proc_files.read(f"/proc/{pid}/task/{thread}/children").split()
        ]
    return []


def is_listening(layout: Layout, node: str, program: str, port: int) -> bool:
    """Whether a program runs and its node listens on a TCP port, whatever faults its links have. Source: proc_net(5); 0A is LISTEN."""
    pid = program_of(layout, node, program)
    sockets = (line.split() for table in ("tcp", "tcp6") for line in proc_files.read(f"/proc/{pid}/net/{table}").splitlines())
    return any(fields[1].endswith(b":%04X" % port) and fields[3] == b"0A" for fields in sockets)


def environment(pid: int) -> list[bytes]:
    """Return the NAME=VALUE entries with which a process was started."""
    return proc_files.read(f"/proc/{pid}/environ").split(b"\0")


async def power_off(layout: Layout, node: str) -> None:
    """Kill a node at once, as a power cut does, and remove its cgroups."""
    await kill(layout, node)
    await asyncio.to_thread(cgroups.remove, layout.cgroup, node)


async def kill(layout: Layout, node: str, together: int = 1) -> None:
    """Kill the processes of a node, and wait until they are gone. together: how many nodes share the kernel's time to end."""
    async with served_files.released_after(first_process(layout, node), layout.node_root(node)):
        await _kill(layout, node, together)


async def _kill(layout: Layout, node: str, together: int) -> None:
    first, holder = first_process(layout, node), pid_of(layout, node)
    written_files.release_loops(first, layout.node_root(node))
    if first:
        volume_loops.release_deleted(layout.node_root(node))
    for pid in (first, holder):
        send(pid)
    cgroups.thaw(layout.cgroup, node)  # frozen processes of cgroup v1 do not end
    thawed, patience = time.monotonic(), max(together / 10, 1)
    async with asyncio.timeout(KILL_SECONDS * together):
        while start_time(first) or pid_of(layout, node):
            if time.monotonic() > thawed + THAW_SECONDS * patience:  # PID 1 does not end before its frozen children
                await asyncio.to_thread(_unblock, layout, node, first)
                thawed = time.monotonic()
            _reap(holder)
            await asyncio.sleep(0.005 * patience)
    _pid_file(layout, node).unlink(missing_ok=True)
    await asyncio.to_thread(end_unknown, layout, node)
    await asyncio.to_thread(written_files.release_left_loops, layout.node_root(node))


async def kill_alone(layout: Layout, name: str) -> None:
    """Kill a process of the lab that has no cgroup, but not what it has started, and wait until it is gone."""
    send(pid_of(layout, name))
    async with asyncio.timeout(KILL_SECONDS):
        while pid_of(layout, name):
            await asyncio.sleep(0.005)


def _pid_file(layout: Layout, node: str) -> Path:
    beside_disk = layout.disk_directory(node)
    return (beside_disk if beside_disk.exists() else layout.node_root(node)) / "pid"


def send(pid: int | None, number: signal.Signals = signal.SIGKILL) -> None:
    """Send a signal to a process that may have ended; without a process nothing is sent."""
    if pid:
        with suppress(ProcessLookupError):
            os.kill(pid, number)


def _reap(pid: int) -> None:
    """Take the exit code of a holder that this very process started."""
    try:
        os.waitpid(pid, os.WNOHANG)
    except ChildProcessError:
        return
