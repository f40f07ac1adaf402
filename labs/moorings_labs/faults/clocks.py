"""Clock skew of a node: its server or agent is restarted with libfaketime, and commands of `moorings exec` get it, too.

A time namespace shifts only the monotonic clocks (time_namespaces(7)). containerd keeps the machine's time, since Go programs do not ask
the C library for it, and `pod_clocks` is for pods. Source: libfaketime's README, sections 4b and 4c.
"""

import json
from collections.abc import Sequence
from functools import partial
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_core.config.cidr_checks import AGENT_PORT
from moorings_labs.host import cgroups, doctor
from moorings_labs.lab import Lab
from moorings_labs.node import node_processes

from .kind import Kind
from .processes import FaultError, kill, process_of, programs, require_running, wait_until
from .records import FaultRecord

COMMANDS = "exec"
"""Stands for the commands of `moorings exec` among a node's programs"""


class Clock(Kind):
    """The newest fault of a node sets its clock."""

    unit = "processes"

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Refuse nodes whose programs can't restart."""
        for node in fault.nodes:
            if cgroups.is_frozen(lab.layout.cgroup, node):
                raise FaultError(f"{node} is frozen, and clock has to restart its programs: shift the clock first, then freeze it")
        return fault

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> int:
        """Return the number of restarted programs."""
        for node in fault.nodes:
            shift(lab, node, fault.options.seconds)
        return sum(len(_shifted(lab, node)) for node in fault.nodes)

    def heal(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Go back to the clock of an earlier fault, or the machine's."""
        for node in fault.nodes:
            alike = [other for other in others if other.kind == fault.kind and not other.pods]
            skews = [other for other in alike if node_processes.pid_with(other.boots.get(node, ""))]
            if not skews:
                heal(lab, node)
            elif skews[-1].number < fault.number:
                shift(lab, node, skews[-1].options.seconds)

    def wait_until_healed(self, lab: Lab, fault: FaultRecord, timeout: float) -> None:
        """Wait for the restarted programs."""
        for node in fault.nodes:
            wait_until_serving(lab, node, timeout)


def command_prefix(lab: Lab, node: str) -> list[str]:
    """Return the words that give a command its node's clock."""
    try:
        variables = json.loads(lab.plan(node).environment_file(COMMANDS).read_bytes())
    except FileNotFoundError:
        return []
    return ["env", *(f"{name}={value}" for name, value in variables.items())]


def shift(lab: Lab, node: str, seconds: int) -> None:
    """Restart a node's server and agent with a clock that is some seconds ahead, or behind."""
    lab.distribution.require("fault clock NODE")  # libfaketime does not reach Go's clock
    library = doctor.faketime_library()
    if library is None:
        raise FaultError("libfaketime is not installed, and clock needs it: apt-get install libfaketime")
    require_running(lab, node)
    variables = {"LD_PRELOAD": str(library), "FAKETIME": f"{seconds:+d}", "FAKETIME_DONT_FAKE_MONOTONIC": "1", "NO_FAKE_STAT": "1"}
    variables["FAKETIME_FORCE_MONOTONIC_FIX"] = "0"
    atomic_files.write(lab.plan(node).environment_file(COMMANDS), json.dumps(variables).encode())
    for program in _shifted(lab, node):
        atomic_files.write(lab.plan(node).environment_file(program), json.dumps(variables).encode())
        kill(lab, node, program)
        if cgroups.is_frozen(lab.layout.cgroup, node):
            continue
        environment = Path(f"/proc/{process_of(lab, node, program)}/environ")
        wait_until(environment.read_bytes, f"{program} of {node} has not started")  # empty during execve


def heal(lab: Lab, node: str) -> None:
    """Restart the programs of a node whose clock is shifted."""
    marker = lab.plan(node).environment_file(COMMANDS)
    for program in _shifted(lab, node):
        file = lab.plan(node).environment_file(program)
        if file.exists() or marker.exists():
            file.unlink(missing_ok=True)
            if node_processes.pid_of(lab.layout, node):
                kill(lab, node, program)
    marker.unlink(missing_ok=True)  # last, so that an interrupted call is repeated


def wait_until_serving(lab: Lab, node: str, timeout: float) -> None:
    """Wait until the programs that `heal` has restarted accept connections. Raises LabTimeout."""
    if not node_processes.pid_of(lab.layout, node) or cgroups.is_frozen(lab.layout.cgroup, node):
        return
    for program in _shifted(lab, node):
        port = lab.config.server.port if program == "server" else AGENT_PORT
        wait_until(partial(node_processes.is_listening, lab.layout, node, program, port), f"{program} of {node} is not responding", timeout)


def _shifted(lab: Lab, node: str) -> list[str]:
    return [program for program in programs(lab, node) if program in ("server", "agent")]
