"""The part of a report that needs no API: the logs and the state of hosts, and the logs of a lab's nodes."""

import os
from collections.abc import Awaitable, Callable
from pathlib import Path

from .archive import Report, host_file

MAX_LOG_LINES = 5000
MAX_FILE_BYTES = 1 << 20
COMMAND_SECONDS = 20
UNITS = ("moorings-server", "moorings-agent", "moorings-etcd", "containerd")
STATE_COMMANDS = (
    "date -u",
    "uname -a",
    "cat /etc/os-release",
    "readlink /opt/moorings/current",
    "containerd --version",
    f"systemctl is-active {' '.join(UNITS)}",
    "cat /proc/loadavg /proc/meminfo",
    "df -h / /var/lib",
    "ip address",
    "ip -4 route",
    "ip -6 route",
)
"""None of them prints the arguments or the environment of a process"""
Shell = Callable[[str], Awaitable[str]]
"""Runs a script on a host, and returns its output"""


async def collect(report: Report, host: str, shell: Shell) -> None:
    """Add a host's state and the end of its journals. A command that fails leaves its error in place of its output."""
    with report.attempt(f"host {host}"):
        script = "".join(f"echo '$ {command}'\n{_bounded(command)}" for command in STATE_COMMANDS)
        report.add(host_file(host, "state.txt"), await shell(script))
        for unit in UNITS:
            journal = await shell(_bounded(f"journalctl --no-pager --unit={unit} --lines={MAX_LOG_LINES}"))
            report.add(host_file(host, f"{unit}.log"), _whole_lines(journal.encode()))


def add_log_file(report: Report, host: str, path: Path) -> None:
    """Add the end of a log. A link is left out, because a pod that mounts /var/log could point one at a key."""
    if path.is_symlink() or not path.is_file():
        return
    with report.attempt(f"host {host}"), path.open("rb") as file:
        size = file.seek(0, os.SEEK_END)
        file.seek(max(size - MAX_FILE_BYTES, 0))
        report.add(host_file(host, path.name), _whole_lines(file.read(MAX_FILE_BYTES)))


def _bounded(command: str) -> str:
    return f"timeout {COMMAND_SECONDS} {command} 2>&1 | tail -c {MAX_FILE_BYTES}\n"


def _whole_lines(tail: bytes) -> str:
    """The scrubber would not recognize a secret whose beginning is cut off."""
    if len(tail) >= MAX_FILE_BYTES:
        _, _, tail = tail.partition(b"\n")
    return tail.decode(errors="replace")
