"""Lists, finds, verifies and deletes the backups in repositories, with RepositoryRequests."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from typing import NamedTuple

from moorings_core.base.terminal import output
from moorings_core.base.terminal.plan_review import TEXT_PREVIEW, Preview
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.base.terminal.progress import say
from moorings_core.client import resources
from moorings_core.ports.client import Client
from moorings_core.ports.errors import NotFound
from moorings_core.ports.losses import Loss, LossKind, ObjectName
from moorings_core.ports.objects import Object, name_of, namespace_of, status_of
from moorings_core.volumes.volume_backups import DAMAGED, OK, BackupEntry

from .backup_tasks import create, follow
from .following import amount
from .repositories import Address, BackupError, connect, disconnect_unopened, new_object, repositories_of

COLUMNS = ("id", "time", "claim", "size", "added", "source", "schedule", "repository", "set", "state")
AFTER_DAMAGE = (
    "back up again, which stores lost data that the volumes still have and can heal older backups. "
    "`moorings volume restore ID --salvage` restores what is readable, and `moorings volume delete-backup ID` removes a backup"
)


class Source(NamedTuple):
    """Where backups are looked for. Without an address: in all repositories of the namespace. node: the one that opens them."""

    namespace: str
    address: Address
    node: str = ""


class Listed(NamedTuple):
    """A backup and its BackupRepository."""

    entry: BackupEntry
    repository: Object


async def list_entries(client: Client, repository: Object, prefix: str = "") -> list[BackupEntry]:
    """Return the restorable backups whose ID or set has a prefix, oldest first. Raises BackupError, ApiError."""
    entries = await _request(client, repository, "", {"idPrefix": prefix} if prefix else {})
    return [entry for entry in entries if entry["state"] == OK]


async def show(client: Client, source: Source, claim: str, form: str) -> None:
    """Print the backups in the repositories. Raises BackupError after those of the readable ones, ApiError."""
    listed, failures = await search(client, source, {})
    listed = [each for each in listed if claim in ("", each.entry["claim"])]
    _print(listed, form)
    if failures:
        raise BackupError("\n  ".join(failures))
    if not listed:
        say(f"no backups are known in namespace {source.namespace}: --from names a repository")


async def verify(client: Client, source: Source, prefix: str, percent: int, form: str) -> None:
    """Check repositories or some backups, and print the backups. Raises BackupError if any is damaged, ApiError."""
    listed, failures = await search(client, source, {"verifyPercent": percent} | ({"idPrefix": prefix} if prefix else {}))
    _print(listed, form)
    if failures or not listed:
        raise BackupError("\n  ".join(failures) or f"namespace {source.namespace} has no such backups: --from names a repository")
    if prefix:
        count = sum(each.entry["state"] != OK for each in listed)
    else:  # a repository also counts what is not listed, such as the backups of a cluster's objects
        names = {name_of(each.repository) for each in listed}
        checked = [each for each in await repositories_of(client, source.namespace) if name_of(each) in names]
        count = sum(status_of(each).get("damaged", 0) for each in checked)
        count = max(count, sum(each.entry["state"] == DAMAGED for each in listed))
    if count:
        raise BackupError(f"{count} backups can't be restored completely: {AFTER_DAMAGE}")
    say(f"no damage was found; {percent} % of the data was read")


async def delete(client: Client, source: Source, prefix: str, *, dry_run: bool, preview: Preview = TEXT_PREVIEW) -> None:
    """Delete a backup or a set from its repository. Raises BackupError, ApiError."""
    found = await find(client, source, prefix)
    entries = [each.entry for each in found]
    first = entries[0]
    if first["state"] == OK and len(entries) < first["setSize"]:
        raise BackupError(f"backup {prefix} belongs to set {first['set'][:8]}, which needs it: give the ID of the set to delete all of it")
    is_set = first["set"].startswith(prefix)
    subject = f"set {first['set'][:8]}" if is_set else f"backup {first['id'][:8]}"
    if dry_run:
        claims = [ObjectName("PersistentVolumeClaim", entry["namespace"], entry["claim"], entry["time"]) for entry in entries]
        preview.show(PlanStep(subject, "remove from its repository", Method.DELETE, losses=[Loss(LossKind.DATA, "a backup of", claims)]))
        return
    what = f"{subject} of {first['namespace']}/{', '.join(entry['claim'] for entry in entries)} from {first['time']}"
    request = {"delete": [entry["id"] for entry in entries], "idPrefix": first["set"] if is_set else first["id"]}
    if await _request(client, found[0].repository, source.node, request):
        raise BackupError(f"{what} is still in the repository: the storage may refuse deletions")
    print(f"{what} is deleted")


async def find(client: Client, source: Source, prefix: str) -> list[Listed]:
    """Return the backup whose ID has a prefix, or all of the set whose ID has. Raises BackupError, ApiError."""
    try:
        listed, failures = await search(client, source, {"idPrefix": prefix})
    except asyncio.CancelledError:
        say(f"\ninterrupted while looking for backup {prefix}, so this command has started nothing: run the command again")
        raise
    matching = list({each.entry["id"]: each for each in listed}.values())
    if len({each.entry["set"] if each.entry["set"].startswith(prefix) else each.entry["id"] for each in matching}) > 1:
        raise BackupError(f"several backups have an ID that starts with {prefix}: give more of it")
    if not matching:
        missing = f"the repositories of namespace {source.namespace} have no backup {prefix}: --from names another repository"
        raise BackupError("\n  ".join(failures) or missing)
    return matching


async def search(client: Client, source: Source, request: Object) -> tuple[list[Listed], list[str]]:
    """Send a request to each repository. Return the backups, oldest first, and why repositories could not be read."""
    known = await repositories_of(client, source.namespace)
    chosen = [await connect(client, source.namespace, source.address, may_create=False)] if source.address.location else known
    listed: list[Listed] = []
    failures: list[str] = []

    async def read(repository: Object) -> None:
        try:
            entries = await _request(client, repository, source.node, request)
            listed.extend(Listed(entry, repository) for entry in entries)
        except BackupError as error:
            failures.append(str(error))
            if all(name_of(repository) != name_of(each) for each in known):
                await disconnect_unopened(client, repository)

    await asyncio.gather(*map(read, chosen))
    return sorted(listed, key=lambda each: each.entry["time"]), failures


async def _request(client: Client, repository: Object, node: str, spec: Object) -> list[BackupEntry]:
    resource, namespace = resources.REPOSITORY_REQUESTS, namespace_of(repository)
    spec = spec | {"repositoryName": name_of(repository)} | ({"nodeName": node} if node else {})
    request = await create(client, new_object(resource, namespace, "request-", spec=spec))
    report = await follow(client, request)
    with suppress(NotFound):
        await client.delete(resource, name_of(request), namespace)
    if report.get("unlisted"):
        say(f"{repository['spec']['url']} has {report['unlisted']} older backups, which are not listed")
    return list(report.get("backups") or ())


def _print(listed: Sequence[Listed], form: str) -> None:
    """Scripts get only restorable backups under `backups` and from -o name."""
    items = [{**each.entry, "repository": each.repository["spec"]["url"]} for each in listed]
    document: Object = {
        "backups": [item for item in items if item["state"] == OK],
        "unusable": [item for item in items if item["state"] != OK],
    }
    output.show(form, document, [_row(each) for each in listed if form != "name" or each.entry["state"] == OK], COLUMNS)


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
        "set": entry["set"][:8] or "-",
        "state": entry["state"],
    }
