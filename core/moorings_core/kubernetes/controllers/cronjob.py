"""CronJob: creates a Job at each time of a schedule. Source of behaviour: upstream pkg/controller/cronjob.

The name of a Job is made of the time that it is for: whatever crashes when, there is one for each time.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta
from email.utils import format_datetime
from typing import NamedTuple
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from moorings_core.client.resources import CRON_JOBS, JOBS
from moorings_core.ports import timestamps
from moorings_core.ports.client import Create
from moorings_core.ports.errors import AlreadyExists, NotFound
from moorings_core.ports.objects import Object, annotations_of, is_deleting, key_of, name_of, uid_of

from . import writes
from .controller_ref import by_controller, controller_of, dependents_key, own_key, reference_to
from .cron_schedule import Schedule
from .framework import Answer, Intent, LiveRead, PendingEvent, Result, View, Watch, WorkKey
from .job import finish_of

SCHEDULED = "batch.kubernetes.io/cronjob-scheduled-timestamp"
INSTANTIATE = "cronjob.kubernetes.io/instantiate"
"""The annotation of Jobs created by `kubectl create job --from`: they are not counted"""
LATE = 0.1
"""Seconds after its time at which a schedule is looked at"""
TOO_MANY_MISSED = 100


class CronJobController:
    """Makes the Jobs of CronJobs, and deletes old ones."""

    name = "cronjob-controller"

    def watches(self) -> Sequence[Watch]:
        """Reads its own kind and Jobs."""
        return (Watch(CRON_JOBS, own_key), Watch(JOBS, _owners_of, {"controller": by_controller}))

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Return the Jobs to create and delete now, and the time of the next run."""
        owner = view.get(CRON_JOBS, key[1], key[0])
        if owner is None:
            return Result()
        jobs = view.by_index(JOBS, "controller", dependents_key(owner))
        missing = {LiveRead(JOBS, key[0], reference["name"]): reference for reference in _missing(owner, jobs)}
        if questions := missing.keys() - view.answers.keys():  # the cache of Jobs may be behind after a restart
            return Result(reads=list(questions))
        split = _Missing([], [])
        for question, reference in missing.items():
            (split.gone if _is_gone(view.answers[question], reference) else split.unseen).append(reference)
        step = _Step(owner, [job for job in jobs if INSTANTIATE not in annotations_of(job)], split, now)
        if not is_deleting(owner):
            step.do()
        return Result([*step.intents, *writes.status(CRON_JOBS, owner, step.status)], step.events, requeue_after=step.again)


class _Missing(NamedTuple):
    """References in the status to Jobs that are not in the cache."""

    gone: list[Object]
    unseen: list[Object]
    """Those that the API has"""


