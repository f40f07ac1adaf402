"""Which backups of a schedule have expired. A set counts as one backup. Pure.

The periods work as in restic's internal/restic/snapshot_policy.go, ApplyPolicy, which can't be used because it knows no sets.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import NamedTuple

from moorings_core.ports.objects import Object
from moorings_core.volumes.volume_backups import OK

from .catalog import tags_of, time_of
from .inventory import Inventory

PERIOD_FORMATS = {"hourly": "%F %H", "daily": "%F", "weekly": "%G %V", "monthly": "%Y %m", "yearly": "%Y"}
IDENTITY = ("claim", "claim-uid", "volume-uid")
"""A cluster that was restored from a backup has the UIDs of the original's schedules and claims, but its volumes are new"""


class Run(NamedTuple):
    """The backups that one run of a schedule has stored."""

    time: datetime
    ids: tuple[str, ...]
    volumes: frozenset[tuple[str, ...]]
    is_restorable: bool


class Verdict(NamedTuple):
    """The IDs of the backups to delete, and of those that stay because they have data of a volume that the newest run lacks."""

    expired: list[str]
    former: list[str]


def judge(inventory: Inventory, newest: Object, keep: Mapping[str, int]) -> Verdict:
    """Apply a policy to the schedule that has just stored a backup."""
    runs = _runs(inventory, tags_of(newest))
    current = next(run for run in runs if newest["id"] in run.ids)
    if not current.is_restorable:
        return Verdict([], [])
    replaced = [run for run in runs if run.volumes <= current.volumes]
    kept = {current} | _kept([run for run in replaced if run.is_restorable], keep)
    oldest = min(run.time for run in kept)
    expired = [run for run in replaced if run not in kept and (run.is_restorable or run.time < oldest)]
    former = [run for run in runs if not run.volumes <= current.volumes]
    return Verdict([each for run in expired for each in run.ids], [each for run in former for each in run.ids])


def _runs(inventory: Inventory, own: Mapping[str, str]) -> list[Run]:
    """Return the runs of a schedule, newest first."""
    groups = defaultdict(list)
    for backup in inventory.backups:
        tags = tags_of(backup)
        if all(tags.get(name) == own[name] for name in ("schedule-uid", "namespace")):
            groups[tags.get("seal", backup["id"])].append(backup)
    return sorted((_run(inventory, backups) for backups in groups.values()), reverse=True)


def _run(inventory: Inventory, backups: Sequence[Object]) -> Run:
    return Run(
        time=min(map(time_of, backups)),
        ids=tuple(backup["id"] for backup in backups),
        volumes=frozenset(tuple(tags.get(name, "") for name in IDENTITY) for tags in map(tags_of, backups)),
        is_restorable=all(inventory.state_of(backup) == OK for backup in backups),
    )


def _kept(runs: Sequence[Run], keep: Mapping[str, int]) -> set[Run]:
    kept = set(runs[: keep.get("last", 0)])
    for period, pattern in PERIOD_FORMATS.items():
        newest: dict[str, Run] = {}
        for run in runs:
            newest.setdefault(run.time.strftime(pattern), run)
        candidates = [*newest.values(), runs[-1]]  # the oldest one stays while the period has room
        kept.update(candidates[: keep.get(period, 0)])
    return kept
