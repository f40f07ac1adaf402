"""What a cluster became after its backup, as far as surviving nodes and later backups tell."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from moorings_core.base.terminal.progress import say
from moorings_core.clusters.keys.certificates import AUTHORITY
from moorings_core.clusters.lifecycle.hosts import Host
from moorings_core.clusters.lifecycle.node_trust import has_other_authority
from moorings_core.ports.errors import MooringsError
from moorings_core.swaps.choice import config_of

from .archive import Archive
from .last_known import FILE, LastKnown
from .sources import Source

AGENT_ROOT = "/var/lib/moorings/agent"


@dataclass(frozen=True, slots=True)
class History:
    """records: by who has kept them. strangers: the surviving nodes that have another CA than the backup."""

    records: Mapping[str, LastKnown] = field(default_factory=dict)
    strangers: Sequence[str] = ()

    @classmethod
    async def read(cls, archive: Archive, hosts: Sequence[Host], others: Mapping[str, LastKnown]) -> History:
        """Ask the hosts that have an agent of the cluster. others: records from elsewhere. Raises MooringsError."""
        records = await asyncio.gather(*map(_record_of, hosts))
        verdicts = await asyncio.gather(*(has_other_authority(host, archive.keys[AUTHORITY]) for host in hosts))
        return cls(
            {**others, **{host.name: record for host, record in zip(hosts, records, strict=True) if record}},
            sorted(host.name for host, is_stranger in zip(hosts, verdicts, strict=True) if is_stranger),
        )

    @property
    def revoked(self) -> list[str]:
        """The accounts of all grants that are known to be revoked."""
        return [account for record in self.records.values() for account in record.revoked]

    def latest(self, archive: Archive) -> tuple[str, LastKnown]:
        """Return the newest record and who has kept it, which may be the backup. Times have whole seconds, and a node wins a tie."""
        candidates = {**self.records, "the backup": LastKnown.of(archive.cluster_file, archive.time)}
        return max(candidates.items(), key=lambda item: item[1].time)


async def later_records(source: Source) -> dict[str, LastKnown]:
    """Return what the newest backup in a repository knows, if an older one is restored."""
    if not source.newest_store:
        return {}
    try:
        archive = await Archive.open(source.newest_store)
    except MooringsError:  # its damage may be the reason for the choice
        return {}
    return {"a later backup": LastKnown.of(archive.cluster_file, archive.time)}


async def _record_of(host: Host) -> LastKnown | None:
    """Agents before release 0.5 keep none."""
    text = await host.connection.read(f"cat {AGENT_ROOT}/{FILE} 2>/dev/null || :\n")
    if not text.strip():
        return None
    try:
        record = LastKnown.loads(text)
        config_of(record.text)
    except (ValueError, MooringsError) as error:
        say(f"warning: {host.name} can't tell what the cluster became after the backup: {error}")
        return None
    return record
