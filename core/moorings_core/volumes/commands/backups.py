"""`moorings volume backup`: backs up a claim or a set now, and creates or changes its schedule."""

import hashlib
import time
from collections.abc import Sequence

from moorings_core.base.terminal.progress import say
from moorings_core.client.resources import BACKUP_SCHEDULES, VOLUME_BACKUPS
from moorings_core.kubernetes.controllers.controller_ref import reference_to
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, name_of, namespace_of, status_of
from moorings_core.volumes import backup_sets
from moorings_core.volumes.controllers.backups.schedules import backup_spec
from moorings_core.volumes.volume_backups import PERIODS, schedule_problem

from .backup_sets import create_set, selected_claims, warn_of_other_claims
from .backup_tasks import TaskFailed, create, follow_all
from .following import amount
from .repositories import Address, BackupError, connect, discard_generated_password, disconnect_unopened, new_object

WRONG_SETTINGS = ("RepositoryUnreachable", "RepositoryNotFound", "AccessDenied", "WrongPassword", "SecretInvalid")
"""The reasons for which a new repository's address, keys or password may be to blame"""


async def back_up(client: Client, namespace: str, address: Address, spec: Object, *, wait: bool) -> None:
    """Back up what a spec selects, and print the ID. With `schedule`, also create or change that. Raises BackupError, ApiError."""
    claims = await selected_claims(client, namespace, spec)
    if "schedule" in spec and (problem := schedule_problem(spec)):
        raise BackupError(problem)
    await warn_of_other_claims(client, namespace, claims)
    start = time.time()
    repository = await connect(client, namespace, address, may_create=True)
    tasks = await _create_backups(client, namespace, claims, spec | {"repositoryName": name_of(repository)})
    if not wait:
        for task in tasks:
            say(f"VolumeBackup {name_of(task)} is created: `kubectl -n {namespace} get volumebackups` shows it")
        return
    try:
        reports = await follow_all(client, tasks)
    except TaskFailed as error:
        if error.reason == "WrongPassword":
            discard_generated_password(repository, start)
        if error.reason in WRONG_SETTINGS:
            raise BackupError(f"{error}{await _after_refusal(client, repository, address)}") from error
        raise
    entries = [report["backups"][0] for report in reports]
    data, added = (amount(sum(entry[field] for entry in entries)) for field in ("dataBytes", "addedBytes"))
    say(f"{data} of data, {added} added to {repository['spec']['url']}")
    if damaged := reports[0].get("damaged"):
        say(f"warning: the repository has lost data of {damaged} older backups: `moorings volume backups -n {namespace}` shows them")
    print((entries[0].get("set") or entries[0]["id"])[:8])


async def _create_backups(client: Client, namespace: str, claims: Sequence[str], spec: Object) -> list[Object]:
    metadata: Object = {"namespace": namespace}
    shared = {field: value for field, value in spec.items() if field not in backup_sets.SELECTORS}
    if "schedule" in spec:
        schedule = await _apply_schedule(client, namespace, spec)
        shared = backup_spec(schedule)
        metadata["ownerReferences"] = [reference_to(schedule)]
    if "claimName" not in spec:
        return await create_set(client, claims, metadata, shared, is_whole=bool(spec.get("allClaims")))
    backup = new_object(VOLUME_BACKUPS, namespace, f"{claims[0][:50].rstrip('.-')}-", spec=shared | {"claimName": claims[0]})
    backup["metadata"] |= metadata
    return [await create(client, backup)]


async def _after_refusal(client: Client, repository: Object, address: Address) -> str:
    """Disconnect a repository that could never be opened, so that a misspelt address doesn't linger. Return advice."""
    name, namespace = name_of(repository), namespace_of(repository)
    if status_of(repository).get("id") or address.is_name:
        secret = repository["spec"].get("credentialsSecretName")
        return f"\n  its keys and certificate authority are those in Secret {namespace}/{secret}, not the environment's" if secret else ""
    schedules = (await client.list(BACKUP_SCHEDULES, namespace)).items
    if users := [name_of(each) for each in schedules if each["spec"]["repositoryName"] == name]:
        removal = (
            f"`kubectl -n {namespace} delete backupschedule {' '.join(users)}` and `kubectl -n {namespace} delete backuprepository {name}`"
        )
        return f"\n  the schedule stays; if the address is wrong, run {removal}"
    await disconnect_unopened(client, repository)
    return ""


async def _apply_schedule(client: Client, namespace: str, spec: Object) -> Object:
    """A claim or set has one schedule for each repository. It is changed in place, because retention knows its backups by its UID."""
    same = (*backup_sets.SELECTORS, "repositoryName", "repositoryNamespace")
    schedules = (await client.list(BACKUP_SCHEDULES, namespace)).items
    if old := next((each for each in schedules if all(each["spec"].get(field) == spec.get(field) for field in same)), None):
        kept = {
            field: value
            for field, value in old["spec"].items()
            if field in ("keep", "timeZone", "overdueSeconds", "samplePercent", "maxPauseSeconds")
        }
        schedule = await client.update(BACKUP_SCHEDULES, old | {"spec": kept | spec})
    else:
        name = f"{_schedule_stem(spec)}-{spec['repositoryName'][-8:].strip('.-')}"
        schedule = await client.create(BACKUP_SCHEDULES, new_object(BACKUP_SCHEDULES, namespace, name, spec=spec))
    keep = schedule["spec"].get("keep") or {}
    policy = ", ".join(f"{keep[period]} {period}" for period in PERIODS if period in keep) or "all backups"
    say(f"BackupSchedule {name_of(schedule)} runs at {spec['schedule']!r} and keeps {policy}")
    return schedule


def _schedule_stem(spec: Object) -> str:
    if "claimName" in spec:
        return str(spec["claimName"][:200].rstrip(".-"))
    label = spec.get("podName") or ("all" if spec.get("allClaims") else "set")
    digest = hashlib.sha256(backup_sets.subject_of(spec).encode()).hexdigest()
    return f"{label[:200].rstrip('.-')}-{digest[:6]}"
