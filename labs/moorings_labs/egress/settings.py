"""What a lab's way out follows. `up` records it, so that a node which is started from another shell gets the same."""

import json
import os
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_labs.layout import Layout
from moorings_labs.networking import egress_layout

from . import http_proxy, loopback


@dataclass(frozen=True, slots=True)
class Settings:
    """The default is a closed lab."""

    is_open: bool = False
    host_ports: list[int] = field(default_factory=list)
    variables: dict[str, str] = field(default_factory=dict)
    """The machine's proxy and CA variables"""

    def text(self) -> str:
        """Return the settings as JSON."""
        return json.dumps(asdict(self), sort_keys=True)

    def relays(self) -> dict[int, list[str]]:
        """Return the ports of the machine's loopback that the lab reaches, each with the hosts to try. Raises BadEgress."""
        proxies = {port: [host] for port, host in http_proxy.on_loopback(self.variables).items()}
        return {port: list(loopback.ADDRESSES) for port in self.host_ports} | proxies


def machine_variables(recorded: Mapping[str, str]) -> dict[str, str]:
    """Return this process's proxy and CA variables, with absolute paths.

    Those that it lacks, as under sudo, stay as recorded; an empty value removes them. Related variables are replaced together.
    """
    variables: dict[str, str] = {}
    for names in (http_proxy.PROXIES, http_proxy.EXCEPTIONS, http_proxy.TRUST):
        source = os.environ if os.environ.keys() & names else recorded
        variables |= {name: source[name] for name in names if source.get(name)}
    for name in variables.keys() & http_proxy.TRUST:
        variables[name] = os.pathsep.join(map(os.path.abspath, variables[name].split(os.pathsep)))
    return variables


def load(layout: Layout) -> Settings:
    """Return the settings of a lab; one without any is closed."""
    try:
        text = _file(layout).read_text()
    except (FileNotFoundError, NotADirectoryError):
        return Settings(variables=machine_variables({}))
    return Settings(**json.loads(text))


def save(layout: Layout, settings: Settings) -> None:
    """Record the settings, for root alone: a proxy's URL may hold a password."""
    egress_layout.directory(layout).mkdir(parents=True, exist_ok=True)
    atomic_files.write(_file(layout), settings.text().encode())


def _file(layout: Layout) -> Path:
    return egress_layout.directory(layout) / "settings.json"
