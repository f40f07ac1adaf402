"""Faults of a node's programs: kill, and a truncated state file."""

import os
import signal
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

from moorings_core.base.polling import until
from moorings_core.base.terminal.plan_review import TEXT_PREVIEW, Preview
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.ports.losses import Loss, LossKind, ObjectName
from moorings_labs.host import cgroups
from moorings_labs.lab import Lab, LabError, LabTimeout, NoSuchNode
from moorings_labs.node import node_processes
from moorings_labs.node.node_processes import send

T = TypeVar("T")
WAIT_SECONDS = 20.0
POLL_SECONDS = 0.01


class FaultError(LabError):
    """A fault can't be injected as it is given; nothing was changed."""

    exit_code = 2


def programs(lab: Lab, node: str) -> list[str]:
    """Return the names of a node's programs. Raises NoSuchNode."""
    plan = lab.plan(node)
    return [*lab.distribution.programs(plan), *plan.ceph_daemons]


def require_running(lab: Lab, node: str) -> None:
    """Raise NoSuchNode, and LabError for a node that is off."""
    if not node_processes.pid_of(lab.layout, lab.plan(node).node.name):
        raise LabError(f"node {node} is not running: `moorings node start {lab.state.name}/{node}`")


def process_of(lab: Lab, node: str, program: str) -> int:
    """Return the machine's id of a program; one that is being restarted is waited for. Raises NoSuchNode, LabError, LabTimeout."""
    if program not in programs(lab, node):
        raise NoSuchNode(f"node {node} has no {program}; it has {', '.join(programs(lab, node)) or 'no program of a cluster'}")
    require_running(lab, node)
    return wait_until(lambda: node_processes.program_of(lab.layout, node, program), f"{program} does not run on {node}")


def wait_until(condition: Callable[[], T], problem: str, timeout: float = WAIT_SECONDS) -> T:
    """Return the first true result of a condition. Raises LabTimeout."""
    return until(lambda: condition() or None, timeout, POLL_SECONDS, lambda: LabTimeout(f"{problem} after {timeout:g}s"))


def kill(lab: Lab, node: str, program: str) -> None:
    """Kill a program and wait until it is gone; the node starts it again. On a frozen node both wait for the thaw."""
    if cgroups.is_frozen(lab.layout.cgroup, node):
        send(node_processes.program_of(lab.layout, node, program))
        return
    pid = process_of(lab, node, program)
    send(pid, signal.SIGKILL)
    wait_until(lambda: node_processes.program_of(lab.layout, node, program) != pid, f"{program} of {node} has not exited")


def state_file(lab: Lab, node: str, file: str) -> Path:
    """Return a file that is given relative to a node's directory. Raises FaultError."""
    root = lab.plan(node).root.resolve()
    path = Path(root, file).resolve()
    if not path.is_relative_to(root) or not path.is_file():
        raise FaultError(f"--file {file}: expected a file below {root}")
    return path


def truncate(lab: Lab, node: str, program: str, file: str, *, dry_run: bool = False, preview: Preview = TEXT_PREVIEW) -> None:
    """Cut a file of a node to half its size, and kill the program that keeps it. file: relative to the node's directory."""
    path = state_file(lab, node, file)
    pid = process_of(lab, node, program)
    if dry_run:
        loss = Loss(LossKind.DATA, "the second half of", [ObjectName("File", "", str(path))])
        preview.show(PlanStep(f"{program} of {node}", f"cut {file} to {path.stat().st_size // 2:,} bytes", Method.RESTART, losses=[loss]))
        return
    send(pid, signal.SIGSTOP)
    try:
        os.truncate(path, path.stat().st_size // 2)
    finally:
        kill(lab, node, program)
