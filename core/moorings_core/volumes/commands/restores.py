"""`moorings volume restore`: one VolumeRestore for each claim. A repeated command follows those that exist."""

from collections.abc import Sequence
from contextlib import suppress
from fractions import Fraction

from moorings_core.base.component_helpers.volume_marks import awaits_data
from moorings_core.base.component_helpers.volume_matching import size
from moorings_core.base.polling import Attempts
from moorings_core.base.terminal.progress import say
from moorings_core.base.values.quantity import render
from moorings_core.client.resources import BACKUP_TASKS, PERSISTENT_VOLUME_CLAIMS, VOLUME_RESTORES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Key, Object, is_deleting, key_of, name_of, namespace_of, uid_of
from moorings_core.volumes.volume_backups import COMPLETED, OK, BackupEntry, is_finished, paths_problem, task_owner

from . import latest_backups
from .backup_listing import Listed, Source, find, search
from .backup_tasks import create, follow, follow_all, repository_fields
from .following import POLL_SECONDS, amount
from .repositories import BackupError, new_object

OF_ONE_CLAIM = {"claimName": "--as", "size": "--size", "paths": "--path"}
REMOVAL_SECONDS = 30.0


async def restore_entry(client: Client, repository: Object, entry: BackupEntry, namespace: str, spec: Object | None = None) -> None:
    """Restore a backup into a new or waiting claim, unless that is done, and wait. Raises BackupError, ApiError."""
    wanted = _new_restore(Listed(entry, repository), namespace, spec or {})
    await follow(client, await _earlier_restore(client, wanted) or await create(client, wanted))


async def restore(
    client: Client, source: Source, prefix: str, namespace: str, spec: Object, *, wait: bool, claims: Sequence[str] = ()
) -> None:
    """Restore a backup, a set, or without a prefix the latest ones. spec: what differs from the original. Raises BackupError, ApiError."""
    chosen = await find(client, source, prefix) if prefix else await _latest(client, source, namespace, claims)
    chosen = _narrowed(chosen, claims)
    if len(chosen) > 1 and (flags := [flag for field, flag in OF_ONE_CLAIM.items() if field in spec]):
        raise BackupError(f"{flags[0]} applies to one claim, and these are {len(chosen)}: choose one with --claim")
    wanted = [_new_restore(each, namespace, spec) for each in chosen]
    earlier = [await _earlier_restore(client, each) for each in wanted]
    if done := [task for task in earlier if task and is_finished(task)]:
        await _require_interruption(client, done, wanted)
    for entry, _ in chosen:
        say(f"{entry['claim']}: backup {entry['id'][:8]} from {entry['time']} ({entry['source']}), {amount(entry['dataBytes'])}")
    tasks = [task or await create(client, new) for task, new in zip(earlier, wanted, strict=True)]
    if not wait:
        for task in tasks:
            say(f"VolumeRestore {name_of(task)} is created: `kubectl -n {namespace} get volumerestores` shows it")
    elif losses := [report["warning"] for report in await follow_all(client, tasks) if report.get("lost")]:
        raise BackupError(f"what is readable was restored, but {losses[0]}")


def size_for(entry: BackupEntry) -> str:
    """Return what the claim asked for, so that its manifest applies again, unless its volume was larger and the data needs that."""
    request, capacity = (int(text) if text.isdigit() else 0 for text in (entry["request"], entry["size"]))
    if entry["volumeMode"] == "Block":
        return render(Fraction(max(request, entry["dataBytes"], 1)), binary=True)
    return render(Fraction(max(request, capacity if entry["dataBytes"] > 0.8 * request else 0, 1)), binary=True)


async def _latest(client: Client, source: Source, namespace: str, claims: Sequence[str]) -> list[Listed]:
    listed, failures = await search(client, source, {})
    if failures:  # the unreadable repository may have the latest
        raise BackupError("\n  ".join(failures))
    waiting = [name_of(claim) for claim in (await client.list(PERSISTENT_VOLUME_CLAIMS, namespace)).items if awaits_data(claim)]
    chosen = latest_backups.latest(listed, (namespace, source.namespace), claims or waiting)
    for entry, _ in chosen:
        for text in latest_backups.warnings(entry, listed):
            say(f"warning: claim {entry['claim']}: {text}")
    return chosen


