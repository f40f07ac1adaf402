"""Where moorings lives on a host, and the record that says which cluster the host belongs to.

The record is the first thing written to a host, and the last one removed.
"""

from __future__ import annotations

import json
import time
from dataclasses import asdict, dataclass, field

from moorings_core.base import release

ROOT = "/opt/moorings"
RECORD = f"{ROOT}/membership.json"
RELEASES = f"{ROOT}/releases"
"""One virtual environment for each release; it is whole once it has the file `complete`"""
CURRENT = f"{ROOT}/current"
"""Link to the release that the host has been installed or upgraded to"""
FINISHED = f"{ROOT}/finished"
"""For each role, a hash of the last installation that succeeded"""
CEPH_RECORD = "/etc/ceph/moorings.json"
"""A record in the same format that says which cluster the host's Ceph belongs to. It stays as long as Ceph's data"""
COMMAND = "/usr/local/bin/moorings"


@dataclass(frozen=True, slots=True)
class Roster:
    """All hosts that may be servers. One is entered before it gets the cluster's keys, and left out after it has lost its vote."""

    servers: dict[str, str] = field(default_factory=dict)
    """Their addresses in the cluster, by name"""
    logins: dict[str, str] = field(default_factory=dict)
    """Their addresses for SSH, by which they are found once they have left the file"""
    generation: int = 0

    def successor(self, servers: dict[str, str], logins: dict[str, str]) -> Roster:
        """Return the roster with these servers. Its generation follows the clock, to be above those of hosts that are off."""
        if (servers, logins) == (self.servers, self.logins):
            return self
        return Roster(servers, logins, max(self.generation + 1, int(time.time())))


@dataclass(frozen=True, slots=True)
class Membership:
    """A host's cluster, its own name and addresses there, and the fields of a `Roster`."""

    cluster: str
    uid: str
    name: str
    addresses: list[str]
    servers: dict[str, str]
    logins: dict[str, str] = field(default_factory=dict)
    generation: int = 0

    @property
    def roster(self) -> Roster:
        """The servers, as this host was last told."""
        return Roster(self.servers, self.logins, self.generation)

    def dumps(self) -> str:
        """Return the content of the record."""
        return json.dumps({"format": release.FORMATS["membership"], **asdict(self)}, sort_keys=True)

    @classmethod
    def loads(cls, text: str, path: str = RECORD) -> Membership:
        """Raises ValueError, UnknownFormat."""
        try:
            fields = json.loads(text)
            release.require_format("membership", fields["format"], path)
            roster = (fields["servers"], fields.get("logins", {}), fields.get("generation", 0))
            return cls(fields["cluster"], fields["uid"], fields["name"], fields["addresses"], *roster)
        except (ValueError, KeyError, TypeError) as error:
            raise ValueError(f"{path} is damaged ({error})") from error
