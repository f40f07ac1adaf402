"""Stops the units, and the helpers that outlive an agent on purpose: bird and HAProxy."""

import os
import signal
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path

from moorings_core.base.polling import poll
from moorings_core.clusters.install import systemd_units
from moorings_core.clusters.install.install_checks import AGENT_ROOT, InstallRefused
from moorings_core.config import installation
from moorings_core.config.installation import Flags
from moorings_core.ports.cleanup import Removal

from .installed import Installed

HELPERS = ("bird", "haproxy")
STOP_SECONDS = 10.0
POLL_SECONDS = 0.05


def stop_units(installed: Installed) -> list[Removal]:
    """Return the stops of the units; the agent is first, and etcd last."""
    names = [installation.unit_file(role).name for role in installed.units]
    return [Removal(f"stop and disable {name}", partial(_stop_unit, name)) for name in names]


def _stop_unit(name: str) -> None:
    systemd_units.systemctl("disable", name)
    systemd_units.systemctl("stop", name)


def require_stopped(installed: Installed, roles: tuple[str, ...]) -> None:
    """Raise InstallRefused if a server or agent of these roles uses the directories: it would put back what is removed."""
    places = {"server": ("--data", installation.SERVER_DATA, installed.data), "agent": ("--root", AGENT_ROOT, installed.root)}
    for pid, words in _processes():
        for role in set(roles) & places.keys():
            flag, default, directory = places[role]
            start = next((index for index, word in enumerate(words[:4]) if word == role), 0)
            if start and Path(words[start - 1]).name in ("moorings", "moorings_core.cli"):
                used = Path(f"/proc/{pid}/cwd", Flags.parse(words[start + 1 :]).get(flag, default))
                if used.resolve() == directory:
                    raise InstallRefused(f"a moorings {role} runs without a unit, as process {pid}: stop it first")


def stop_helpers(installed: Installed) -> list[Removal]:
    """Return the stops of the helpers whose configuration is in the agent's directory for sockets."""
    return [
        Removal(f"stop {Path(words[0]).name} (process {pid})", partial(_stop_process, pid, words))
        for pid, words in _processes()
        if Path(words[0]).name in HELPERS and any(word.startswith(f"{installed.run}/") for word in words[1:])
    ]


def _stop_process(pid: int, words: list[str]) -> None:
    """The command line tells that the number is still that process'."""
    with suppress(ProcessLookupError, FileNotFoundError):
        for number in (signal.SIGTERM, signal.SIGKILL):
            if _command_line(pid) == words:
                os.kill(pid, number)
            poll(lambda: _command_line(pid) != words, STOP_SECONDS, POLL_SECONDS)


def _processes() -> Iterator[tuple[int, list[str]]]:
    """Yield the processes of this host's own network: a lab's nodes have the same paths in other namespaces."""
    own = os.readlink("/proc/self/ns/net")
    for pid in map(int, filter(str.isdigit, os.listdir("/proc"))):
        with suppress(OSError):  # it has ended
            if os.readlink(f"/proc/{pid}/ns/net") == own:
                yield pid, _command_line(pid)


def _command_line(pid: int) -> list[str]:
    return os.fsdecode(Path(f"/proc/{pid}/cmdline").read_bytes()).removesuffix("\0").split("\0")
