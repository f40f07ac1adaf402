"""The BackupSchedule controller: creates a VolumeBackup or a set at each time, one at a time, and notices when none has succeeded."""

import hashlib
from collections.abc import Iterable, Sequence
from datetime import datetime, timedelta

from moorings_core.client.resources import BACKUP_SCHEDULES, PERSISTENT_VOLUME_CLAIMS, PODS, VOLUME_BACKUPS
from moorings_core.kubernetes.controllers import writes
from moorings_core.kubernetes.controllers.controller_ref import no_keys, reference_to
from moorings_core.kubernetes.controllers.cron_schedule import Schedule
from moorings_core.kubernetes.controllers.framework import Intent, PendingEvent, Result, View, Watch, WorkKey
from moorings_core.ports import timestamps
from moorings_core.ports.client import Create
from moorings_core.ports.errors import AlreadyExists
from moorings_core.ports.objects import Object, Resource, is_deleting, key_of, name_of, namespace_of, resource_version_of, status_of, uid_of
from moorings_core.volumes import backup_sets
from moorings_core.volumes.volume_backups import COMPLETED, is_finished

OF_SCHEDULE = "backup schedule"
OVERDUE_SECONDS = 3600
NO_CLAIMS_SECONDS = 60.0
COPIED_FIELDS = (
    "claimName",
    "repositoryName",
    "repositoryNamespace",
    "live",
    "maxPauseSeconds",
    "samplePercent",
    "trustTimestamps",
    "keep",
)


class BackupScheduleController:
    """Runs BackupSchedules, by (namespace, name). Of several missed times only the last is made up for."""

    name = "backupschedule-controller"

    def watches(self) -> Sequence[Watch]:
        """Reads the claims and pods that schedules of sets select."""
        return Watch(PERSISTENT_VOLUME_CLAIMS, no_keys), Watch(PODS, no_keys)

    def adopt(self, resource: Resource) -> Watch | None:
        """Watch schedules and their backups."""
        if resource == BACKUP_SCHEDULES:
            return Watch(resource, lambda view, old, new: [key_of(new or old or {})], {OF_SCHEDULE: lambda schedule: ()})
        return Watch(resource, _of_backup, {OF_SCHEDULE: _schedule_uid}) if resource == VOLUME_BACKUPS else None

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Start the backup that is due, and bring the status up to date."""
        if not all(each in view.caches and view.caches[each].has_index(OF_SCHEDULE) for each in (BACKUP_SCHEDULES, VOLUME_BACKUPS)):
            return Result(requeue_after=1.0)
        schedule = view.get(BACKUP_SCHEDULES, key[1], key[0])
        if schedule is None or is_deleting(schedule):
            return Result()
        backups = view.by_index(VOLUME_BACKUPS, OF_SCHEDULE, uid_of(schedule))
        status = _with_history(status_of(schedule), backups)
        if schedule["spec"].get("suspend"):
            return Result(writes.status(BACKUP_SCHEDULES, schedule, status))
        times = _times(schedule)
        due, _ = times.latest(timestamps.parse(status.get("lastScheduleTime") or schedule["metadata"]["creationTimestamp"]) or now, now)
        start = _start(schedule, due, view) if due is not None and all(map(is_finished, backups)) else Result()
        deadline = overdue_time(schedule | {"status": status})
        events = list(start.events)
        if deadline is not None and deadline <= now:
            status["overdueSince"] = timestamps.stamp(deadline)
            if status["overdueSince"] != status_of(schedule).get("overdueSince"):
                events.append(PendingEvent(schedule, "Warning", "BackupOverdue", overdue_message(schedule, backups)))
        waits = [(time - now).total_seconds() for time in (times.after(now), deadline) if time is not None and time > now]
        waits += [start.requeue_after] if start.requeue_after else []
        return Result([*start.intents, *writes.status(BACKUP_SCHEDULES, schedule, status)], events, requeue_after=min(waits, default=None))


def overdue_time(schedule: Object) -> datetime | None:
    """Return from when a schedule is overdue unless another backup succeeds; None if it is suspended."""
    last = timestamps.parse(status_of(schedule).get("lastSuccessTime") or schedule["metadata"]["creationTimestamp"])
    due = None if last is None or schedule["spec"].get("suspend") else _times(schedule).after(last)
    return None if due is None else due + timedelta(seconds=schedule["spec"].get("overdueSeconds", OVERDUE_SECONDS))


def overdue_message(schedule: Object, backups: Sequence[Object]) -> str:
    """Return since when a schedule has had no success, and what its newest backup says."""
    last = status_of(schedule).get("lastSuccessTime")
    newest = status_of(max(backups, key=timestamps.created)) if backups else {}
    cause = f"; the newest is {newest.get('phase', 'Pending')}: {newest.get('message') or 'no message'}" if backups else ""
    return f"it has not backed up {backup_sets.subject_of(schedule['spec'])} {f'since {last}' if last else 'yet'}{cause}"


def backup_spec(schedule: Object) -> Object:
    """Return the spec of a schedule's VolumeBackups."""
    copied = {field: schedule["spec"][field] for field in COPIED_FIELDS if field in schedule["spec"]}
    return copied | {"schedule": {"name": name_of(schedule), "uid": uid_of(schedule)}}


