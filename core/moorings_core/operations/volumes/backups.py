"""What the backup verbs of `moorings volume` do: each creates a task and follows it. The cluster goes on without the command."""

from __future__ import annotations

import asyncio
import shutil
import sys
import time
from contextlib import suppress
from fractions import Fraction
from typing import NamedTuple

from moorings_core.client import resources
from moorings_core.client.resources import BACKUP_SCHEDULES, BACKUP_TASKS, PERSISTENT_VOLUME_CLAIMS, VOLUME_BACKUPS, VOLUME_RESTORES
from moorings_core.component_helpers.volume_backups import COMPLETED, PERIODS, BackupEntry, is_finished, schedule_problem, task_owner
from moorings_core.component_helpers.volume_matching import size
from moorings_core.controllers.controller_ref import reference_to
from moorings_core.controllers.volumes.backups.schedules import backup_spec
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound, ServerTimeout, ServiceUnavailable
from moorings_core.ports.losses import Loss, LossKind, ObjectName
from moorings_core.ports.objects import Key, Object
from moorings_core.terminal import output
from moorings_core.terminal.plan_review import TEXT_PREVIEW, Preview
from moorings_core.terminal.plans import Method, PlanStep
from moorings_core.terminal.progress import CLEAR_LINE, say
from moorings_core.values.quantity import render

from .following import POLL_SECONDS, amount, bar
from .repositories import Address, BackupError, connect, discard_generated_password, disconnect_unopened, new_object, repositories_of

COLUMNS = ("id", "time", "claim", "size", "added", "source", "schedule", "repository")
ADVICE = {"WrongPassword": "; give the right one with --password-file"}
WRONG_SETTINGS = ("RepositoryUnreachable", "RepositoryNotFound", "AccessDenied", "WrongPassword", "SecretInvalid")
"""The reasons for which a new repository's address, keys or password may be to blame"""


class TaskFailed(BackupError):
    """A task has failed. reason: one word for the cause."""

    def __init__(self, reason: str, message: str) -> None:
        super().__init__(f"{reason}: {message}{ADVICE.get(reason, '')}")
        self.reason = reason


class Source(NamedTuple):
    """Where backups are looked for. Without an address: in all repositories of the namespace. node: the one that opens them."""

    namespace: str
    address: Address
    node: str = ""


class Listed(NamedTuple):
    """A backup and its BackupRepository."""

    entry: BackupEntry
    repository: Object


async def back_up(client: Client, claim: Key, address: Address, spec: Object, *, wait: bool) -> None:
    """Back a claim up and print the ID. With `schedule` in the spec, also create or change its schedule. Raises BackupError, ApiError."""
    try:
        await client.get(PERSISTENT_VOLUME_CLAIMS, claim.name, claim.namespace)
    except NotFound:
        raise BackupError(f"namespace {claim.namespace} has no claim {claim.name}: `kubectl get pvc -A` lists the claims") from None
    if "schedule" in spec and (problem := schedule_problem(spec)):
        raise BackupError(problem)
    start = time.time()
    repository = await connect(client, claim.namespace, address, may_create=True)
    spec = spec | {"claimName": claim.name, "repositoryName": repository["metadata"]["name"]}
    backup = new_object(VOLUME_BACKUPS, claim.namespace, f"{claim.name[:50].rstrip('.-')}-", spec=spec)
    if "schedule" in spec:
        schedule = await _apply_schedule(client, claim.namespace, spec)
        backup["spec"] = backup_spec(schedule)
        backup["metadata"]["ownerReferences"] = [reference_to(schedule)]
    backup = await client.create(VOLUME_BACKUPS, backup)
    if not wait:
        return say(f"VolumeBackup {backup['metadata']['name']} is created: `kubectl -n {claim.namespace} get volumebackups` shows it")
    try:
        (entry,) = (await follow(client, backup))["backups"]
    except TaskFailed as error:
        if error.reason == "WrongPassword":
            discard_generated_password(repository, start)
        if error.reason in WRONG_SETTINGS:
            raise BackupError(f"{error}{await _after_refusal(client, repository, address)}") from error
        raise
    say(f"{amount(entry['dataBytes'])} of data, {amount(entry['addedBytes'])} added to {repository['spec']['url']}")
    print(entry["id"][:8])


