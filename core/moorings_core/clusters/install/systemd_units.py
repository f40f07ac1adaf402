"""The units of server and agent for systemd. Source: systemd.service(5) ("Command lines"), systemd.syntax(7), systemctl(1)."""

import re
from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import NamedTuple

from moorings_core.base import atomic_files, programs
from moorings_core.config import installation
from moorings_core.ports.errors import MooringsError

from . import networkd

BOOTED = Path("/run/systemd/system")
"""Exists where systemd runs. Source: sd_booted(3)"""
SYSTEMCTL_SECONDS = 700
UNIT = """\
# Written by `moorings install {role}`, which replaces it. For changes of your own: systemctl edit moorings-{role}
[Unit]
Description=moorings {role}
Wants=network-online.target
After=network-online.target time-sync.target{after}
StartLimitIntervalSec=0

[Service]
# Columns in tracebacks would take half a megabyte.
Environment=PYTHONNODEBUGRANGES=1
ExecStart={command}
Restart=always
RestartSec=1
{more}
[Install]
WantedBy=multi-user.target
"""
AGENT = """\
# When the machine shuts down, and only then, the agent ends the pods: SIGPWR tells it, and it exits when they have ended.
ExecStop=/bin/sh -c 'if [ -n "$$MAINPID" ] && [ "$$(systemctl is-system-running)" = stopping ]; then \\
  kill -s PWR $$MAINPID; while kill -0 $$MAINPID 2>/dev/null; do sleep 0.1; done; fi'
TimeoutStopSec=600
# bird keeps the node's routes while the agent restarts.
KillMode=process
OOMScoreAdjust=-999
"""
SERVER = "OOMScoreAdjust=-998\n"
"""Below every pod and the children of the agent, above the agent itself"""
SCOPES = ("cri-containerd-.scope.d", "crio-.scope.d")
"""Drop-in directories for the units of all containers, which they are under the cgroup driver systemd. Source: systemd.unit(5)"""
AGENT_FIRST = """\
# Written by `moorings install agent`: at a shutdown systemd leaves containers alone until the agent has ended the pods in their order.
[Unit]
Before=moorings-agent.service
"""


class SystemdError(MooringsError):
    """systemd is missing, or has refused."""


class Restart(NamedTuple):
    """The new process started after begin, and the previous one had exited by end."""

    begin: datetime
    end: datetime


def unit(role: str, command: Sequence[str]) -> str:
    """Return the unit of "server" or "agent". Pure."""
    after, more = (" containerd.service crio.service moorings-server.service", AGENT) if role == "agent" else ("", SERVER)
    return UNIT.format(role=role, after=after, command=" ".join(map(_quoted, command)), more=more)


def _quoted(word: str) -> str:
    if re.fullmatch(r"[\w./:=,@+-]+", word, re.ASCII):
        return word
    escaped = re.sub(r'[\x00-\x1f\x7f"\\;]', lambda found: f"\\x{ord(found[0]):02x}", word)
    return f'''"{escaped.replace("%", "%%").replace("$", "$$")}"'''


def require_systemd() -> None:
    """Raise SystemdError unless it runs."""
    if not BOOTED.is_dir():
        raise SystemdError("systemd does not run on this machine: add --foreground, and have your init system run that command")


def require_own_unit(role: str, flags: installation.Flags) -> None:
    """Raise SystemdError if moorings did not write the unit, or a drop-in would keep these flags from taking effect."""
    file = installation.unit_file(role)
    if file.exists() and b"# Written by `moorings install" not in file.read_bytes():
        raise SystemdError(f"{file} was not written by `moorings install`: move it away, and give its flags to this command")
    source, _ = installation.start_command(role) or (file, "")
    if source != file and flags != installation.installed_flags(role):
        raise SystemdError(f"{source} overrides ExecStart, so new flags would have no effect: change them there, or remove the override")


def install(role: str, command: Sequence[str]) -> Restart:
    """Write, enable and restart a unit. Raises SystemdError, OSError."""
    file = installation.unit_file(role)
    begin = datetime.now(UTC)
    atomic_files.write(file, unit(role, command).encode(), 0o644)
    if role == "agent":
        networkd.protect_routes()
        for scopes in SCOPES:
            atomic_files.write(file.parent / scopes / "moorings.conf", AGENT_FIRST.encode(), 0o644)
    for words in (("daemon-reload",), ("enable", file.name), ("restart", file.name)):
        systemctl(*words)
    return Restart(begin, datetime.now(UTC))


def main_pid(role: str) -> int:
    """Return the process of a role's service, or 0 if it has none. Raises SystemdError, OSError."""
    if not BOOTED.is_dir():
        return 0
    return int(systemctl("show", "-p", "MainPID", "--value", installation.unit_file(role).name))


def systemctl(*words: str) -> str:
    """Run systemctl, and return its output. Raises SystemdError, OSError."""
    done = programs.run(["systemctl", *words], check=False, timeout=SYSTEMCTL_SECONDS)
    if done.returncode:
        raise SystemdError(f"systemctl {' '.join(words)} failed: {done.stderr.strip()}")
    return done.stdout
