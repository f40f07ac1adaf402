"""Clock skew of a node: its server or agent is restarted with libfaketime.

A time namespace shifts only the monotonic clocks (time_namespaces(7)). containerd and pods keep the machine's time: Go programs do not ask
the C library for it. Source: libfaketime's README, sections 4b and 4c.
"""

from __future__ import annotations

import json
from functools import partial
from pathlib import Path

from moorings_core import atomic_files
from moorings_core.config.cidr_checks import AGENT_PORT
from moorings_labs.host import doctor
from moorings_labs.lab import Lab, LabError
from moorings_labs.node import node_processes

from .processes import FaultError, kill, process_of, programs, require_running, wait_until

LIBRARIES = doctor.FAKETIME_PLACES


def shift(lab: Lab, node: str, seconds: int) -> None:
    """Restart a node's server and agent with a clock that is some seconds ahead, or behind."""
    library = doctor.faketime_library()
    if library is None:
        raise FaultError("libfaketime is not installed, and clock needs it: apt-get install libfaketime")
    require_running(lab, node)
    variables = {"LD_PRELOAD": str(library), "FAKETIME": f"{seconds:+d}", "FAKETIME_DONT_FAKE_MONOTONIC": "1", "NO_FAKE_STAT": "1"}
    variables["FAKETIME_FORCE_MONOTONIC_FIX"] = "0"
    for program in _shifted(lab, node):
        atomic_files.write(lab.plan(node).environment_file(program), json.dumps(variables).encode())
        kill(lab, node, program)
        environment = Path(f"/proc/{process_of(lab, node, program)}/environ")
        if b"FAKETIME=" not in wait_until(environment.read_bytes, f"{program} of {node} has not started"):  # empty during execve
            raise LabError(f"{node} was started by an earlier release: `moorings node poweroff {node}`, `moorings node start {node}`")


def heal(lab: Lab, node: str) -> None:
    """Restart the programs of a node whose clock is shifted."""
    for program in _shifted(lab, node):
        file = lab.plan(node).environment_file(program)
        if file.exists():
            file.unlink()
            if node_processes.pid_of(lab.layout, node):
                kill(lab, node, program)


def is_shifted(lab: Lab, node: str) -> bool:
    """Whether a node's programs run with a wrong clock."""
    return any(lab.plan(node).environment_file(program).exists() for program in _shifted(lab, node))


def wait_until_serving(lab: Lab, node: str, timeout: float) -> None:
    """Wait until the programs that `heal` has restarted accept connections. Raises LabTimeout."""
    for program in _shifted(lab, node):
        port = lab.config.server.port if program == "server" else AGENT_PORT
        wait_until(partial(node_processes.is_listening, lab.layout, node, program, port), f"{program} of {node} does not serve", timeout)


def _shifted(lab: Lab, node: str) -> list[str]:
    return [program for program in programs(lab, node) if program != "containerd"]
