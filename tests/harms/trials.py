"""Makes changes one after another, and keeps a lab for as long as it can be brought to the next one's start."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass, replace

from moorings_labs.cluster import Done

from . import judge
from .changes import Change
from .documents import Document
from .judge import Plan
from .scenes import SCENES
from .stage import Stage, staged

SLIP_TIMEOUT = "--timeout=15"
"""A swap to something that can't work is rolled back only at its timeout."""
USAGE_ERROR = 2
"""The command has rejected its file without calling the cluster. The next change's observers would see it if that did harm."""
NEW_LAB_SECONDS = 25
RECOVERY_SECONDS = 10


class Unsound(Exception):
    """The workloads of a new lab do not work, so no change can be judged there."""


@dataclass(frozen=True, slots=True)
class Result:
    """`done` is the command's last run."""

    done: Done
    plan: Plan
    faults: Sequence[str]

    @property
    def outcome(self) -> str:
        if self.done.returncode:
            return "refused" if self.plan.is_refused else "stopped"
        return "applied with losses" if self.plan.losses else "applied"


class Trials(ExitStack):
    """Closing it takes its lab down."""

    def __init__(self) -> None:
        super().__init__()
        self._stage: Stage | None = None
        self._last: Change | None = None
        self._state: Document | None = None
        """The cluster's present file, or None after a change that stopped on its way"""
        self._way_back: Plan | None = None
        """The plan from there to the last change's start, once it is known"""
        self._is_harmed = False

    def run(self, change: Change) -> Result:
        """Make a change, with the flags that its plan asks for, and judge it. Raises Unsound."""
        stage = self._reach(change)
        self._last = change
        words = list(change.command or ("apply", "-f", stage.file_of(change.after)))
        words += [SLIP_TIMEOUT] if change.is_slip else []
        result = self._attempt(stage, change, words)
        while result.done.returncode and not result.faults and (flags := result.plan.flags - set(words)):
            words += sorted(flags)
            result = self._attempt(stage, change, words)
        if change.must_succeed and result.done.returncode:
            return replace(result, faults=[*result.faults, "the batch was not applied, so its values were not tried"])
        return result

    def close(self) -> None:
        self._stage = None
        super().close()

    def _attempt(self, stage: Stage, change: Change, words: Sequence[str]) -> Result:
        worked = set(stage.working)
        dry_run = stage.run(*words, "--dry-run") if stage.scene.has_data else None
        done = dry_run if dry_run is not None and not dry_run.stdout else stage.run(*words)
        if done.returncode == USAGE_ERROR and not done.stdout:
            return Result(done, Plan.parse(""), ())
        foreseen = () if dry_run is None else Plan.parse(dry_run.stdout).losses
        plan = Plan.parse(done.stdout)
        plan = replace(plan, losses=tuple(dict.fromkeys((*foreseen, *plan.losses))))
        failures = stage.failures(with_new_pods=not plan.is_refused)
        self._is_harmed |= not worked.isdisjoint(failures)
        if not plan.is_refused:
            self._way_back = None
            self._state = None if done.returncode else change.after
        return Result(done, plan, judge.faults(plan, done.returncode, worked, failures))

    def _reach(self, change: Change) -> Stage:
        has_scene = self._stage and (self._last.scene, self._last.like) == (change.scene, change.like)
        if has_scene and self._return(self._stage, change):
            return self._stage
        self.close()
        scene = SCENES[change.scene]
        first = scene.document(change.like) if change.origin.is_late else change.before
        stage = self.enter_context(staged(scene, first, change.like))
        if change.origin.is_late and (done := stage.run("apply", "-f", stage.file_of(change.before))).returncode:
            raise Unsound(done.stderr)
        if failures := stage.settle(change.lacks, NEW_LAB_SECONDS):
            raise Unsound("; ".join(f"{thing.name}: {how}" for thing, how in failures.items()))
        self._stage = stage
        self._state = change.before
        self._is_harmed = False
        return stage

    def _return(self, stage: Stage, change: Change) -> bool:
        """Bring the lab to a change's start, unless a new one is cheaper or needed."""
        if self._state == change.before and not self._is_harmed and stage.is_sound(change.lacks):
            return True
        if self._state != change.before:
            file = stage.file_of(change.before)
            is_known = self._way_back is not None and self._last.before == change.before
            way_back = self._way_back = self._way_back if is_known else Plan.parse(stage.run("diff", "-f", file).stdout)
            if way_back.methods - {"live", "restart"}:
                return False
            if not way_back.losses and self._is_undone_by(change):
                return True
            self._state = None
            if stage.run("apply", "-f", file, SLIP_TIMEOUT, *way_back.flags).returncode:
                return False
        self._state = change.before
        self._is_harmed = False
        return not stage.settle(change.lacks, RECOVERY_SECONDS)

    def _is_undone_by(self, change: Change) -> bool:
        """Whether the change's own `apply` can take back a harmless change of the same section, which saves a swap or a restart."""
        if self._state is None or self._is_harmed or change.command or self._last.before != change.before:
            return False
        return _differing(self._state, change.before) == _differing(change.after, change.before)


def _differing(one: Document, other: Document) -> set[str]:
    return {section for section in (*one, *other) if one.get(section) != other.get(section)}
