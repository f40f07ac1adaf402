"""What HAProxy should have, and the commands or files that give it that. Pure."""

from __future__ import annotations

from collections.abc import Collection

from moorings_gateway.node.endpoints import Endpoints
from moorings_gateway.routing_table import Changes, RoutingTable

from .certificates import Certificates
from .configuration import Settings, configuration
from .frontends import client_ca_files
from .maps import Maps
from .slots import Slots

MAX_COMMANDS = 20_000
"""Of one change; a reload is quicker than more"""


class State:
    """Slots, maps and certificates."""

    def __init__(self) -> None:
        self.slots = Slots()
        self._maps, self._certificates = Maps(self.slots), Certificates()

    def follow(self, table: RoutingTable, endpoints: Endpoints, changes: Changes, services: Collection[str]) -> list[str] | None:
        """Take in changes; return the commands for the running process, make before break, or None where it takes a reload."""
        rules = self._maps.follow(table, changes)
        added, removed = self.slots.follow(endpoints, services)
        commands = [*added, *self._certificates.follow(table, changes.certificates), *rules, *removed]
        return None if changes.frontends or self.slots.need_reload or self._maps.need_reload or len(commands) > MAX_COMMANDS else commands

    def files(self, table: RoutingTable, settings: Settings) -> dict[str, str]:
        """Return the files of a new process by their names."""
        tls, frontends = self.slots.declare(), table.frontends.values()
        files = {name: text for frontend in frontends for name, text in client_ca_files(frontend).items()}
        files |= tls | self._maps.files() | self._certificates.files()
        return files | {"haproxy.cfg": configuration(settings, frontends, self.slots, tls, self._maps.declare())}
