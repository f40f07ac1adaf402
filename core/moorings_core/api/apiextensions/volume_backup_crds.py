"""CustomResourceDefinitions for backups of volume data. `admission.volume_backup_checks` has the rules that a schema can't express."""

from __future__ import annotations

from collections.abc import Iterator

from moorings_core.client import resources
from moorings_core.component_helpers.volume_backups import PERIODS
from moorings_core.limits import MAX_LISTED_BACKUPS
from moorings_core.ports.objects import Object, Resource

from .snapshot_crds import BOOLEAN, INTEGER, TIME, column, definition, structure
from .volume_move_crd import MODE, SIZE, TEXT, about

NAME: Object = {"type": "string", "maxLength": 253, "pattern": r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"}
BACKUP_ID: Object = {"type": "string", "pattern": "^[0-9a-f]{64}$", "maxLength": 64}
MODES: Object = {"type": "array", "items": MODE, "maxItems": 4}
KEEP = structure(dict.fromkeys(PERIODS, INTEGER | {"minimum": 1, "maximum": 100_000}))
REPOSITORY = about(NAME, "The BackupRepository.")
PROGRESS = {"Phase": ".status.phase", "Message": ".status.message"}
OF_BACKUP = {
    "claimName": about(NAME, "The claim that is backed up."),
    "repositoryName": REPOSITORY,
    "live": about(BOOLEAN, "Read the live volume even if its driver takes snapshots."),
    "trustTimestamps": about(BOOLEAN, "Skip files whose size, inode and time stamps are unchanged since the last backup."),
    "keep": about(KEEP, "Retention: how many of the schedule's backups are kept for each period. Default: all."),
}


def objects() -> Iterator[tuple[Resource, Object]]:
    """Yield the definitions."""
    for made in (_repositories(), _backups(), _restores(), _requests(), _schedules()):
        yield resources.CUSTOM_RESOURCE_DEFINITIONS, made


def _repositories() -> Object:
    spec = {
        "url": about(TEXT, "s3://BUCKET/PREFIX, or an absolute directory that all nodes have."),
        "endpoint": about(TEXT, "The URL of the S3 service; default: AWS."),
        "region": about({"type": "string", "pattern": "^[A-Za-z0-9_-]{1,63}$"}, "The region of the bucket."),
        "passwordSecretName": about(NAME, "The Secret with the key `password`, which encrypts the backups."),
        "credentialsSecretName": about(NAME, "The Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and optionally ca.crt."),
    }
    status = {"id": about(TEXT, "restic's ID of the repository, from its first use."), "node": about(TEXT, "The node of its first use.")}
    return _definition(resources.BACKUP_REPOSITORIES, spec, ["url", "passwordSecretName"], status, {"URL": ".spec.url"})


def _backups() -> Object:
    spec = OF_BACKUP | {"schedule": about(structure({"name": NAME, "uid": NAME}, required=["name", "uid"]), "The BackupSchedule.")}
    columns = {"Claim": ".spec.claimName", **PROGRESS}
    return _definition(resources.VOLUME_BACKUPS, spec, ["claimName", "repositoryName"], _task_status(), columns)


def _restores() -> Object:
    spec = {
        "repositoryName": REPOSITORY,
        "repositoryNamespace": about(NAME, "The namespace of the BackupRepository; default: the namespace of the restore."),
        "backupID": about(BACKUP_ID, "The full ID of the backup."),
        "claimName": about(NAME, "The claim that is created. It must not exist."),
        "storageClassName": about(NAME, "Its class; default: the default class."),
        "size": about(SIZE, "Its size."),
        "volumeMode": about({"type": "string", "enum": ["Filesystem", "Block"]}, "That of the backup; default: Filesystem."),
        "accessModes": about(MODES, "Default: ReadWriteOnce."),
        "nodeName": about(NAME, "The node on which the volume is created."),
        "zone": about(TEXT, "The zone in which the volume is created."),
        "originNode": about(TEXT, "Where the backup was read. Restores of one origin share a node, and others are spread."),
        "privileged": about(BOOLEAN, "Also restore devices, setuid and setgid bits, and trusted.* and security.* attributes."),
        "allowSectorSizeChange": about(BOOLEAN, "A raw block volume may get another logical sector size."),
    }
    columns = {"Claim": ".spec.claimName", **PROGRESS}
    return _definition(resources.VOLUME_RESTORES, spec, ["repositoryName", "backupID", "claimName", "size"], _task_status(), columns)


def _requests() -> Object:
    spec = {
        "repositoryName": REPOSITORY,
        "delete": about({"type": "array", "items": BACKUP_ID, "maxItems": 100}, "Backups to delete before the others are listed."),
        "idPrefix": about({"type": "string", "pattern": "^[0-9a-f]{1,64}$"}, "List only the backups whose ID starts with this."),
        "nodeName": about(NAME, "The node that opens the repository."),
    }
    return _definition(resources.REPOSITORY_REQUESTS, spec, ["repositoryName"], _task_status(), PROGRESS)


def _schedules() -> Object:
    spec = OF_BACKUP | {
        "schedule": about(TEXT, "A cron expression, as in a CronJob."),
        "timeZone": about(TEXT, "Its time zone; default: UTC."),
        "suspend": about(BOOLEAN, "No backups are started, and none is overdue."),
        "overdueSeconds": about(INTEGER | {"minimum": 1, "maximum": 1 << 31}, "How late a backup may be; default: 3600."),
    }
    status = {"lastScheduleTime": TIME, "lastSuccessTime": TIME, "overdueSince": TIME}
    columns = {"Claim": ".spec.claimName", "Schedule": ".spec.schedule", "Last success": ".status.lastSuccessTime"}
    return _definition(resources.BACKUP_SCHEDULES, spec, ["claimName", "repositoryName", "schedule"], status, columns)


def _task_status() -> Object:
    entry = {
        **dict.fromkeys(("id", "time", "namespace", "claim", "volumeMode", "size", "request", "source", "schedule", "node"), TEXT),
        **dict.fromkeys(("dataBytes", "addedBytes"), INTEGER),
        "accessModes": MODES,
    }
    mover = {
        **dict.fromkeys(("repositoryID", "error", "reason", "warning"), TEXT),
        **dict.fromkeys(("attempt", "totalBytes", "doneBytes", "unlisted"), INTEGER),
        **dict.fromkeys(("begun", "done", "failed"), BOOLEAN),
        "backups": {"type": "array", "items": structure(entry), "maxItems": MAX_LISTED_BACKUPS},
    }
    return {
        **dict.fromkeys(("phase", "reason", "message", "node", "pod", "claimUID", "volume"), TEXT),
        **dict.fromkeys(("startTime", "completionTime"), TIME),
        "snapshot": structure({"volume": TEXT, "unused": TEXT}),
        "mover": about(structure(mover), "Written by the agent of the node."),
    }


def _definition(resource: Resource, spec: Object, required: list[str], status: Object, paths: dict[str, str]) -> Object:
    columns = [*(column(name, path) for name, path in paths.items()), column("Age", ".metadata.creationTimestamp", "date")]
    names = {"plural": resource.plural, "singular": resource.kind.lower(), "kind": resource.kind}
    parts = {"spec": structure(spec, required=required), "status": structure(status)}
    return definition(names, "Namespaced", parts, ["spec"], columns, group=resource.group, versions=(resource.version,))
