"""Reads the session affinity of another proxy of moorings, so that a swap keeps every client with its endpoint. Blocking.

All of them keep it in nftables maps with the same names, each in its own table.
"""

from contextlib import suppress
from dataclasses import replace

from moorings_core.kernel.nftables import Connection

from .ruleset import Ruleset

TABLE_PREFIX = "moorings_"


def inherited_sessions(connection: Connection, layout: Ruleset) -> dict[str, dict[bytes, bytes]]:
    """Return the clients and their endpoints by the identity of a port, from the other tables of a layout's family."""
    prefix = layout.affinity("").name
    sessions: dict[str, dict[bytes, bytes]] = {}
    tables = [table for table in connection.tables(layout.family) if table.startswith(TABLE_PREFIX) and table != layout.table]
    for table in tables:
        identities = [name.removeprefix(prefix) for name in connection.sets(layout.family, table) if name.startswith(prefix)]
        for identity in identities:
            with suppress(FileNotFoundError):  # its Service has just been deleted
                sessions[identity] = connection.current_elements(replace(layout, table=table).affinity(identity))
    return sessions
