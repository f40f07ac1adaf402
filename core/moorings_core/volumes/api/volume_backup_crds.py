"""CustomResourceDefinitions for backups of volume data. `volume_backup_checks` has the rules that a schema can't express."""

from collections.abc import Iterator

from moorings_core.base.limits import MAX_BACKUP_SET_CLAIMS, MAX_LISTED_BACKUPS, MAX_MOVED_PATH_BYTES, MAX_RESTORED_PATHS
from moorings_core.client import resources
from moorings_core.kubernetes.api.apiextensions.snapshot_crds import BOOLEAN, INTEGER, TIME, column, definition, structure
from moorings_core.ports.objects import Object, Resource
from moorings_core.volumes.volume_backups import PERIODS

from .volume_move_crd import MODE, SIZE, TEXT, about, array

NAME: Object = {"type": "string", "maxLength": 253, "pattern": r"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$"}
BACKUP_ID: Object = {"type": "string", "pattern": "^[0-9a-f]{64}$", "maxLength": 64}
MODES: Object = {"type": "array", "items": MODE, "maxItems": 4}
KEEP = structure(dict.fromkeys(PERIODS, INTEGER | {"minimum": 1, "maximum": 100_000}))
REPOSITORY = about(NAME, "The BackupRepository.")
PROGRESS = {"Phase": ".status.phase", "Message": ".status.message"}
PERCENT = INTEGER | {"minimum": 0, "maximum": 100}
SET = {
    "id": {"type": "string", "pattern": "^[0-9a-f]{16}$", "maxLength": 16},
    "size": about(INTEGER | {"minimum": 1, "maximum": MAX_BACKUP_SET_CLAIMS}, "The number of its VolumeBackups."),
    "wholeNamespace": about(BOOLEAN, "It has all claims of the namespace."),
}
OF_BACKUP = {
    "claimName": about(NAME, "The claim that is backed up."),
    "repositoryName": REPOSITORY,
    "repositoryNamespace": about(NAME, "The namespace of the BackupRepository; default: that of this object."),
    "live": about(BOOLEAN, "Read the live volume, without a snapshot or a pause."),
    "maxPauseSeconds": about(INTEGER | {"minimum": 1, "maximum": 86400}, "Fail rather than pause pods for longer; default: 300 for a set."),
    "samplePercent": about(PERCENT, "Read this part of the repository, and compare some files of the new backup with the volume."),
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
    status["damaged"] = about(INTEGER, "How many of its backups are known to lack data.")
    return _definition(resources.BACKUP_REPOSITORIES, spec, ["url", "passwordSecretName"], status, {"URL": ".spec.url"})


def _backups() -> Object:
    spec = OF_BACKUP | {"schedule": about(structure({"name": NAME, "uid": NAME}, required=["name", "uid"]), "The BackupSchedule.")}
    spec["set"] = about(structure(SET, required=["id", "size"]), "The VolumeBackups with the same set are taken at one instant.")
    columns = {"Claim": ".spec.claimName", **PROGRESS}
    return _definition(resources.VOLUME_BACKUPS, spec, ["claimName", "repositoryName"], _task_status() | _capture_status(), columns)


def _restores() -> Object:
    spec = {
        "repositoryName": REPOSITORY,
        "repositoryNamespace": about(NAME, "The namespace of the BackupRepository; default: the namespace of the restore."),
        "backupID": about(BACKUP_ID, "The full ID of the backup."),
        "claimName": about(NAME, "The claim that is created. If it exists, it has to wait for data."),
        "storageClassName": about(NAME, "Its class; default: originClass if that exists, otherwise the default class."),
        "originClass": about(TEXT, "The class of the volume that was backed up."),
        "encrypted": about(BOOLEAN, "Refuse a class that does not encrypt, unless storageClassName names it."),
        "paths": about(
            array({"type": "string", "maxLength": MAX_MOVED_PATH_BYTES}, MAX_RESTORED_PATHS), "Restore only these files and directories."
        ),
        "salvage": about(BOOLEAN, "Restore what is readable of a damaged or incomplete backup."),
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
    return _definition(
        resources.VOLUME_RESTORES, spec, ["repositoryName", "backupID", "claimName", "size"], _task_status() | {"classNote": TEXT}, columns
    )


def _requests() -> Object:
    spec = {
        "repositoryName": REPOSITORY,
        "delete": about({"type": "array", "items": BACKUP_ID, "maxItems": 100}, "Backups to delete before the others are listed."),
        "idPrefix": about({"type": "string", "pattern": "^[0-9a-f]{1,64}$"}, "List only the backups whose ID or set starts with this."),
        "knowsSets": about(BOOLEAN, "Has no effect. Commands of 0.5.0 set it."),
        "verifyPercent": about(PERCENT, "Check the repository and read this part of its data; with idPrefix, read those backups."),
        "nodeName": about(NAME, "The node that opens the repository."),
    }
    return _definition(resources.REPOSITORY_REQUESTS, spec, ["repositoryName"], _task_status(), PROGRESS)


def _schedules() -> Object:
    spec = OF_BACKUP | {
        "claimNames": about(array(NAME, MAX_BACKUP_SET_CLAIMS), "Instead of claimName: these claims, as a set."),
        "podName": about(NAME, "Instead of claimName: the claims of this pod, as a set."),
        "allClaims": about(BOOLEAN, "Instead of claimName: all claims of the namespace, as a set."),
        "schedule": about(TEXT, "A cron expression, as in a CronJob."),
        "timeZone": about(TEXT, "Its time zone; default: UTC."),
        "suspend": about(BOOLEAN, "No backups are started, and none is overdue."),
        "overdueSeconds": about(INTEGER | {"minimum": 1, "maximum": 1 << 31}, "How late a backup may be; default: 3600."),
    }
    status = {"lastScheduleTime": TIME, "lastSuccessTime": TIME, "overdueSince": TIME}
    columns = {"Claim": ".spec.claimName", "Schedule": ".spec.schedule", "Last success": ".status.lastSuccessTime"}
    return _definition(resources.BACKUP_SCHEDULES, spec, ["repositoryName", "schedule"], status, columns)


def _task_status() -> Object:
    entry = {
        **dict.fromkeys(("id", "time", "namespace", "claim", "volumeMode", "size", "request", "source", "schedule", "node"), TEXT),
        **dict.fromkeys(("claimUID", "storageClass", "set", "state"), TEXT),
        **dict.fromkeys(("dataBytes", "addedBytes", "setSize"), INTEGER),
        **dict.fromkeys(("encrypted", "wholeNamespace"), BOOLEAN),
        "accessModes": MODES,
    }
    mover = {
        **dict.fromkeys(("repositoryID", "error", "reason", "warning"), TEXT),
        **dict.fromkeys(("attempt", "totalBytes", "doneBytes", "unlisted"), INTEGER),
        **dict.fromkeys(("readyRound", "cutRound", "storedRound", "comparedFiles", "damaged"), INTEGER),
        **dict.fromkeys(("begun", "done", "failed", "checked", "lost"), BOOLEAN),
        "former": structure({"count": INTEGER, "newest": TEXT}),
        "backups": {"type": "array", "items": structure(entry), "maxItems": MAX_LISTED_BACKUPS},
    }
    return {
        **dict.fromkeys(("phase", "reason", "message", "node", "pod", "claimUID", "volume"), TEXT),
        **dict.fromkeys(("startTime", "completionTime"), TIME),
        "snapshot": structure({"volume": TEXT, "unused": TEXT}),
        "mover": about(structure(mover), "Written by the agent of the node."),
    }


def _capture_status() -> Object:
    capture = {
        **dict.fromkeys(("step", "since", "groupClass", "noGroup"), TEXT),
        **dict.fromkeys(("round", "interruptions", "pauseMilliseconds"), INTEGER),
        **dict.fromkeys(("live", "pauses"), BOOLEAN),
        **{name: {"type": "object", "additionalProperties": TEXT} for name in ("direct", "snapshotClasses")},
        "pods": {"type": "array", "items": TEXT},
    }
    order = {"source": TEXT, "seal": TEXT, "round": INTEGER, "members": array(BACKUP_ID, MAX_BACKUP_SET_CLAIMS)}
    order |= dict.fromkeys(("checks", "drafts", "paused"), BOOLEAN)
    return {
        "origin": about(structure({"volumeUID": TEXT, "storageClass": TEXT, "encrypted": BOOLEAN}), "The volume of the claim."),
        "capture": about(structure(capture), "How the instant is captured. Of a set, only the first claim's backup has it."),
        "order": about(structure(order), "What the agent has to do."),
    }


def _definition(resource: Resource, spec: Object, required: list[str], status: Object, paths: dict[str, str]) -> Object:
    columns = [*(column(name, path) for name, path in paths.items()), column("Age", ".metadata.creationTimestamp", "date")]
    names = {"plural": resource.plural, "singular": resource.kind.lower(), "kind": resource.kind}
    parts = {"spec": structure(spec, required=required), "status": structure(status)}
    return definition(names, "Namespaced", parts, ["spec"], columns, group=resource.group, versions=(resource.version,))