def _times(schedule: Object) -> Schedule:
    return Schedule.parse(schedule["spec"]["schedule"], schedule["spec"].get("timeZone", ""))


def _with_history(status: Object, backups: Sequence[Object]) -> Object:
    """The times come from the backups themselves, so a backup whose creation was refused is still due."""
    successes = [each["status"]["completionTime"] for each in backups if status_of(each).get("phase") == COMPLETED]
    starts = [each["metadata"]["creationTimestamp"] for each in backups]
    times = {"lastSuccessTime": successes, "lastScheduleTime": starts}
    return {field: newest for field, values in times.items() if (newest := max([status.get(field, ""), *values]))}


def _start(schedule: Object, due: datetime, view: View) -> Result:
    """Create the backups of one time. Their names follow from it, so a repetition creates no others."""
    spec, key = schedule["spec"], key_of(schedule)
    metadata: Object = {"namespace": key.namespace, "ownerReferences": [reference_to(schedule)]}
    if "claimName" in spec:
        metadata["name"] = f"{key.name[:230].rstrip('.-')}-{int(due.timestamp())}"
        backups: list[Object] = [
            {"apiVersion": VOLUME_BACKUPS.api_version, "kind": VOLUME_BACKUPS.kind, "metadata": metadata, "spec": backup_spec(schedule)}
        ]
    else:
        claims = _claims(spec, key.namespace, view)
        if problem := backup_sets.size_problem(claims):
            return Result(events=[PendingEvent(schedule, "Warning", "FailedCreate", problem)], requeue_after=NO_CLAIMS_SECONDS)
        # The version keeps the IDs of a cluster apart from those of its restored copy.
        seed = f"{uid_of(schedule)} {resource_version_of(schedule)} {due}"
        set_id = hashlib.sha256(seed.encode()).hexdigest()[: backup_sets.SET_ID_DIGITS]
        backups = backup_sets.members(set_id, claims, metadata, backup_spec(schedule), is_whole=bool(spec.get("allClaims")))
    refused = PendingEvent(schedule, "Warning", "FailedCreate", "the VolumeBackup was refused: {error}")
    return Result([Intent(Create(VOLUME_BACKUPS, backup), failed=refused, ignored_errors=(AlreadyExists,)) for backup in backups])


def _claims(spec: Object, namespace: str, view: View) -> list[str]:
    if spec.get("allClaims"):
        return backup_sets.claims_of_namespace(view.within(PERSISTENT_VOLUME_CLAIMS, namespace))
    if "podName" in spec:
        pod = view.get(PODS, spec["podName"], namespace)
        return backup_sets.claims_of_pod(pod) if pod else []
    return list(spec.get("claimNames") or ())


def _schedule_uid(backup: Object) -> Iterable[str]:
    return (backup["spec"]["schedule"]["uid"],) if "schedule" in backup["spec"] else ()


def _of_backup(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    backup = new or old or {}
    return [(namespace_of(backup), backup["spec"]["schedule"]["name"])] if "schedule" in backup["spec"] else []
