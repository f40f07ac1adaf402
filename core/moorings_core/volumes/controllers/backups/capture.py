"""Captures the volumes of a set at one instant. Its leader takes these steps, and starts a new round if one of them fails.

    Planning   choose snapshots, a pause, or both
    Readying   movers without a snapshot upload a draft while the pods run
    Pausing    agents freeze the pods
    Cutting    snapshots are taken, and movers without one read their last round
    Resuming   agents thaw the pods, and confirm that they were frozen throughout
    Copying    snapshots become temporary volumes

One snapshot or one group snapshot needs only Cutting and Copying. Each function returns None while there is nothing to write.
"""

import math

from moorings_core.kubernetes.controllers.framework import Result
from moorings_core.ports import timestamps
from moorings_core.ports.objects import is_deleting, name_of, uid_of
from moorings_core.volumes.pod_pauses import INTERRUPTED, LEASE_SECONDS, PAUSED, RESUMED
from moorings_core.volumes.volume_backups import PENDING

from . import methods, pauses, snapshots
from .sets import CAPTURED, COPYING, CUTTING, PAUSED_STEPS, PAUSING, PLANNING, READYING, RESUMING, BackupSet
from .state import is_bound

MAX_PAUSE_SECONDS = 300
"""For sets. The backup of a single claim has no limit, whatever its size"""
MAX_INTERRUPTIONS = 5
TERMINATING_SECONDS = 3600.0
WITHOUT_PAUSE = "use a class with snapshots, stop the pods, or give --live and accept an inconsistent backup"


def advance(backups: BackupSet) -> Result | None:
    """Return the next step of the capture."""
    if backups.step == CAPTURED or any(member.phase == PENDING for member in backups.members):
        return None
    if any(member.lost_volume for member in backups.members):
        return None  # that member fails, and the set with it
    if cause := _interruption(backups):
        return _after_interruption(backups, cause)
    steps = {PLANNING: _plan, READYING: _get_ready, PAUSING: _pause, CUTTING: _cut, RESUMING: _resume, COPYING: _copy}
    return steps[backups.step](backups)


def _plan(backups: BackupSet) -> Result:
    if removals := [intent for member in backups.members for intent in snapshots.remove(member)]:
        return backups.leader.do(removals)
    plan = methods.plan(backups)
    if plan["groupClass"] and (labels := snapshots.label_claims(backups)):
        return backups.start_over(noGroup=backups.leader.refusal[:300]) if backups.leader.refusal else backups.leader.do(labels)
    if plan["live"]:
        return backups.enter(CAPTURED, **plan)
    return backups.enter(READYING if plan["pauses"] else CUTTING, **plan)


def _get_ready(backups: BackupSet) -> Result | None:
    leader, pods = backups.leader, pauses.writers(backups)
    if not all(map(backups.is_ready, backups.readers)) or pauses.rivals(backups):
        return None
    if leaving := next(filter(is_deleting, pods), None):
        if timestamps.since(leaving["metadata"]["deletionTimestamp"], leader.now) > TERMINATING_SECONDS:
            return leader.fail("PauseFailed", f"pod {name_of(leaving)} does not terminate, and may still write: check its node")
        return leader.wait(f"waiting for pod {name_of(leaving)} to terminate")
    return backups.enter(PAUSING, pods=list(map(uid_of, pods)))


def _pause(backups: BackupSet) -> Result | None:
    if any(rival < name_of(backups.leader.task) for rival in pauses.rivals(backups)):  # both began in one batch
        return backups.start_over()
    return _await_agents(backups, PAUSED, CUTTING)


def _cut(backups: BackupSet) -> Result | None:
    is_read = all(member.report.get("cutRound") == backups.round for member in backups.readers)
    is_cut = is_read and all(snapshots.is_cut(backups, member) for member in backups.snapshotted)
    if is_cut and backups.capture["pauses"]:
        return backups.enter(RESUMING, pauseMilliseconds=round(backups.seconds * 1000))
    if is_cut:
        return backups.enter(COPYING)
    limit = backups.leader.spec.get("maxPauseSeconds", MAX_PAUSE_SECONDS if "set" in backups.leader.spec else math.inf)
    if backups.capture.get("pods") and backups.seconds > limit:
        return backups.leader.fail(
            "PauseTooLong", f"the volumes were not read within a pause of {limit} s: raise --max-pause, {WITHOUT_PAUSE}"
        )
    intents = snapshots.take(backups) + (pauses.ask(backups) if backups.capture["pauses"] else [])
    return _without_failed_snapshots(backups) or (backups.leader.do(intents) if intents else None)


def _resume(backups: BackupSet) -> Result | None:
    return _await_agents(backups, RESUMED, COPYING)


def _copy(backups: BackupSet) -> Result | None:
    if fallback := _without_failed_snapshots(backups):
        return fallback
    if intents := [intent for member in backups.snapshotted for intent in snapshots.copy(backups, member)]:
        return backups.leader.do(intents)
    is_copied = all(is_bound(snapshots.copy_of(backups, member)) for member in backups.snapshotted)
    return backups.enter(CAPTURED) if is_copied and all(map(backups.is_stored, backups.readers)) else None


def _await_agents(backups: BackupSet, expected: str, next_step: str) -> Result | None:
    silent = [pod for pod, answer in pauses.answers(backups).items() if answer != expected]
    if not silent:
        return backups.enter(next_step)
    if backups.seconds > LEASE_SECONDS:
        return _after_interruption(backups, f"the agent of pod {silent[0]} does not answer")
    intents = pauses.ask(backups)
    return backups.leader.do(intents) if intents else None


def _without_failed_snapshots(backups: BackupSet) -> Result | None:
    problems = {member.claim_name: problem for member in backups.snapshotted if (problem := snapshots.problem(backups, member))}
    if not problems:
        return None
    if backups.capture["groupClass"]:
        return backups.start_over(noGroup=min(problems.values()))
    return backups.start_over(direct={**backups.direct, **problems})


def _interruption(backups: BackupSet) -> str:
    """Return why this round's pause is void, or ""."""
    if not backups.capture.get("pauses") or backups.step in (PLANNING, READYING):
        return ""
    for member in backups.readers:
        if not backups.is_ready(member):
            return f"reading claim {member.claim_name} was interrupted: {member.report.get('error') or 'its agent has restarted'}"
    if backups.step not in PAUSED_STEPS:
        return ""
    if list(map(uid_of, pauses.writers(backups))) != backups.capture["pods"]:
        return "a pod with one of the claims has started or ended"
    void = (INTERRUPTED,) if backups.step == RESUMING else (INTERRUPTED, RESUMED)
    return next((f"pod {pod} did not stay paused" for pod, answer in pauses.answers(backups).items() if answer in void), "")


def _after_interruption(backups: BackupSet, cause: str) -> Result:
    count = backups.capture.get("interruptions", 0) + 1
    if count >= MAX_INTERRUPTIONS:
        return backups.leader.fail("PauseFailed", f"{count} pauses have failed, the last because {cause}; {WITHOUT_PAUSE}")
    return backups.start_over(interruptions=count)