async def show(client: Client, source: Source, claim: str, form: str) -> None:
    """Print the backups in the repositories. Raises BackupError after those of the readable ones, ApiError."""
    listed, failures = await _list(client, source, "")
    listed = [each for each in listed if claim in ("", each.entry["claim"])]
    document = [{**each.entry, "repository": each.repository["spec"]["url"]} for each in listed]
    output.show(form, {"backups": document}, [_row(each) for each in listed], COLUMNS)
    if failures:
        raise BackupError("\n  ".join(failures))
    if not listed:
        say(f"no backups are known in namespace {source.namespace}: --from names a repository")


async def restore(client: Client, source: Source, prefix: str, namespace: str, spec: Object, *, wait: bool) -> None:
    """Restore a backup into a new claim. spec: the fields that differ from the backup's claim. Raises BackupError, ApiError."""
    entry, repository = await _find(client, source, prefix)
    modes = [mode for mode in entry["accessModes"] if mode != "ReadOnlyMany"] or ["ReadWriteOnce"]
    defaults: Object = {"claimName": entry["claim"], "accessModes": modes, "size": _size_for(entry), "originNode": entry["node"]}
    spec = defaults | spec
    spec |= {"backupID": entry["id"], "volumeMode": entry["volumeMode"], "repositoryName": repository["metadata"]["name"]}
    if source.namespace != namespace:
        spec["repositoryNamespace"] = source.namespace
    if entry["volumeMode"] == "Block" and size(spec["size"]) < entry["dataBytes"]:
        raise BackupError(f"the backup is of a block volume of {entry['dataBytes']} bytes, which is more than --size {spec['size']}")
    task = await _running_restore(client, Key(namespace, spec["claimName"]), entry["id"])
    name = f"{spec['claimName'][:50].rstrip('.-')}-"
    task = task or await client.create(VOLUME_RESTORES, new_object(VOLUME_RESTORES, namespace, name, spec=spec))
    if not wait:
        return say(f"VolumeRestore {task['metadata']['name']} is created: `kubectl -n {namespace} get volumerestores` shows it")
    await follow(client, task)


async def delete(client: Client, source: Source, prefix: str, *, dry_run: bool, preview: Preview = TEXT_PREVIEW) -> None:
    """Delete a backup from its repository. Raises BackupError, ApiError."""
    entry, repository = await _find(client, source, prefix)
    what = f"backup {entry['id'][:8]} of {entry['namespace']}/{entry['claim']} from {entry['time']}"
    if dry_run:
        loss = Loss(LossKind.DATA, "a backup of", [ObjectName("PersistentVolumeClaim", entry["namespace"], entry["claim"], entry["time"])])
        preview.show(PlanStep(f"backup {entry['id'][:8]}", "remove from its repository", Method.DELETE, losses=[loss]))
        return
    if await _request(client, repository, source.node, {"delete": [entry["id"]], "idPrefix": entry["id"]}):
        raise BackupError(f"{what} is still in the repository: the storage may refuse deletions")
    print(f"{what} is deleted")


async def follow(client: Client, task: Object) -> Object:
    """Show a task until it has completed, and return its status.mover. Raises BackupError, ApiError."""
    resource, metadata = BACKUP_TASKS[task["kind"]], task["metadata"]
    is_quiet = resource == resources.REPOSITORY_REQUESTS
    last_line = ""
    try:
        while not is_finished(task):
            await asyncio.sleep(POLL_SECONDS)
            with suppress(ServiceUnavailable, ServerTimeout):
                task = await client.get(resource, metadata["name"], metadata["namespace"])
            line = "" if is_quiet else _line(task)
            if line and line != last_line:
                say(f"{CLEAR_LINE if sys.stderr.isatty() else ''}{line}")
            last_line = line
            _show_progress(task)
    except NotFound:
        raise BackupError(f"{resource.kind} {metadata['name']} was deleted") from None
    except asyncio.CancelledError:
        if not is_quiet or task["spec"].get("delete"):
            removal = f"kubectl -n {metadata['namespace']} delete {resource.plural} {metadata['name']}"
            say(f"\nthe operation continues in the cluster: `{removal}` cancels it")
        raise
    status = task["status"]
    if status["phase"] != COMPLETED:
        raise TaskFailed(status.get("reason", ""), status["message"])
    return dict(status["mover"])


