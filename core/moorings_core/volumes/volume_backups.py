"""Backups of volume data: what the API server, the controllers, the agents and the command line all know of their objects.

A *task* is a VolumeBackup, a VolumeRestore or a RepositoryRequest. One mover pod carries it out and reports in status.mover.
"""

import re
from typing import TypedDict

from moorings_core.base.component_helpers.volume_marks import AWAITS_DATA, GROUP, is_task_reference
from moorings_core.base.values import cron
from moorings_core.ports.objects import Key, Object, annotations_of, namespace_of, owner_references_of, status_of

PENDING = "Pending"
PREPARING = "Preparing"
RUNNING = "Running"
COMPLETED = "Completed"
FAILED = "Failed"
PERIODS = ("last", "hourly", "daily", "weekly", "monthly", "yearly")
"""The fields of a retention policy, named as the --keep-* options of `restic forget`"""
# The states of a backup. INCOMPLETE: its set was never finished, or another backup of the set is missing or damaged
OK = "ok"
INCOMPLETE = "incomplete"
DAMAGED = "damaged"

PARTIAL_DATA = f"{GROUP}/partial-data"
"""Annotation of a waiting claim: the volume that a restore found empty and began to write, and which the next one may clear"""
BINDING_PREFIXES = ("pv.kubernetes.io/", "volume.kubernetes.io/", "volume.beta.kubernetes.io/storage-provisioner", f"{GROUP}/")
PASSWORD = "password"
ACCESS_KEY = "AWS_ACCESS_KEY_ID"
SECRET_KEY = "AWS_SECRET_ACCESS_KEY"
SESSION_TOKEN = "AWS_SESSION_TOKEN"
AUTHORITY = "ca.crt"
RELAY_SECRET = Key("kube-system", "moorings-backup-relay")
"""The credentials of a repository that nodes reach through a server, which writes them: the keys below, and AUTHORITY"""
RELAYED_URL = "repository"
RELAY_ADDRESS = "address"
RELAY_TOKEN = "token"
RELAY_USER = "moorings"
AWS_ENDPOINT = "https://s3.amazonaws.com"
PUBLIC_ENDPOINTS = (AWS_ENDPOINT, "https://storage.googleapis.com")
"""Endpoints that every user may name. Any other one could be a service that only nodes can reach"""
COPIED_RESTIC = "/opt/moorings/restic"
"""Where `cluster create` and `apply` put the file of machines.restic"""
RECENT_RESTIC = r"^restic (0\.(1[89]|[2-9][0-9])|[1-9])"
"""The output of `restic version` from 0.18 on, for `re` and `grep -E`.

0.17 restores non-UTF-8 link targets and has exit codes for causes; 0.18 selects extended attributes and reports errors as JSON.
"""
_SEGMENTS = r"(/(?!\.\.?(/|$))[^/\x00-\x1f\x7f]+)"
_BUCKET = re.compile(r"s3://[a-z0-9][a-z0-9.-]{1,61}[a-z0-9](/(?!\.\.?(/|$))[A-Za-z0-9._=+@-]+)*")
_DIRECTORY = re.compile(f"{_SEGMENTS}+")
_ENDPOINT = re.compile(r"https?://([A-Za-z0-9.-]+|\[[0-9A-Fa-f:.]+\])(:[0-9]{1,5})?")


class BackupEntry(TypedDict):
    """A backup in a repository. size: of the volume; request: of its claim; node: where it was read.

    source is `snapshot`, `paused` or `live`. The fields from claimUID to wholeNamespace are empty in backups of release 0.3.
    """

    id: str
    time: str
    namespace: str
    claim: str
    volumeMode: str
    accessModes: list[str]
    size: str
    request: str
    source: str
    schedule: str
    node: str
    dataBytes: int
    addedBytes: int
    claimUID: str
    storageClass: str
    encrypted: bool
    set: str
    setSize: int
    wholeNamespace: bool
    state: str


def waiting_claim(claim: Object) -> Object:
    """Return a copy of a claim that has no volume and waits for a restore."""
    annotations = {name: value for name, value in annotations_of(claim).items() if not name.startswith(BINDING_PREFIXES)}
    metadata = claim["metadata"] | {"annotations": annotations | {AWAITS_DATA: "true"}}
    spec = {
        field: value for field, value in claim["spec"].items() if field not in ("volumeName", "selector", "dataSource", "dataSourceRef")
    }
    return claim | {"metadata": metadata, "spec": spec, "status": {"phase": "Pending"}}


def paths_problem(spec: Object) -> str:
    """Return what is wrong with the paths of a VolumeRestore, or ""."""
    paths = spec.get("paths") or ()
    if paths and (spec.get("salvage") or spec.get("volumeMode") == "Block"):
        return "paths can't be selected from a block volume, or together with salvage"
    for path in paths:
        if "\0" in path or not {"", ".", ".."}.isdisjoint(path.split("/")):
            return f"{path[:200]!r} is not a path below the volume's root: expected one such as db/file, without `.` or `..`"
    return ""


def task_owner(obj: Object) -> Object | None:
    """Return the owner reference that names a task, if there is one."""
    return next(filter(is_task_reference, owner_references_of(obj)), None)


def is_finished(task: Object) -> bool:
    """Whether a task has completed or failed."""
    return status_of(task).get("phase") in (COMPLETED, FAILED)


def repository_key(obj: Object) -> Key:
    """Return the BackupRepository of a task or a schedule. A RepositoryRequest can't name one in another namespace."""
    namespace = obj["spec"].get("repositoryNamespace") if obj["kind"] != "RepositoryRequest" else None
    return Key(namespace or namespace_of(obj), obj["spec"]["repositoryName"])


def secret_names(repository: Object) -> list[str]:
    """Return the Secrets that a BackupRepository names in its namespace."""
    return [name for field in ("passwordSecretName", "credentialsSecretName") if (name := repository["spec"].get(field))]


def is_directory(url: str) -> bool:
    """Whether a repository's address is a directory of the nodes."""
    return url.startswith("/")


def is_relayed(repository: Object) -> bool:
    """Whether a BackupRepository is used with the servers' identity in the cloud."""
    return Key(namespace_of(repository), repository["spec"].get("credentialsSecretName", "")) == RELAY_SECRET


def schedule_problem(spec: Object) -> str:
    """Return what is wrong with the cron expression or time zone of a BackupSchedule, or ""."""
    return cron.problem(spec["schedule"], spec.get("timeZone") or "")


def address_problem(url: str, endpoint: str, *, has_relay: bool = False) -> str:
    """Return what is wrong with a repository's address, or "". None of restic's other backends passes, since some run programs."""
    as_in_s3 = re.sub("^gs:", "s3:", url) if has_relay else url
    if not (_DIRECTORY if is_directory(url) else _BUCKET).fullmatch(as_in_s3):
        return f"{url[:200]!r} is not a repository address: expected s3://BUCKET/PREFIX or an absolute directory, without `.` or `..`"
    if endpoint and is_directory(url):
        return "a directory has no endpoint"
    if endpoint and not _ENDPOINT.fullmatch(endpoint):
        return f"{endpoint[:200]!r} is not an endpoint: expected https://HOST or http://HOST:PORT, without a path"
    return ""
