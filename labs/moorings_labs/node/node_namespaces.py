"""A lab node's namespaces: made with the node's PID 1 (`node_init`) and entered by commands. The network's are made by `network`."""

import json
import shutil
import subprocess
import sys
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

from moorings_core.base import programs
from moorings_core.base.polling import Attempts
from moorings_core.kernel import mounts, parent_death_signal
from moorings_core.ports.errors import MooringsError
from moorings_labs.host import cgroups
from moorings_labs.layout import Layout

from . import bare_machine, identity, root_plan
from .node_files import PYTHON, NodePlan, last_lines, write_files
from .node_processes import end_unknown, first_process, pid_of, write_pid

INIT = Path(__file__).with_name("node_init.py")
BOOT_SECONDS = 120.0
POLL_SECONDS = 0.02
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
    flags = ["--pid", "--fork", "--uts", "--ipc", "--kill-child=SIGKILL"]
    inside = ["unshare", "--mount", "--propagation", "private", sys.executable, "-I", "-S", str(INIT), launch.config]
    command = cgroups.joined(launch.groups, ["nsenter", f"--net={launch.netns}", "unshare", *flags, *inside])
    with open(launch.log, "ab") as log:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True, env=plan.environment)
    write_pid(plan.layout, plan.node.name, process.pid)
    _wait_booted(plan)
    return process.pid


def fork_all(plans: Sequence[NodePlan]) -> None:
    """Start those of some nodes that do not run, from one `node_zygote`. Raises NodeError."""
    plans = [plan for plan in plans if not pid_of(plan.layout, plan.node.name)]
    if launches := [_prepare(plan) for plan in plans]:
        command = parent_death_signal.tied([*PYTHON, "-m", f"{__package__}.node_zygote", TITLE_ROOM])
        limit = programs.GENEROUS_SECONDS + BOOT_SECONDS * len(launches)
        done = programs.run(command, input=json.dumps(launches).encode(), env=plans[0].environment, timeout=limit, check=False)
        if done.returncode:
            raise NodeError(f"forking the nodes failed with exit code {done.returncode}:\n{done.stderr}")
    for plan in plans:
        _wait_booted(plan)


def _wait_booted(plan: NodePlan) -> None:
    for _ in Attempts(BOOT_SECONDS, POLL_SECONDS):
        if bare_machine.has_started(plan.layout, plan.node.name) if plan.is_bare else plan.booted.exists():
            return
        if not pid_of(plan.layout, plan.node.name):
            break
    last = last_lines(plan.layout, plan.node.name, "init")
    if plan.is_bare:
        last += last_lines(plan.layout, plan.node.name, "services")
    raise NodeError(f"node {plan.node.name} did not get its mounts; the last lines of its PID 1:\n{last}")


def _prepare(plan: NodePlan) -> Launch:
    if left := end_unknown(plan.layout, plan.node.name):
        raise NodeError(f"node {plan.node.name}: processes {left} from its last start do not exit (`ps -o pid,stat,wchan,args`)")
    for mount in plan.mounts:
        if not Path(mount.host_path).exists():
            raise NodeError(f"node {plan.node.name}: lab.mounts names {mount.host_path}, which this machine does not have: create it")
    shutil.rmtree(plan.run, ignore_errors=True)
    write_files(plan)
    first = plan.is_server and not plan.is_node  # pods are not to come before those of other nodes
    groups = cgroups.make(plan.layout.cgroup, plan.node.name, plan.node.cpu, plan.node.memory, first=first)
    netns = f"/run/netns/{plan.layout.namespace(plan.node.name)}"
    config, log = plan.root / "init.json", plan.root / "logs" / "init.log"
    return Launch(plan.layout.name, plan.layout.number, plan.node.name, list(map(str, groups)), netns, str(config), str(log))


def enter(layout: Layout, node: str) -> list[str]:
    """Return the words before a command that runs it inside a node. Raises NodeError."""
    first = first_process(layout, node)
    if not first:
        raise NodeError(f"node {node} is not running: `moorings node start {layout.name}/{node}`")
    if identity.is_booting(layout, node):  # the command would still have the machine's root
        raise NodeError(f"node {node} is starting: try again in a moment")
    _show_new_files(first)
    cgroup = ["--cgroup"] if bare_machine.has_started(layout, node) else []
    return ["nsenter", "--target", str(first), "--mount", "--net", "--pid", "--uts", "--ipc", *cgroup, "--"]


def root_of(layout: Layout, node: str) -> Path | None:
    """Return the path of a node's root on this machine, which differs for each boot; None unless it has its mounts."""
    first = first_process(layout, node)
    return Path(f"/proc/{first}/root") if first and (layout.node_run(node) / identity.BOOTED).exists() else None


def _show_new_files(pid: int) -> None:
    """Let a command see what the machine has written just now; PID 1 does the same only once a second."""
    for mount in mounts.mount_table(str(pid)):
        if mount.source == root_plan.SOURCE and mount.root == "/":
            place = f"/proc/{pid}/root{mount.path}"
            with suppress(OSError):  # unmounted meanwhile, or on a failing disk
                mounts.forget_lookups(place)