async def _after_refusal(client: Client, repository: Object, address: Address) -> str:
    """Disconnect a repository that could never be opened, so that a misspelt address doesn't linger. Return advice."""
    name, namespace = repository["metadata"]["name"], repository["metadata"]["namespace"]
    if (repository.get("status") or {}).get("id") or address.is_name:
        secret = repository["spec"].get("credentialsSecretName")
        return f"\n  its keys and certificate authority are those in Secret {namespace}/{secret}, not the environment's" if secret else ""
    schedules = (await client.list(BACKUP_SCHEDULES, namespace)).items
    if users := [each["metadata"]["name"] for each in schedules if each["spec"]["repositoryName"] == name]:
        removal = (
            f"`kubectl -n {namespace} delete backupschedule {' '.join(users)}` and `kubectl -n {namespace} delete backuprepository {name}`"
        )
        return f"\n  the schedule stays; if the address is wrong, run {removal}"
    await disconnect_unopened(client, repository)
    return ""


def _line(task: Object) -> str:
    status = task.get("status") or {}
    if not status or (is_finished(task) and status["phase"] != COMPLETED):
        return ""
    return ": ".join(filter(None, (f"{task['metadata']['namespace']}/{task['spec']['claimName']}", status["phase"], status.get("message"))))


def _show_progress(task: Object) -> None:
    report = (task.get("status") or {}).get("mover") or {}
    total, done = report.get("totalBytes", 0), report.get("doneBytes", 0)
    if total and sys.stderr.isatty() and not is_finished(task):
        sys.stderr.write(f"{CLEAR_LINE}{bar(Fraction(min(done, total), total))} of {amount(total)}"[: shutil.get_terminal_size().columns])
        sys.stderr.flush()


async def _apply_schedule(client: Client, namespace: str, spec: Object) -> Object:
    """A claim has one schedule for each repository. It is changed in place, because retention knows its backups by its UID."""
    same = ("claimName", "repositoryName")
    schedules = (await client.list(BACKUP_SCHEDULES, namespace)).items
    if old := next((each for each in schedules if all(each["spec"][field] == spec[field] for field in same)), None):
        kept = {field: value for field, value in old["spec"].items() if field in ("keep", "timeZone", "overdueSeconds")}
        schedule = await client.update(BACKUP_SCHEDULES, old | {"spec": kept | spec})
    else:
        name = f"{spec['claimName'][:200].rstrip('.-')}-{spec['repositoryName'][-8:].strip('.-')}"
        schedule = await client.create(BACKUP_SCHEDULES, new_object(BACKUP_SCHEDULES, namespace, name, spec=spec))
    keep = schedule["spec"].get("keep") or {}
    policy = ", ".join(f"{keep[period]} {period}" for period in PERIODS if period in keep) or "all backups"
    say(f"BackupSchedule {schedule['metadata']['name']} runs at {spec['schedule']!r} and keeps {policy}")
    return schedule


