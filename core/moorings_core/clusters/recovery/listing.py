"""`moorings cluster backups`."""

import tempfile
from pathlib import Path

from moorings_core.base.terminal import output
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.errors import Refused
from moorings_core.ports.losses import enumeration
from moorings_core.ports.objects import Object
from moorings_core.volumes.commands.following import amount
from moorings_core.volumes.commands.repositories import Address, local_settings
from moorings_core.volumes.volume_backups import DAMAGED, OK

from .repository import ClusterBackup
from .sources import as_scheduled, is_repository, open_repository, scheduled_backups

COLUMNS = ("id", "time", "cluster", "uid", "claims", "size", "state")


def show(file: ClusterFile, address: Address, form: str) -> None:
    """Print the backups in a repository, or the scheduled ones of the store. Raises MooringsError."""
    address = as_scheduled(file, address)
    if not is_repository(address):
        rows: list[output.Row] = [{"name": location} for location in scheduled_backups(file, address)]
        if not rows:
            raise Refused("no scheduled backup was found; for a repository of `moorings cluster backup`, name it and give --password-file")
        output.show(form, {"backups": rows}, rows, ("name",))
        return
    with tempfile.TemporaryDirectory() as directory:
        backups = open_repository(file, local_settings(address), Path(directory)).backups()
    output.show(form, {"backups": list(map(_document, backups))}, list(map(_row, backups)), COLUMNS)


def _document(backup: ClusterBackup) -> Object:
    return {
        "id": backup.id,
        "time": backup.time,
        "cluster": backup.cluster,
        "uid": backup.uid,
        "claims": backup.claims,
        "state": OK if backup.is_whole else DAMAGED,
        "gaps": list(backup.gaps),
        "live": any(entry["source"] == "live" for entry in backup.volumes),
        "volumes": list(backup.volumes),
    }


def _row(backup: ClusterBackup) -> Object:
    document = _document(backup)
    size = amount(sum(entry["dataBytes"] for entry in backup.volumes))
    state = f"{document['state']}, live" if document["live"] else document["state"]
    if backup.gaps:
        state += f", without {enumeration(backup.gaps)}"
    return document | {"name": backup.id[:8], "id": backup.id[:8], "uid": backup.uid[:8], "size": size, "state": state}
