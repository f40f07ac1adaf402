"""Ceph's blocklist: OSDs refuse every request of a client on it.

An entry names one client, as ADDRESS:0/NONCE, not its machine: that may have other volumes, run Ceph's own daemons, or share its address
behind NAT. A client that starts later gets the map with the entry, and an OSD serves it only once it has that map, too.
Source: OSDMonitor.cc, "osd blocklist"; OSDMap::apply_incremental, which keeps the expiry of an entry that is added again.
"""

import re
from collections.abc import Collection
from datetime import UTC, datetime, timedelta

from moorings_csi.errors import Unavailable

from .connection import Ceph

LIFETIME = timedelta(days=3650)
"""Entries expire after an hour by default, and a frozen node may return at any time"""
ENTRY = re.compile(r"^(\S+) (\d{4}-\d\d-\d\d)", re.MULTILINE)
"""A line of the list. Its JSON form differs between releases, and is invalid in some"""


def add(ceph: Ceph, clients: Collection[str]) -> None:
    """Return once Ceph lists the clients for years. Raises StorageError.

    An entry that would expire sooner is replaced. Its client may write in between, which is safe: nobody else has its image yet.
    """
    for client in clients:
        _add(ceph, client)
    for client in _unconfirmed(ceph, clients):
        remove(ceph, client)
        _add(ceph, client)
        if _unconfirmed(ceph, [client]):
            raise Unavailable(f"Ceph does not confirm that {client} is on its blocklist")


def remove(ceph: Ceph, client: str) -> None:
    """Take a client that has ended off the list. Raises StorageError."""
    ceph.run("ceph", "osd", "blocklist", "rm", client)


def _add(ceph: Ceph, client: str) -> None:
    ceph.run("ceph", "osd", "blocklist", "add", client, str(LIFETIME.total_seconds()))


def _unconfirmed(ceph: Ceph, clients: Collection[str]) -> list[str]:
    if not clients:
        return []
    entries = ENTRY.findall(ceph.run("ceph", "osd", "blocklist", "ls") or "")
    soonest = (datetime.now(UTC) + LIFETIME / 2).date().isoformat()
    lasting = {client for client, expiry in entries if expiry > soonest}
    return [client for client in clients if client not in lasting]