async def _running_restore(client: Client, claim: Key, backup: str) -> Object | None:
    """Return the restore that an interrupted command has left running. Raises BackupError if the claim exists otherwise."""
    try:
        existing = await client.get(PERSISTENT_VOLUME_CLAIMS, claim.name, claim.namespace)
    except NotFound:  # one that is queued has no claim yet
        tasks = [each for each in (await client.list(VOLUME_RESTORES, claim.namespace)).items if not is_finished(each)]
        return next((each for each in tasks if (each["spec"]["claimName"], each["spec"]["backupID"]) == (claim.name, backup)), None)
    owner = task_owner(existing)
    if owner is None or owner["kind"] != VOLUME_RESTORES.kind:
        raise BackupError(f"claim {'/'.join(claim)} exists, and is never overwritten: delete it, or choose another name with --as")
    task = await client.get(VOLUME_RESTORES, owner["name"], claim.namespace)
    if is_finished(task) or task["spec"]["backupID"] != backup:
        removal = f"stop the pods that name it, then `kubectl -n {claim.namespace} delete volumerestore {owner['name']}`"
        raise BackupError(f"claim {'/'.join(claim)} belongs to another restore, and its data is incomplete: {removal}")
    return task


async def _find(client: Client, source: Source, prefix: str) -> Listed:
    try:
        listed, failures = await _list(client, source, prefix)
    except asyncio.CancelledError:
        say(f"\ninterrupted while looking for backup {prefix}, so this command has started nothing: run the command again")
        raise
    matching = list({each.entry["id"]: each for each in listed}.values())
    if len(matching) > 1:
        raise BackupError(f"several backups have an ID that starts with {prefix}: give more of it")
    if not matching:
        missing = f"the repositories of namespace {source.namespace} have no backup {prefix}: --from names another repository"
        raise BackupError("\n  ".join(failures) or missing)
    return matching[0]


async def _list(client: Client, source: Source, prefix: str) -> tuple[list[Listed], list[str]]:
    """Return the backups, oldest first, and why repositories could not be read."""
    known = await repositories_of(client, source.namespace)
    chosen = [await connect(client, source.namespace, source.address, may_create=False)] if source.address.location else known
    listed: list[Listed] = []
    failures: list[str] = []

    async def read(repository: Object) -> None:
        try:
            entries = await _request(client, repository, source.node, {"idPrefix": prefix} if prefix else {})
            listed.extend(Listed(entry, repository) for entry in entries)
        except BackupError as error:
            failures.append(str(error))
            if all(repository["metadata"]["name"] != each["metadata"]["name"] for each in known):
                await disconnect_unopened(client, repository)

    await asyncio.gather(*map(read, chosen))
    return sorted(listed, key=lambda each: each.entry["time"]), failures


async def _request(client: Client, repository: Object, node: str, spec: Object) -> list[BackupEntry]:
    resource, namespace = resources.REPOSITORY_REQUESTS, repository["metadata"]["namespace"]
    spec = spec | {"repositoryName": repository["metadata"]["name"]} | ({"nodeName": node} if node else {})
    request = await client.create(resource, new_object(resource, namespace, "request-", spec=spec))
    report = await follow(client, request)
    with suppress(NotFound):
        await client.delete(resource, request["metadata"]["name"], namespace)
    if report.get("unlisted"):
        say(f"{repository['spec']['url']} has {report['unlisted']} older backups, which are not listed")
    return list(report.get("backups") or ())


def _size_for(entry: BackupEntry) -> str:
    """Return what the claim asked for, so that its manifest applies again, unless its volume was larger and the data needs that."""
    request, capacity = (int(text) if text.isdigit() else 0 for text in (entry["request"], entry["size"]))
    if entry["volumeMode"] == "Block":
        return render(Fraction(max(request, entry["dataBytes"], 1)), binary=True)
    return render(Fraction(max(request, capacity if entry["dataBytes"] > 0.8 * request else 0, 1)), binary=True)


def _row(listed: Listed) -> output.Row:
    entry = listed.entry
    return {
        "name": entry["id"][:8],
        "id": entry["id"][:8],
        "time": entry["time"],
        "claim": f"{entry['namespace']}/{entry['claim']}",
        "size": amount(entry["dataBytes"]),
        "added": amount(entry["addedBytes"]),
        "source": entry["source"],
        "schedule": entry["schedule"] or "-",
        "repository": listed.repository["spec"]["url"],
    }