class _Step:
    """One look at a CronJob."""

    def __init__(self, owner: Object, jobs: Sequence[Object], missing: _Missing, now: datetime) -> None:
        self.owner, self.spec, self.now = owner, owner["spec"], now
        self.active = sorted((job for job in jobs if not finish_of(job)), key=timestamps.created)
        self.finished = sorted((job for job in jobs if finish_of(job)), key=lambda job: job["status"].get("startTime") or "~")
        self.intents: list[Intent] = []
        self.events: list[PendingEvent] = []
        self.again: float | None = None
        self.status = self._status(missing)

    def do(self) -> None:
        """Delete old Jobs; make one if it is time."""
        for kind, field in (("Complete", "successfulJobsHistoryLimit"), ("Failed", "failedJobsHistoryLimit")):
            ended = [job for job in self.finished if (finish_of(job) or {})["type"] == kind]
            if self.spec.get(field) is not None:
                self._delete(ended[: max(len(ended) - self.spec[field], 0)])
        try:
            schedule = Schedule.parse(self.spec["schedule"], self.spec.get("timeZone") or "")
        except ZoneInfoNotFoundError as error:
            self._tell("Warning", "UnknownTimeZone", f'invalid timeZone: "{self.spec.get("timeZone") or ""}": {error}')
            return
        except ValueError as error:
            if not self.spec.get("suspend"):
                self._tell("Warning", "UnparseableSchedule", f'unparseable schedule: "{self.spec["schedule"]}" : {error}')
            return
        if self.spec.get("suspend"):
            return
        due = self._due(schedule)
        if due is not None:
            self._start(due)
        following = schedule.after(self.now)
        self.again = None if following is None else (following - self.now).total_seconds() + LATE

    def _due(self, schedule: Schedule) -> datetime | None:
        """Return the last missed schedule time, unless startingDeadlineSeconds has passed."""
        since = timestamps.parse(self.status.get("lastScheduleTime") or self.owner["metadata"]["creationTimestamp"]) or self.now
        deadline = self.spec.get("startingDeadlineSeconds")
        if deadline is not None:
            since = max(since, self.now - timedelta(seconds=deadline))
        due, missed = schedule.latest(since, self.now)
        if missed > TOO_MANY_MISSED:
            said = "too many missed start times. Set or decrease .spec.startingDeadlineSeconds or check clock skew"
            self._tell("Warning", "TooManyMissedTimes", said)
        if due is not None and deadline is not None and due + timedelta(seconds=deadline) < self.now:
            self._tell("Warning", "MissSchedule", f"Missed scheduled time to start a job: {format_datetime(due)}")
            return None
        return due

    def _start(self, due: datetime) -> None:
        policy = self.spec.get("concurrencyPolicy", "Allow")
        if policy == "Forbid" and self.active:
            said = "Not starting job because prior execution is running and concurrency policy is Forbid"
            self._tell("Normal", "JobAlreadyActive", said)
            return
        if policy == "Replace":
            self._delete(self.active)
            self.status.pop("active", None)
        done = PendingEvent(self.owner, "Normal", "SuccessfulCreate", "Created job {name}")
        failed = PendingEvent(self.owner, "Warning", "FailedCreate", "Error creating job: {error}")
        self.intents.append(Intent(Create(JOBS, _job(self.owner, due)), done, failed, ignored_errors=(AlreadyExists,)))
        self.status["lastScheduleTime"] = timestamps.stamp(due)

    def _delete(self, doomed: Iterable[Object]) -> None:
        for job in doomed:
            if not is_deleting(job):
                done = PendingEvent(self.owner, "Normal", "SuccessfulDelete", f"Deleted job {name_of(job)}")
                failed = PendingEvent(self.owner, "Warning", "FailedDelete", "Deleted job: {error}")
                self.intents.append(writes.delete(JOBS, job, done=done, failed=failed))

    def _status(self, missing: _Missing) -> Object:
        """Return the status as Jobs have it now; a reference to one stays as it was written first."""
        status = dict(self.owner.get("status", {}))
        known = {reference.get("uid"): reference for reference in status.pop("active", None) or ()}
        active = [job for job in self.active if uid_of(job) in known or not is_deleting(job)]
        if found := [*(known.get(uid_of(job)) or _reference(job) for job in active), *missing.unseen]:
            status["active"] = found
        for reference in missing.gone:
            self._tell("Normal", "MissingJob", f"Active job went missing: {reference['name']}")
        for job in active:
            if uid_of(job) not in known and SCHEDULED not in annotations_of(job):
                said = f"Saw a job that the controller did not create or forgot: {name_of(job)}"
                self._tell("Warning", "UnexpectedJob", said)
        for job in self.finished:
            if uid_of(job) in known:
                said = f"Saw completed job: {name_of(job)}, condition: {(finish_of(job) or {})['type']}"
                self._tell("Normal", "SawCompletedJob", said)
        ends = [status.get("lastSuccessfulTime"), *(job["status"].get("completionTime") for job in self.finished)]
        if latest := max(filter(None, ends), default=None):
            status["lastSuccessfulTime"] = latest
        return status

    def _tell(self, kind: str, reason: str, message: str) -> None:
        self.events.append(PendingEvent(self.owner, "Warning" if kind == "Warning" else "Normal", reason, message))


def _missing(owner: Object, jobs: Iterable[Object]) -> list[Object]:
    """Return the references in the status to Jobs that are not there."""
    present = {uid_of(job) for job in jobs}
    active = owner.get("status", {}).get("active") or ()
    return [reference for reference in active if reference.get("name") and reference.get("uid") not in present]


def _is_gone(answer: Answer, reference: Object) -> bool:
    """Whether a live read says that a Job is not there, or another one of its name."""
    return isinstance(answer, NotFound) or (isinstance(answer, dict) and uid_of(answer) != reference.get("uid"))


def _job(owner: Object, due: datetime) -> Object:
    """Return the Job for a time."""
    template, metadata = owner["spec"]["jobTemplate"], owner["metadata"]
    given = template.get("metadata") or {}
    local = due.astimezone(ZoneInfo(owner["spec"].get("timeZone") or "UTC")).isoformat().replace("+00:00", "Z")
    return {
        "apiVersion": JOBS.api_version,
        "kind": JOBS.kind,
        "metadata": {
            "name": f"{metadata['name']}-{int(due.timestamp()) // 60}",
            "namespace": metadata["namespace"],
            "labels": dict(given.get("labels") or {}),
            "annotations": {**(given.get("annotations") or {}), SCHEDULED: local},
            "ownerReferences": [reference_to(owner)],
        },
        "spec": template["spec"],
    }


def _reference(job: Object) -> Object:
    metadata = job["metadata"]
    named = {name: metadata[name] for name in ("namespace", "name", "uid", "resourceVersion")}
    return {"kind": JOBS.kind, "apiVersion": JOBS.api_version, **named}


def _owners_of(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    for job in (old, new):
        reference = controller_of(job) if job is not None else None
        if reference:
            yield from (key_of(owner) for owner in view.by_index(CRON_JOBS, "uid", reference["uid"]))
