"""The lines of `moorings cluster status` about backups of volumes."""

import shlex
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from datetime import datetime

from moorings_core.base.component_helpers.volume_marks import awaits_data
from moorings_core.base.monitoring.health_topics import Topic
from moorings_core.ports.findings import Finding
from moorings_core.ports.objects import Key, Object, key_of, name_of, namespace_of, resource_version_of, status_of
from moorings_core.volumes import cluster_backups
from moorings_core.volumes.controllers.backups.schedules import overdue_message, overdue_time
from moorings_core.volumes.volume_backups import FAILED, is_finished, repository_key

from .snapshot import Snapshot

AREA = "volumes"


def volume_backups(snapshot: Snapshot, now: datetime) -> list[Finding]:
    """Return the findings about backups."""
    schedules, backups = snapshot.schedules, snapshot.backups
    problems = [
        *_failures(backups, set(map(key_of, snapshot.repositories)), set(map(key_of, snapshot.claims))),
        *_overdue(schedules, backups, now),
        *_damaged(snapshot.repositories),
        *(_waiting(claim) for claim in snapshot.claims if awaits_data(claim)),
    ]
    problems = [replace(problem, topic=Topic.BACKUPS) for problem in problems]
    active = sum(not schedule["spec"].get("suspend") for schedule in schedules)
    summary = Finding(AREA, f"{active} backup schedules are on time, {len(schedules) - active} suspended")
    return [*(problems or ([summary] if schedules else [])), *_remarks(backups)]


def _waiting(claim: Object) -> Finding:
    namespace, name = key_of(claim)
    advice = f"repeat `moorings cluster restore`, or: moorings volume restore -n {namespace} --latest"
    return Finding.failed(AREA, f"claim {namespace}/{name} waits for its data, so its pods can't start", advice)


def _damaged(repositories: Collection[Object]) -> Iterator[Finding]:
    for repository in repositories:
        if count := status_of(repository).get("damaged"):
            namespace, name = key_of(repository)
            advice = f"back up again, then delete those that stay damaged: moorings volume backups -n {namespace} --from {name}"
            yield Finding.failed(AREA, f"{repository['spec']['url']} has lost data of {count} backups", advice)


def _remarks(backups: Sequence[Object]) -> Iterator[Finding]:
    """Yield the claims whose last backup is live, and the backups that retention keeps for a former claim or volume."""
    completed = [each for each in _finished(backups) if each["status"]["phase"] != FAILED]
    last = {f"{key_of(each).namespace}/{each['spec']['claimName']}": each["status"].get("mover") or {} for each in completed}
    for claim, report in sorted(last.items()):
        if any(entry.get("source") == "live" for entry in report.get("backups") or ()):
            yield Finding(AREA, f"the last backup of {claim} is live, so it may be inconsistent")
        if former := report.get("former"):
            kept = f"{former['count']} backups of a former claim or volume, up to {former['newest'][:8]}"
            yield Finding(AREA, f"the schedule of {claim} keeps {kept}, until you run `moorings volume delete-backup`")


def _finished(backups: Sequence[Object]) -> list[Object]:
    """Return the finished backups in the order of their ends."""
    return sorted(filter(is_finished, backups), key=lambda each: (each["status"]["completionTime"], int(resource_version_of(each))))


def _failures(backups: Sequence[Object], repositories: Collection[Key], claims: Collection[Key]) -> Iterator[Finding]:
    """Yield the claims whose last backup to a repository has failed, or could not apply its retention.

    If that repository is no longer connected, a later backup to any other one takes its place.
    """
    finished = _finished(backups)
    last = {(namespace_of(each), each["spec"]["claimName"], each["spec"]["repositoryName"]): each for each in finished}
    newest = {(namespace_of(each), each["spec"]["claimName"]): each for each in finished}
    for (namespace, claim, repository), backup in sorted(last.items()):
        is_connected = repository_key(backup) in repositories
        if not is_connected and backup is not newest[namespace, claim]:
            continue
        status = backup["status"]
        again = f"moorings volume backup {claim} -n {namespace} --to {repository if is_connected else 'ADDRESS'}"
        if "set" in backup["spec"] or "repositoryNamespace" in backup["spec"]:
            again = "repeat the command that took it"
        dismissal = f"kubectl -n {namespace} delete volumebackup {name_of(backup)}"
        if status.get("reason") == "SetFailed":  # the backup that caused it has a finding
            continue
        is_of_cluster = "set" in backup["spec"] and repository_key(backup).namespace == cluster_backups.NAMESPACE
        if is_of_cluster and Key(namespace, claim) not in claims:  # the schedule does not name this claim, so its deletion is no failure
            continue
        if status["phase"] == FAILED:
            text = f"the backup of {namespace}/{claim} failed at {status['completionTime']}: {status.get('reason')}: {status['message']}"
            remedy = f"remove the cause, then {again}; or" if Key(namespace, claim) in claims else "the claim does not exist, so"
            yield Finding.failed(AREA, text, f"{remedy} dismiss it: {dismissal}")
        elif warning := (status.get("mover") or {}).get("warning"):
            yield Finding.failed(
                AREA, f"the backup of {namespace}/{claim} was taken, but {warning}", "the schedule's next backup tries again"
            )


def _overdue(schedules: Sequence[Object], backups: Sequence[Object], now: datetime) -> Iterator[Finding]:
    by_schedule: dict[str, list[Object]] = {}
    for backup in backups:
        by_schedule.setdefault((backup["spec"].get("schedule") or {}).get("uid", ""), []).append(backup)
    for schedule in schedules:
        deadline = overdue_time(schedule)
        if deadline is not None and deadline <= now:
            metadata = schedule["metadata"]
            message = overdue_message(schedule, by_schedule.get(metadata["uid"], []))
            text = f"BackupSchedule {metadata['namespace']}/{metadata['name']} is overdue: {message}"
            cause = f"remove the cause (kubectl -n {metadata['namespace']} get volumebackups)"
            yield Finding.failed(AREA, text, f"{cause}, then wait for its next time or run it now: {_command_of(schedule)}")


def _command_of(schedule: Object) -> str:
    """Return the command that takes a backup for a schedule, and leaves its settings as they are."""
    spec = schedule["spec"]
    if spec.get("allClaims"):
        selection = ["--all"]
    elif "podName" in spec:
        selection = ["--pod", spec["podName"]]
    else:
        selection = spec.get("claimNames") or [spec["claimName"]]
    words = [*selection, "-n", namespace_of(schedule), "--to", spec["repositoryName"], "--schedule", spec["schedule"]]
    flags = [flag for field, flag in (("live", "--live"), ("trustTimestamps", "--trust-timestamps")) if spec.get(field)]
    return shlex.join(["moorings", "volume", "backup", *words, *flags])
