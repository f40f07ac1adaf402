"""Faults of a node's disk: a full one, I/O errors, a slow one. strace changes the results of system calls.

Nodes share the machine's file system, and few kernels are built with fault injection. Changed are the calls that only files take: a plain
write(2) succeeds and its fsync fails, as with delayed allocation. Source: strace(1), section Tampering; fsync(2).
"""

from __future__ import annotations

import re
import shutil
import signal
import subprocess
import time
from collections.abc import Sequence
from pathlib import Path

from moorings_labs.host import cgroups
from moorings_labs.lab import Lab, LabError
from moorings_labs.node.node_processes import command_line, send

from . import components
from .kind import Kind
from .processes import FaultError, process_of, require_running, wait_until
from .records import FaultRecord

SYNCS = "fsync,fdatasync,syncfs"
WRITES = f"{SYNCS},pwrite64,pwritev,pwritev2,fallocate"
TITLE = "moorings-fault-{}"
"""The name of strace's process, by which `heal` tells it from a user's own tracer"""
DETACH_SECONDS = 2.0


class Traced(Kind):
    """Changes the system calls of a node's programs."""

    unit = "nodes"
    targets = ("node",)

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> int:
        """Attach strace."""
        part = fault.options.program or fault.options.component
        if fault.kind == "slow-disk":
            delay(lab, fault.kind, fault.target, part, fault.options.milliseconds)
        else:
            fail(lab, fault.kind, fault.target, part, "ENOSPC" if fault.kind == "disk-full" else "EIO")
        return 1

    def heal(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Detach it with the last fault of its kind."""
        if all((other.kind, other.target) != (fault.kind, fault.target) for other in others):
            heal(lab, fault.kind, fault.target)


KINDS = dict.fromkeys(("disk-full", "io-error", "slow-disk"), Traced())


def fail(lab: Lab, kind: str, node: str, part: str, error: str) -> None:
    """Have writes fail with an errno. part: a program with what it starts, a component of the agent, or "" for all of a node's programs."""
    _trace(lab, kind, node, part, WRITES, f"error={error}")


def delay(lab: Lab, kind: str, node: str, part: str, milliseconds: int) -> None:
    """Have each sync take longer."""
    _trace(lab, kind, node, part, SYNCS, f"delay_enter={milliseconds}ms")


def heal(lab: Lab, kind: str, node: str) -> None:
    """End the tracers of one kind of a node."""
    members = cgroups.members(lab.layout.cgroup, node)
    ours = {tracer for tracer in {_tracer(Path(f"/proc/{pid}")) for pid in members} if _title(tracer) == TITLE.format(kind)}
    for tracer in ours:
        end_tracer(tracer)


def end_tracer(tracer: int | None) -> None:
    """End strace and wait until it is gone. Raises LabTimeout.

    At SIGTERM it stops and detaches one tracee after the other, and waits for ever for a parent in vfork(2) whose child it has not resumed;
    Go starts all programs so. SIGKILL has the kernel detach all, but would lose a signal that strace is passing on. Source: ptrace(2).
    """
    send(tracer, signal.SIGTERM)
    end = time.monotonic() + DETACH_SECONDS
    wait_until(lambda: not _title(tracer) or time.monotonic() > end, "strace has not ended")
    if _title(tracer):
        send(tracer, signal.SIGKILL)
    # Its command line is empty before the kernel has detached its tracees; it is a zombie only after that.
    wait_until(lambda: _tracer(Path(f"/proc/{tracer}")) is None, "strace has not ended")


def _trace(lab: Lab, kind: str, node: str, part: str, calls: str, change: str) -> None:
    strace = shutil.which("strace")
    if strace is None:
        raise FaultError(f"strace is not installed, and {kind} needs it: apt-get install strace")
    require_running(lab, node)
    paths = components.files(lab, node, part) if part in components.FILES else []
    program = "agent" if paths else part
    pids = [process_of(lab, node, program)] if program else cgroups.members(lab.layout.cgroup, f"{node}/{cgroups.SYSTEM}")
    if any(_tracer(Path(f"/proc/{pid}")) for pid in pids):
        raise FaultError(f"{program or 'a program'} of {node} is traced already: a node has one fault of its disk at a time")
    log = lab.plan(node).root / "logs" / "fault.log"
    options = ["-f", "-qq", "-o", "/dev/null", "-e", "signal=none", "-e", f"trace={calls}", "-e", f"inject={calls}:{change}"]
    with log.open("wb") as said:
        command = [TITLE.format(kind), *options, *(f"--trace-path={path}" for path in paths), *(f"--attach={pid}" for pid in pids)]
        tracer = subprocess.Popen(command, executable=strace, stdin=subprocess.DEVNULL, stdout=said, stderr=said, start_new_session=True)
    wait_until(lambda: tracer.poll() is not None or all(map(_is_traced, pids)), f"strace has not attached to {node}")
    if tracer.returncode is not None:
        raise LabError(f"strace can't trace {node}: {log.read_text().strip()}")


def _is_traced(pid: int) -> bool:
    """Whether all threads of a process are traced, or it has ended."""
    return all(_tracer(thread) != 0 for thread in Path(f"/proc/{pid}/task").glob("*"))


def _tracer(process: Path) -> int | None:
    """Return the tracer of a process or thread, 0 for none; None if it has ended. Source: proc(5), status."""
    try:
        status = (process / "status").read_text()
    except OSError:
        return None
    found = re.search(r"^TracerPid:\s+(\d+)", status, re.MULTILINE)
    return int(found[1]) if found and "\nState:\tZ" not in status else None


def _title(pid: int | None) -> str:
    return command_line(pid).partition(b"\0")[0].decode(errors="replace")
