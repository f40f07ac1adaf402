"""What a node last knew of its cluster. The agent keeps it on disk, because it is newer than any backup."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, replace
from datetime import UTC, datetime
from pathlib import Path

from moorings_core.base import atomic_files, release
from moorings_core.client.cluster_file_informer import cluster_file_informer
from moorings_core.clusters.access.revocations import revoked_accounts
from moorings_core.config import cluster_map, installation
from moorings_core.config.passwords import extract_passwords
from moorings_core.config.storage_choice import Drivers, kept_drivers
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object
from moorings_core.ports.timestamps import stamp

FILE = installation.LAST_KNOWN
"""In the agent's directory"""


@dataclass(frozen=True, slots=True)
class LastKnown:
    """time: when the node first saw this. text: the cluster file without passwords. revoked: the accounts of revoked grants."""

    time: str
    text: str
    kept_drivers: Drivers
    revoked: Sequence[str]

    @classmethod
    def of(cls, config_map: Object, time: str) -> LastKnown:
        """Return what the cluster's ConfigMap says."""
        text = extract_passwords(config_map["data"][cluster_map.FILE])[0]
        return cls(time, text, kept_drivers(config_map), revoked_accounts(config_map))

    @classmethod
    def loads(cls, text: str) -> LastKnown:
        """Raises ValueError, UnknownFormat."""
        try:
            fields = json.loads(text)
            release.require_format("recovery", fields["format"], FILE)
            return cls(str(fields["time"]), str(fields["text"]), dict(fields["kept_drivers"]), list(fields["revoked"]))
        except (KeyError, TypeError) as error:
            raise ValueError(f"{FILE} is damaged ({error})") from error

    def dumps(self) -> str:
        """Return the content of the file."""
        return json.dumps({"format": release.FORMATS["recovery"], **asdict(self)})


async def keep_last_known(client: Client, root: Path) -> None:
    """Keep the file in an agent's directory current, until cancelled. Raises OSError."""
    config_maps = cluster_file_informer(client)
    changed = asyncio.Event()
    config_maps.on_change(lambda old, new: changed.set())
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(config_maps.run())
        while await changed.wait():
            changed.clear()
            if config_map := config_maps.get(cluster_map.NAME, cluster_map.NAMESPACE):
                await asyncio.to_thread(save, config_map, root / FILE)


def save(config_map: Object, file: Path) -> None:
    """Write the file unless it says the same. Blocks. Raises OSError."""
    present = LastKnown.of(config_map, stamp(datetime.now(UTC)))
    with suppress(FileNotFoundError, ValueError, release.UnknownFormat):
        if replace(LastKnown.loads(file.read_text()), time=present.time) == present:
            return
    atomic_files.write(file, present.dumps().encode())
