"""What is installed on this host. Every verb takes its defaults from here.

The record is the command line in the systemd unit. Every release with `moorings install` has written it, and unlike a separate file it
cannot disagree with what systemd starts. It names the data directory, where `store.active_store` records the store.
Source: systemd.service(5) ("Command lines"), systemd.unit(5) (drop-ins), systemd.syntax(7).
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from moorings_core.ports.errors import MooringsError

UNITS = Path("/etc/systemd/system")
CLUSTER_FILE = Path("/etc/moorings/cluster.yaml")
SERVER_DATA = Path("/var/lib/moorings/server")
LAST_KNOWN = "last-known.json"
"""Below the agent's root"""
ADMIN_KUBECONFIG = "pki/admin.kubeconfig"
"""Below the server's data directory"""


class BadFlags(MooringsError):
    """A command line of server or agent cannot be read."""

    exit_code = 2


@dataclass(frozen=True, slots=True)
class Flags:
    """The flags of `moorings server` or `moorings agent`, all of which take a value."""

    values: Mapping[str, Sequence[str]] = field(default_factory=dict)

    @classmethod
    def parse(cls, words: Sequence[str]) -> Flags:
        """Read `--flag value` and `--flag=value`. Any other word is kept without a value, for the command's own parser to judge."""
        values: dict[str, list[str]] = {}
        rest = list(words)
        while rest:
            flag, equals, value = rest.pop(0).partition("=")
            values.setdefault(flag, [])
            if equals or (rest and flag.startswith("--")):
                values[flag].append(value if equals else rest.pop(0))
        return cls(values)

    def get(self, flag: str, default: object = "") -> str:
        """Return the value that counts: the last one."""
        return (self.values.get(flag) or [str(default)])[-1]

    def updated(self, values: Mapping[str, Sequence[str]]) -> Flags:
        """Return these flags with some added or replaced."""
        return Flags({**self.values, **values})

    def words(self) -> list[str]:
        """Return them as a command line."""
        words: list[str] = []
        for flag, values in self.values.items():
            words += [word for value in values for word in (flag, value)] or [flag]
        return words


def unit_file(role: str) -> Path:
    """Return the unit of "server" or "agent"."""
    return UNITS / f"moorings-{role}.service"


def start_command(role: str) -> tuple[Path, str] | None:
    """Return the ExecStart that counts and the file that sets it, the unit or a drop-in; None if the role is not installed."""
    unit = unit_file(role)
    files = [unit, *sorted(UNITS.glob(f"{unit.name}.d/*.conf"))] if unit.exists() else []
    for file in reversed(files):
        text = file.read_text(errors="surrogateescape").replace("\\\n", " ")
        if commands := re.findall(r"^[ \t]*ExecStart[ \t]*=(.+)$", text, re.MULTILINE):
            return file, commands[-1]
    return None


def installed_flags(role: str) -> Flags | None:
    """Return the flags of the installed "server" or "agent"; None without a unit, or if it starts a wrapper. Raises BadFlags, OSError."""
    if (command := start_command(role)) is None:
        return None
    file, line = command
    try:
        words = [_unescaped(word) for word in shlex.split(line)]
    except ValueError as error:
        raise BadFlags(f"{file}: ExecStart cannot be read: {error}") from None
    return Flags.parse(words[words.index(role) + 1 :]) if role in words else None


def _unescaped(word: str) -> str:
    return re.sub(r"\\x([0-9a-f]{2})|%%|\$\$", lambda match: chr(int(match[1], 16)) if match[1] else match[0][0], word)


def server_data() -> Path:
    """Return the data directory of this host's server."""
    return Path((installed_flags("server") or Flags()).get("--data", SERVER_DATA))


def admin_kubeconfig() -> Path:
    """Return the administrator's kubeconfig of this host's server; it does not exist on other hosts."""
    return server_data() / ADMIN_KUBECONFIG


def cluster_file(data: Path) -> Path | None:
    """Return the cluster file of the server whose data directory this is; None if that is not this host's server, or it has none."""
    if data.resolve() != server_data().resolve():
        return None
    flags = installed_flags("server")
    if flags is None:
        return CLUSTER_FILE if CLUSTER_FILE.exists() else None
    return Path(flags.get("--config")) if flags.get("--config") else None
