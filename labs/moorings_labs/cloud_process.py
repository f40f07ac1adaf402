"""Starts and asks the process that serves a lab's cloud (`like.daemon`). Importing this imports no double."""

import json
import os
import socket
import sys
from pathlib import Path
from typing import TypedDict

from moorings_core.base.polling import Attempts

from .lab import LabError, LabTimeout
from .layout import Layout
from .node import node_files, node_processes, platform_environment
from .platform_record import DAEMON

RESTART = 'while :; do "$@"; echo "ended with exit code $?"; sleep 1; done'
ANSWER_SECONDS = 90.0
POLL_SECONDS = 0.05


class InstanceReport(TypedDict):
    """An instance as the API describes it."""

    zone: str
    address: str
    external: str
    is_running: bool
    devices: list[str]


class Report(TypedDict):
    """What the process knows. balancers: addresses by host name; healthy: "ADDRESS:PORT" of the health checks that pass."""

    instances: dict[str, InstanceReport]
    routes: dict[str, str]
    balancers: dict[str, str]
    healthy: list[str]
    resources: list[str]
    zones: list[str]
    quotas: list[str]
    refusals: dict[str, int]


def socket_path(layout: Layout) -> Path:
    """Return where the process listens for `ask`."""
    return layout.run / "cloud.sock"


def start(layout: Layout) -> None:
    """Start the process unless it runs. It gets none of the user's credentials, and is started again when it ends."""
    if not node_processes.pid_of(layout, DAEMON):
        node_processes.end_unknown(layout, DAEMON)
        command = ["sh", "-c", RESTART, "sh", sys.executable, "-m", f"{__package__}.like.daemon", layout.name]
        environment = platform_environment.inherited(os.environ) | platform_environment.NO_CREDENTIALS
        node_processes.start_beside_nodes(layout, DAEMON, command, first=True, environment=environment)


def ask(layout: Layout, verb: str = "report", argument: str = "") -> Report:
    """Return the report after a verb: "report", "settle" (the lab matches cloud and faults) or "preempt". Raises LabError."""
    log = layout.node_root(DAEMON) / "logs/cloud.log"
    exits = _exits(log)
    for _ in Attempts(ANSWER_SECONDS, POLL_SECONDS):
        if not node_processes.pid_of(layout, DAEMON):
            raise LabError(f"the cloud of lab {layout.name} is not running: `moorings up {layout.name}` starts it")
        try:
            answer = _exchange(layout, verb, argument)
        except (OSError, ValueError):
            if _exits(log) > exits + 1:
                break
            continue
        if isinstance(answer, str):
            raise LabError(answer)
        return answer
    last = node_files.last_lines(layout, DAEMON, "cloud")
    raise LabTimeout(f"the cloud of lab {layout.name} does not answer; the last lines of {log}:\n{last}")


def _exits(log: Path) -> int:
    return log.read_bytes().count(b"ended with exit code") if log.exists() else 0


def _exchange(layout: Layout, verb: str, argument: str) -> Report | str:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(ANSWER_SECONDS)
        connection.connect(str(socket_path(layout)))
        connection.sendall(json.dumps([verb, argument]).encode() + b"\n")
        with connection.makefile("rb") as lines:
            answer: Report | str = json.loads(lines.readline())
    return answer
