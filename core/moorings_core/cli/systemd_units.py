"""The units of server and agent for systemd. Source: systemd.service(5) ("Command lines"), systemd.syntax(7), systemctl(1)."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Sequence
from pathlib import Path

from moorings_core import atomic_files
from moorings_core.ports.errors import MooringsError

DIRECTORY, BOOTED = Path("/etc/systemd/system"), Path("/run/systemd/system")
"""The latter is there where systemd runs. Source: sd_booted(3)"""
SYSTEMCTL_SECONDS = 700
UNIT = """\
# Written by `moorings install {role}`, which replaces it. For changes of your own: systemctl edit moorings-{role}
[Unit]
Description=moorings {role}
Wants=network-online.target
After=network-online.target{after}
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
SCOPES = ("cri-containerd-.scope.d", "crio-.scope.d")
"""Drop-in directories for the units of all containers, which they are under the cgroup driver systemd. Source: systemd.unit(5)"""
AGENT_FIRST = """\
# Written by `moorings install agent`: at a shutdown systemd leaves containers alone until the agent has ended the pods in their order.
[Unit]
Before=moorings-agent.service
"""


class SystemdError(MooringsError):
    """systemd is missing, or has refused."""


def unit(role: str, command: Sequence[str]) -> str:
    """Return the unit of "server" or "agent". Pure."""
    after, more = (" containerd.service crio.service moorings-server.service", AGENT) if role == "agent" else ("", "")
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


def install(role: str, command: Sequence[str]) -> Path:
    """Write, enable and restart a unit; return its file. Raises SystemdError, OSError."""
    file = DIRECTORY / f"moorings-{role}.service"
    atomic_files.write(file, unit(role, command).encode(), 0o644)
    for scopes in SCOPES if role == "agent" else ():
        atomic_files.write(DIRECTORY / scopes / "moorings.conf", AGENT_FIRST.encode(), 0o644)
    for words in (("daemon-reload",), ("enable", file.name), ("restart", file.name)):
        done = subprocess.run(["systemctl", *words], capture_output=True, text=True, check=False, timeout=SYSTEMCTL_SECONDS)
        if done.returncode:
            raise SystemdError(f"systemctl {' '.join(words)} failed: {done.stderr.strip()}")
    return file