def _narrowed(listed: Sequence[Listed], claims: Sequence[str]) -> list[Listed]:
    """An incomplete set may have several rounds of one claim, of which the last one counts."""
    by_claim = {each.entry["claim"]: each for each in listed}
    if missing := set(claims) - by_claim.keys():
        raise BackupError(f"the backup has no claim {min(missing)}, only {', '.join(sorted(by_claim))}")
    return [each for name, each in sorted(by_claim.items()) if not claims or name in claims]


def _new_restore(listed: Listed, namespace: str, given: Object) -> Object:
    entry = listed.entry
    if entry["state"] != OK and not (given.get("salvage") or given.get("paths")):
        raise BackupError(f"backup {entry['id'][:8]} of {entry['claim']} is {entry['state']}: --salvage restores what is readable")
    modes = [mode for mode in entry["accessModes"] if mode != "ReadOnlyMany"] or ["ReadWriteOnce"]
    spec: Object = {"claimName": entry["claim"], "accessModes": modes, "size": size_for(entry), "originNode": entry["node"]}
    spec |= {"originClass": entry["storageClass"]} | ({"encrypted": True} if entry["encrypted"] else {})
    spec |= given | {"backupID": entry["id"], "volumeMode": entry["volumeMode"]} | repository_fields(listed.repository, namespace)
    if entry["volumeMode"] == "Block" and size(spec["size"]) < entry["dataBytes"]:
        raise BackupError(f"the backup is of a block volume of {entry['dataBytes']} bytes, which is more than --size {spec['size']}")
    if problem := paths_problem(spec):
        raise BackupError(problem)
    return new_object(VOLUME_RESTORES, namespace, f"{spec['claimName'][:50].rstrip('.-')}-", spec=spec)


async def _earlier_restore(client: Client, wanted: Object) -> Object | None:
    """Return the same restore, if it is running or has filled the claim. Raises BackupError if the claim has other data."""
    key = Key(namespace_of(wanted), wanted["spec"]["claimName"])
    claim = await _settled_claim(client, key)
    same = [task for task in (await client.list(VOLUME_RESTORES, key.namespace)).items if _is_same(task, wanted)]
    running = next((task for task in same if not is_finished(task)), None)
    if running or claim is None:
        return running
    if same:  # one of them may have ended since the claim was read
        claim = await _settled_claim(client, key)
    if claim is None or awaits_data(claim):
        return None
    for task in same:
        if task["status"]["phase"] == COMPLETED and task["status"].get("claimUID") == uid_of(claim):
            return task
    owner = task_owner(claim)
    if owner is None or owner["kind"] != VOLUME_RESTORES.kind:
        raise _exists(key)
    removal = f"stop the pods that name it, then `kubectl -n {key.namespace} delete volumerestore {owner['name']}`"
    raise BackupError(f"claim {'/'.join(key)} belongs to another restore, and its data is incomplete: {removal}")


async def _settled_claim(client: Client, key: Key) -> Object | None:
    """Return a claim, after waiting for the controller to remove that of a failed restore."""
    claim = None
    async for _ in Attempts(REMOVAL_SECONDS, POLL_SECONDS):
        try:
            claim = await client.get(PERSISTENT_VOLUME_CLAIMS, key.name, key.namespace)
        except NotFound:
            return None
        if (owner := task_owner(claim)) is None:
            break
        with suppress(NotFound):
            if not is_finished(await client.get(BACKUP_TASKS[owner["kind"]], owner["name"], key.namespace)):
                break
    return claim


async def _require_interruption(client: Client, done: Sequence[Object], wanted: Sequence[Object]) -> None:
    """Accept claims that are restored already only while others never were. Afterwards their pods have run, and changed them."""
    namespace = key_of(done[0]).namespace
    completed = [task for task in (await client.list(VOLUME_RESTORES, namespace)).items if task.get("status", {}).get("phase") == COMPLETED]
    counts = {sum(_is_same(task, each) for task in completed) for each in wanted}
    if len(counts) == 1 or len(done) == len(wanted):
        raise _exists(Key(namespace, done[0]["spec"]["claimName"]))


def _is_same(task: Object, wanted: Object) -> bool:
    return not is_deleting(task) and all(
        task["spec"].get(field) == wanted["spec"].get(field) for field in ("claimName", "backupID", "paths")
    )


def _exists(claim: Key) -> BackupError:
    advice = "choose other claims with --claim, choose another name with --as, or delete it"
    return BackupError(f"claim {'/'.join(claim)} exists, and is never overwritten: {advice}")
