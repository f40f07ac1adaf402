"""Where moorings lives on a host, and the record that says which cluster the host belongs to.

The record is the first thing written to a host, and the last one removed.
"""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass

from moorings_core import release

ROOT = "/opt/moorings"
RECORD = f"{ROOT}/membership.json"
RELEASES = f"{ROOT}/releases"
"""One virtual environment for each release; it is whole once it has the file `complete`"""
CURRENT = f"{ROOT}/current"
"""Link to the release that the host has been installed or upgraded to"""
FINISHED = f"{ROOT}/finished"
"""For each role, a hash of the last installation that succeeded"""
COMMAND = "/usr/local/bin/moorings"


@dataclass(frozen=True, slots=True)
class Membership:
    """name, addresses: the host's own in the cluster. servers: the addresses of all servers by name, which are fixed once one has run."""

    cluster: str
    uid: str
    name: str
    addresses: list[str]
    servers: dict[str, str]

    def dumps(self) -> str:
        """Return the content of the record."""
        return json.dumps({"format": release.FORMATS["membership"], **asdict(self)}, sort_keys=True)

    @classmethod
    def loads(cls, text: str) -> Membership:
        """Raises ValueError, UnknownFormat."""
        try:
            fields = json.loads(text)
            release.require_format("membership", fields["format"], RECORD)
            return cls(fields["cluster"], fields["uid"], fields["name"], fields["addresses"], fields["servers"])
        except (ValueError, KeyError, TypeError) as error:
            raise ValueError(f"{RECORD} is damaged ({error})") from error
