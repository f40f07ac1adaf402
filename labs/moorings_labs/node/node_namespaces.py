"""A lab node's namespaces: made with the node's PID 1 (`node_init`) and entered by commands. The network's are made by `network`."""

from __future__ import annotations

import json
import shutil
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from moorings_core.kernel import parent_death_signal
from moorings_core.ports.errors import MooringsError
from moorings_labs.host import cgroups
from moorings_labs.layout import Layout

from .node_files import PYTHON, NodePlan, write_files
from .node_processes import end_unknown, first_process, pid_of, write_pid

INIT = Path(__file__).with_name("node_init.py")
TITLE_ROOM = " " * 1024
"""An argument that forked processes overwrite with their own"""


class NodeError(MooringsError):
    """A node can't be started or entered; the text says why."""


class Launch(NamedTuple):
    """A node whose files and cgroups are ready for its PID 1. It is sent to the zygote as JSON."""

    lab: str
    number: int
    node: str
    groups: list[str]
    netns: str
    config: str
    log: str


def start(plan: NodePlan) -> int:
    """Start a node that does not run; return the id of its PID 1 as the machine sees it."""
    if known := pid_of(plan.layout, plan.node.name):
        return known
    launch = _prepare(plan)
    flags = ["--mount", "--pid", "--fork", "--uts", "--ipc", "--kill-child=SIGKILL", "--propagation", "private"]
    inside = [sys.executable, "-I", "-S", str(INIT), launch.config]
    command = cgroups.joined(launch.groups, ["nsenter", f"--net={launch.netns}", "unshare", *flags, *inside])
    with open(launch.log, "ab") as log:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
    write_pid(plan.layout, plan.node.name, process.pid)
    return process.pid


def fork_all(plans: Sequence[NodePlan]) -> None:
    """Start those of some nodes that do not run, from one `node_zygote`. Raises NodeError."""
    if launches := [_prepare(plan) for plan in plans if not pid_of(plan.layout, plan.node.name)]:
        command = parent_death_signal.tied([*PYTHON, "-m", f"{__package__}.node_zygote", TITLE_ROOM])
        done = subprocess.run(command, input=json.dumps(launches).encode(), capture_output=True, check=False)
        if done.returncode:
            raise NodeError(f"forking the nodes failed with exit code {done.returncode}:\n{done.stderr.decode(errors='replace')}")


def _prepare(plan: NodePlan) -> Launch:
    if left := end_unknown(plan.layout, plan.node.name):
        raise NodeError(f"node {plan.node.name}: processes {left} of its last start do not end (`ps -o pid,stat,wchan,args`)")
    write_files(plan)
    shutil.rmtree(plan.run, ignore_errors=True)
    plan.run.mkdir(parents=True)
    first = plan.is_server and not plan.is_node  # pods are not to come before those of other nodes
    groups = cgroups.make(plan.layout.cgroup, plan.node.name, plan.node.cpu, plan.node.memory, first=first)
    netns = f"/run/netns/{plan.layout.namespace(plan.node.name)}"
    config, log = plan.root / "init.json", plan.root / "logs" / "init.log"
    return Launch(plan.layout.name, plan.layout.number, plan.node.name, list(map(str, groups)), netns, str(config), str(log))


def enter(layout: Layout, node: str) -> list[str]:
    """Return the words before a command that runs it inside a node. Raises NodeError."""
    first = first_process(layout, node)
    if not first:
        raise NodeError(f"node {node} is not running: `moorings node start {node}`")
    return ["nsenter", "--target", str(first), "--mount", "--net", "--pid", "--uts", "--ipc", "--"]
