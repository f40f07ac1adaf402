"""The VolumeBackups of a set, and how far their capture is. A backup without spec.set is a set of one."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

from moorings_core.client.resources import VOLUME_BACKUPS
from moorings_core.kubernetes.controllers.framework import Result
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, is_deleting, key_of, name_of, uid_of
from moorings_core.volumes.volume_backups import repository_key

from .state import TaskState

OF_SET = "backup set"
PLANNING = "Planning"
READYING = "Readying"
PAUSING = "Pausing"
CUTTING = "Cutting"
RESUMING = "Resuming"
COPYING = "Copying"
CAPTURED = "Captured"
PAUSED_STEPS = (PAUSING, CUTTING, RESUMING)


def set_key(task: Object) -> str:
    """Return what the tasks of a set share. It includes the repository, so a user can't join a set whose repository is barred."""
    set_id = (task["spec"].get("set") or {}).get("id") or uid_of(task)
    return "/".join((key_of(task).namespace, *repository_key(task), set_id))


def by_set(task: Object) -> Iterable[str]:
    """Index function for OF_SET."""
    return (set_key(task),)


@dataclass(frozen=True)
class BackupSet:
    """The members, ordered by claim. The first one leads, and keeps the state of all in its status.capture."""

    members: Sequence[TaskState]

    @classmethod
    def of(cls, state: TaskState) -> BackupSet:
        """Return the set of a backup."""
        tasks = state.view.by_index(VOLUME_BACKUPS, OF_SET, set_key(state.task))
        others = [replace(state, task=task) for task in tasks if uid_of(task) != state.uid and not is_deleting(task)]
        return cls(sorted([state, *others], key=lambda member: (member.claim_name, name_of(member.task))))

    @property
    def leader(self) -> TaskState:
        return self.members[0]

    @property
    def is_complete(self) -> bool:
        """Whether it has one member for each claim."""
        size = (self.leader.spec.get("set") or {}).get("size", 1)
        return bool(size == len(self.members) == len({member.claim_name for member in self.members}))

    @property
    def capture(self) -> Object:
        return self.leader.status.get("capture") or {}

    @property
    def step(self) -> str:
        return str(self.capture.get("step", PLANNING))

    @property
    def round(self) -> int:
        """The number of the attempt to capture an instant."""
        return int(self.capture.get("round", 1))

    @property
    def seconds(self) -> float:
        """How long the step has lasted."""
        return timestamps.since(self.capture.get("since"), self.leader.now)

    @property
    def direct(self) -> Mapping[str, str]:
        """The claims that are read without a snapshot, and why."""
        return self.capture.get("direct") or {}

    @property
    def readers(self) -> list[TaskState]:
        """The members that read their volume directly."""
        return [member for member in self.members if member.claim_name in self.direct]

    @property
    def snapshotted(self) -> list[TaskState]:
        """The members that read a snapshot."""
        return [member for member in self.members if member.claim_name not in self.direct]

    @property
    def needs_seal(self) -> bool:
        """Whether a stored backup is valid only if something else has succeeded, too."""
        return "set" in self.leader.spec or bool(self.capture.get("pauses"))

    def is_stored(self, member: TaskState) -> bool:
        """Whether the repository has a member's data of this round."""
        return member.report.get("storedRound") == self.round

    def is_ready(self, member: TaskState) -> bool:
        """Whether a member's mover waits for this round's pause, or has used it."""
        return member.report.get("readyRound") == self.round or self.is_stored(member)

    def enter(self, step: str, **fields: object) -> Result:
        """Go to a step of the capture."""
        capture = self.capture | {"step": step, "since": self.leader.now.isoformat()} | fields
        return self.leader.update(capture=capture, message="")

    def start_over(self, **fields: object) -> Result:
        """Discard this round's snapshots and pause."""
        return self.enter(PLANNING, round=self.round + 1, pods=[], **fields)
