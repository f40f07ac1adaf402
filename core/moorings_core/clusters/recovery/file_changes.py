"""Compares the file of a restore with what the cluster had become. Pure."""

from collections.abc import Collection, Iterator, Sequence

from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.clusters.restarts.settings import is_within
from moorings_core.config.diff import Change, changed_fields, shown
from moorings_core.config.storage_choice import Drivers
from moorings_core.ports.cluster import ClusterConfig, StorageConfig
from moorings_core.ports.losses import Loss, LossKind, Waiver
from moorings_core.swaps.choice import config_of
from moorings_core.volumes.planning.driver_set import driver_of_entry, running, to_keep

from .archive import Archive
from .history import History
from .last_known import LastKnown
from .nodes import Fates

OF_THE_INSTALLATION = ("machines", "lab", "server.store")
"""Sections that follow from the machines, which have their own steps"""


def file_steps(archive: Archive, config: ClusterConfig, fates: Fates, history: History, waivers: Collection[Waiver]) -> list[PlanStep]:
    """Return how a file differs from the backup's and from any later one, and refuse to drop a driver with surviving volumes."""
    witness, latest = history.latest(archive)
    differences = {"the backup's": _differences(archive.config, config)}
    if config_of(latest.text) != archive.config:
        differences[f"that of {latest.time}, which {witness} has kept"] = _differences(config_of(latest.text), config)
    steps = [PlanStep("cluster file", f"differs from {title}", Method.LIVE, notes=lines) for title, lines in differences.items() if lines]
    for entry in _dropped_entries(config, latest) if fates.kept else ():
        written = {"name": entry.name, "backend": entry.backend} | ({"parameters": entry.parameters} if entry.parameters else {})
        advice = f"the cluster last had the storage entry {shown(written)}, so add that to the file"
        loss = Loss(LossKind.DATA, f"any volumes of {entry.backend} that have survived", (), advice, Waiver.ALLOW_DATA_LOSS)
        steps.append(PlanStep(f"driver {entry.backend}", "is not in the file", Method.DELETE, losses=[loss], waivers=waivers))
    return steps


def drivers_to_keep(archive: Archive, config: ClusterConfig, fates: Fates, history: History) -> Drivers:
    """Return the drivers that the cluster last ran without a class, because volumes had not left them or were not forgotten yet."""
    if not fates.kept:
        return {}
    _, latest = history.latest(archive)
    of_file = running(config.storage, {})
    return to_keep(running((), latest.kept_drivers) | of_file, config.storage)


def _differences(before: ClusterConfig, config: ClusterConfig) -> Sequence[str]:
    def is_filled_in(change: Change) -> bool:
        """`cluster create` adds a cloud's settings and its bucket to the stored file."""
        is_parameter = change.path.startswith(("cloud.parameters.", "storage[")) and ".parameters." in change.path
        is_bucket = change.path.startswith("server.backups.") and not config.server.backups.to
        return bool(config.machines.pools) and (is_bucket or (is_parameter and None in (change.old, change.new)))

    changes = changed_fields(before, config)
    return [str(change) for change in changes if not is_within(change.path, OF_THE_INSTALLATION) and not is_filled_in(change)]


def _dropped_entries(config: ClusterConfig, latest: LastKnown) -> Iterator[StorageConfig]:
    """Any of them may have got volumes after the backup, and only its running driver could tell."""
    settled = set(running(config.storage, latest.kept_drivers))
    for entry in config_of(latest.text).storage:
        name = driver_of_entry(entry).name
        if entry.backend != "external" and name not in settled:
            settled.add(name)
            yield entry
