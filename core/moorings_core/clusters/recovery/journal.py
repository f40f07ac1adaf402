"""What a restore has yet to do, in ConfigMaps of kube-system. They are part of the restored store, so any workstation can continue.

Nothing of it is kept on the claims: whoever may edit a claim could then have any volume or backup put into it.
"""

from __future__ import annotations

import hashlib
import json
from dataclasses import asdict, dataclass, field

from moorings_core.base import release
from moorings_core.client.lookup import find
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Key, Object, name_of

NAME = "moorings-restore"
NAMESPACE = "kube-system"
CLAIM_LABEL = "moorings.dev/restored-claim"
FIELD = "record"


@dataclass(frozen=True, slots=True)
class Journal:
    """checksum, time: of the backup. baseline: what was healthy in it. finished: when the restore ended, or ""."""

    checksum: str
    time: str
    baseline: str
    finished: str = ""

    @classmethod
    def of(cls, config_map: Object) -> Journal:
        """Raises UnknownFormat."""
        return cls(**_fields(config_map))

    def config_map(self) -> Object:
        """Return it as it is stored."""
        return _config_map({"name": NAME}, asdict(self))


@dataclass(frozen=True, slots=True)
class WaitingClaim:
    """A claim as it was in the backup. companions: the other claims of its pods."""

    namespace: str
    name: str
    uid: str
    created: str
    volume: Object | None
    had_data: bool
    """False if it was still waiting for its first volume"""
    companions: list[str] = field(default_factory=list)

    @classmethod
    def of(cls, config_map: Object) -> WaitingClaim:
        """Raises UnknownFormat."""
        return cls(**_fields(config_map))

    @property
    def key(self) -> Key:
        """The claim's."""
        return Key(self.namespace, self.name)

    @property
    def record_name(self) -> str:
        """The name of its ConfigMap."""
        return f"{NAME}-{hashlib.sha256(str(self.key).encode()).hexdigest()[:20]}"

    def config_map(self) -> Object:
        """Return it as it is stored."""
        return _config_map({"name": self.record_name, "labels": {CLAIM_LABEL: "true"}}, asdict(self))


async def read_journal(client: Client) -> Journal | None:
    """Return that of the cluster's last restore. Raises ApiError, UnknownFormat."""
    config_map = await find(client, CONFIG_MAPS, NAME, NAMESPACE)
    return Journal.of(config_map) if config_map else None


async def read_claims(client: Client) -> list[WaitingClaim]:
    """Return the claims that the restore has made wait, including those that have their data by now. Raises ApiError, UnknownFormat."""
    return list(map(WaitingClaim.of, (await client.list(CONFIG_MAPS, NAMESPACE, labels=CLAIM_LABEL)).items))


async def finish(client: Client, journal: Journal, time: str) -> None:
    """Record that the restore has ended. Raises ApiError."""
    for claim in await read_claims(client):
        await client.delete(CONFIG_MAPS, claim.record_name, NAMESPACE)
    await client.patch(CONFIG_MAPS, NAME, NAMESPACE, Journal(journal.checksum, journal.time, journal.baseline, time).config_map())


def _config_map(metadata: Object, fields: Object) -> Object:
    record = json.dumps({"format": release.FORMATS["recovery"], **fields})
    return {"metadata": metadata | {"namespace": NAMESPACE}, "data": {FIELD: record}}


def _fields(config_map: Object) -> Object:
    fields: Object = json.loads(config_map["data"][FIELD])
    release.require_format("recovery", fields.pop("format"), f"the ConfigMap {NAMESPACE}/{name_of(config_map)}")
    return fields
