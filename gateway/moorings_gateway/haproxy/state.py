"""What one HAProxy process has: the files that start it, and the commands that keep it up to date. Pure.

Each process gets a new State, so its files depend on the table and the endpoints alone, not on the changes that led there.
"""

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
MAX_COMMAND_BYTES = 30_000
"""A command has to fit HAProxy's buffer with its payload"""


class State:
    """Slots, maps and certificates."""

    def __init__(self, table: RoutingTable, endpoints: Endpoints) -> None:
        everything, self._frontends, self.slots = table.everything(), list(table.frontends.values()), Slots()
        self._maps = Maps(self.slots, table, everything.locations)
        self._certificates = Certificates(table, everything.certificates)
        self.slots.declare(endpoints)
        self.user_lists = self._maps.user_lists

    def files(self, settings: Settings) -> dict[str, str]:
        """Return the files that start the process, by their names. Call it before `follow`."""
        files = {name: text for frontend in self._frontends for name, text in client_ca_files(frontend).items()}
        files |= self.slots.files() | self._maps.files() | self._certificates.files() | settings.clients.files(self._frontends)
        return files | {"haproxy.cfg": configuration(settings, self._frontends, self.slots, self.user_lists.by_name)}

    def follow(self, table: RoutingTable, endpoints: Endpoints, changes: Changes, services: Collection[str]) -> list[str] | None:
        """Take in changes; return the commands for the process, make before break. None: it takes a reload, and a new State."""
        if changes.frontends:
            return None
        rules = self._maps.follow(table, changes.locations)
        self.slots.use_sources(endpoints.sources)
        if self.slots.need_reload or self._maps.need_reload:
            return None
        added, removed = self.slots.follow(endpoints, services)
        commands = [*added, *self._certificates.follow(table, changes.certificates), *rules, *removed]
        return commands if len(commands) <= MAX_COMMANDS and all(len(command) <= MAX_COMMAND_BYTES for command in commands) else None
