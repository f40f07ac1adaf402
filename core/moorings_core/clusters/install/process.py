"""What the installation of a server and of an agent share: the flags that are kept, the start, and the wait."""

import asyncio
import os
import shlex
import sys
from pathlib import Path

from moorings_core.base.terminal.progress import say
from moorings_core.config import installation
from moorings_core.config.installation import Flags

from . import install_wait, systemd_units
from .systemd_units import Restart

IDENTITY_FLAGS = ("--data", "--advertise", "--credentials", "--node-name", "--node-ip", "--root")
"""Kept in spite of --reset-flags"""
TOKEN_VARIABLE = "MOORINGS_TOKEN"


def kept_flags(installed: Flags | None, *, reset: bool) -> Flags:
    """Return the installed flags that stay."""
    return Flags({flag: values for flag, values in (installed or Flags()).values.items() if not reset or flag in IDENTITY_FLAGS})


def start(role: str, flags: Flags, *, foreground: bool) -> Restart:
    """Start "server" or "agent". In the foreground it does not return."""
    words = [sys.executable, "-m", "moorings_core.cli", role, *flags.words()]
    if foreground:
        os.execve(sys.executable, words, {name: value for name, value in os.environ.items() if name != TOKEN_VARIABLE})
    restart = systemd_units.install(role, words)
    say(f"{installation.unit_file(role)} is enabled and started: moorings {role} {shlex.join(flags.words())}")
    return restart


def await_ready(role: str, kubeconfig: Path, probe: install_wait.Probe, seconds: float) -> bool:
    """Return whether readiness was checked. Raises NotReady."""
    if seconds:
        asyncio.run(install_wait.until_ready(role, kubeconfig, probe, seconds))
    else:
        say(f"--wait 0: not checking whether the {role} becomes ready")
    return bool(seconds)
