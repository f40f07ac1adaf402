"""Disk faults of a node's own programs: strace changes the results of their system calls. Pods are not hit.

Changed are the calls that only files take: a plain write(2) succeeds and its fsync fails, as with delayed allocation. strace lets go of
a child at its execve(2), or it would follow containerd into `kubectl exec`. Source: strace(1), section Tampering; fsync(2).
"""

import re
import shlex
import shutil
import signal
import subprocess
import time
from pathlib import Path

from moorings_core.kernel import proc_files
from moorings_core.kernel.proc_files import command_line
from moorings_labs.lab import Lab, LabError
from moorings_labs.node import node_processes
from moorings_labs.node.node_processes import program_of, send

from . import components
from .processes import FaultError, process_of, programs, require_running, wait_until

SYNCS = "fsync,fdatasync,syncfs"
WRITES = f"{SYNCS},pwrite64,pwritev,pwritev2,fallocate"
TITLE = "moorings-fault-{}"
"""The name of strace's process, by which `heal` tells it from a user's own tracer"""
DETACH_SECONDS = 2.0
COUNT = "|n=0; while read -r line; do case $line in *INJECTED*|*DELAYED*) n=$((n + 1)); echo $n 1<>{};; esac; done"
"""Where strace's output goes: a file of it would grow without limit"""


def fail(lab: Lab, kind: str, node: str, part: str, error: str) -> None:
    """Have writes fail with an errno. part: a program, a component of the agent, or "" for all of a node's programs."""
    _trace(lab, kind, node, part, WRITES, f"error={error}")


def delay(lab: Lab, kind: str, node: str, part: str, milliseconds: int) -> None:
    """Have each sync take longer."""
    _trace(lab, kind, node, part, SYNCS, f"delay_enter={milliseconds}ms")


def heal(lab: Lab, kind: str, node: str, part: str) -> None:
    """End the tracers of one kind of a node, or of a part of it."""
    members = [program_of(lab.layout, node, _programs(lab, node, part)[0])] if part else node_processes.members(lab.layout, node)
    ours = {tracer for tracer in {_tracer(Path(f"/proc/{pid}")) for pid in members} if _title(tracer) == TITLE.format(kind)}
    for tracer in ours:
        end_tracer(tracer)
    for file in _count_files(lab, kind, node, part):
        file.unlink(missing_ok=True)


def counters(lab: Lab, kind: str, node: str, part: str) -> dict[str, int]:
    """Return how many calls each tracer has changed."""
    return {file.name: int(file.read_text() or 0) for file in _count_files(lab, kind, node, part)}


def untraced(lab: Lab, node: str, part: str) -> list[str]:
    """Return the programs of a part that run without a tracer, as after a restart."""
    return [program for program in _programs(lab, node, part) if _tracer(Path(f"/proc/{program_of(lab.layout, node, program)}")) == 0]


def check(lab: Lab, kind: str, node: str, part: str) -> list[int]:
    """Return the processes to trace. Raises FaultError if they can't be, and as `process_of`."""
    if shutil.which("strace") is None:
        raise FaultError(f"strace is not installed, and {kind} needs it: apt-get install strace")
    require_running(lab, node)
    if part in components.FILES:
        components.files(lab, node, part)
    pids = [process_of(lab, node, program) for program in _programs(lab, node, part)]
    if not pids:
        raise FaultError(f"{node} has neither a disk nor programs that {kind} could affect")
    if any(_tracer(Path(f"/proc/{pid}")) for pid in pids):
        raise FaultError(f"{part or 'a program'} of {node} is already traced: a program can have only one disk fault at a time")
    return pids


def end_tracer(tracer: int | None) -> None:
    """End strace and wait until it is gone. Raises LabTimeout.

    At SIGTERM it stops and detaches one tracee after the other, and waits for ever for a parent in vfork(2) whose child it has not resumed;
    Go starts all programs so. SIGKILL has the kernel detach all, but would lose a signal that strace is passing on. Source: ptrace(2).
    """
    send(tracer, signal.SIGTERM)
    end = time.monotonic() + DETACH_SECONDS
    wait_until(lambda: not _title(tracer) or time.monotonic() > end, "strace has not exited")
    if _title(tracer):
        send(tracer, signal.SIGKILL)
    # Its command line is empty before the kernel has detached its tracees; it is a zombie only after that.
    wait_until(lambda: _tracer(Path(f"/proc/{tracer}")) is None, "strace has not exited")


def _count_files(lab: Lab, kind: str, node: str, part: str) -> list[Path]:
    return list(lab.plan(node).run.glob(f"{kind}-{part}*.hits"))


def _programs(lab: Lab, node: str, part: str) -> list[str]:
    return ["agent" if part in components.FILES else part] if part else programs(lab, node)


def _trace(lab: Lab, kind: str, node: str, part: str, calls: str, change: str) -> None:
    pids = check(lab, kind, node, part)
    paths = components.files(lab, node, part) if part in components.FILES else []
    count = COUNT.format(shlex.quote(str(lab.plan(node).run / f"{kind}-{part}-{pids[0]}.hits")))
    log = lab.plan(node).root / "logs" / "fault.log"
    options = ["-f", "-b", "execve", "-qq", "-o", count, "-e", "signal=none", "-e", f"trace={calls}", "-e", f"inject={calls}:{change}"]
    with log.open("wb") as said:
        command = [TITLE.format(kind), *options, *(f"--trace-path={path}" for path in paths), *(f"--attach={pid}" for pid in pids)]
        tracer = subprocess.Popen(command, executable="strace", stdin=subprocess.DEVNULL, stdout=said, stderr=said, start_new_session=True)
    wait_until(lambda: tracer.poll() is not None or all(map(_is_traced, pids)), f"strace has not attached to {node}")
    if tracer.returncode is not None:
        raise LabError(f"strace can't trace {node}: {log.read_text().strip()}")


def _is_traced(pid: int) -> bool:
    """Whether all threads of a process are traced, or it has ended."""
    return all(_tracer(thread) != 0 for thread in Path(f"/proc/{pid}/task").glob("*"))


def _tracer(process: Path) -> int | None:
    """Return the tracer of a process or thread, 0 for none; None if it has ended. Source: proc(5), status."""
    status = proc_files.read(process / "status").decode(errors="replace")
    found = re.search(r"^TracerPid:\s+(\d+)", status, re.MULTILINE)
    return int(found[1]) if found and "\nState:\tZ" not in status else None


def _title(pid: int | None) -> str:
    return command_line(pid).partition(b"\0")[0].decode(errors="replace")
