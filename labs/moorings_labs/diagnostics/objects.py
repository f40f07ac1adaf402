"""All objects of a lab without the values of Secrets: from the API, or from the server's disk if that does not answer."""

from __future__ import annotations

import asyncio
import shutil
import sqlite3
import tempfile
from collections import defaultdict
from contextlib import closing, suppress
from pathlib import Path

import orjson

from moorings_core.client.http import HttpClient
from moorings_core.client.paging import pages_of
from moorings_core.client.resources import BACKEND_SWAPS, SECRETS
from moorings_core.config import passwords
from moorings_core.kubernetes.store import active_store, encryption, sqlite
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object, Resource
from moorings_labs.lab import Lab, LabError
from moorings_labs.node import etcd_member
from moorings_labs.picture.scene import collection_name

API_SECONDS = 10.0
REDACTED = "(redacted)"
SKIPPED_GROUPS = ("events.k8s.io", "metrics.k8s.io")
"""A second view of the Events, and figures that have to be fetched from every node"""
Collections = dict[str, list[Object]]


async def read(lab: Lab, problems: list[str]) -> Collections:
    """Return the objects by `collection_name`, and add what is missing to problems."""
    try:
        collections = await _from_api(lab, problems)
    except (MooringsError, OSError) as error:
        problems.append(f"live objects: the API server does not answer ({str(error) or 'timeout'}), so its store is read from disk")
        try:
            collections = await asyncio.to_thread(_from_disk, lab)
        except (MooringsError, OSError, ValueError, sqlite3.Error) as disk_error:
            problems.append(f"objects: {disk_error}")
            return {}
    for name, objects in collections.items():
        for obj in objects:
            _redact(name, obj)
    return collections


def _redact(collection: str, obj: Object) -> None:
    """Annotations go, too: kubectl and other tools keep a copy of the whole object there."""
    metadata = obj["metadata"]
    metadata.pop("managedFields", None)
    if collection == collection_name(SECRETS):
        obj["data"] = dict.fromkeys(obj.get("data") or (), REDACTED)
        metadata.pop("annotations", None)
    elif collection == collection_name(BACKEND_SWAPS):
        passwords.take_passwords(obj)
        metadata.pop("annotations", None)


async def _from_api(lab: Lab, problems: list[str]) -> Collections:
    client = HttpClient.from_kubeconfig(lab.layout.kubeconfig, timeout=API_SECONDS)
    collections: Collections = {}

    async def discover(path: str) -> Object:
        async with asyncio.timeout(API_SECONDS):
            return await client.document(path, {})

    async def report(what: str, error: Exception) -> None:
        await discover("/api")  # raises if the whole server has gone, and not just an aggregated API or a webhook
        problems.append(f"{what}: {str(error) or 'timeout'}")

    async with client:
        groups = [group for group in (await discover("/apis"))["groups"] if group["name"] not in SKIPPED_GROUPS]
        resources: dict[str, Resource] = {}
        versions = [(group["name"], entry["version"]) for group in groups for entry in group["versions"]]
        for group, version in [("", "v1"), *versions]:
            try:
                for entry in (await discover(f"/apis/{group}/{version}" if group else "/api/v1"))["resources"]:
                    if "list" in entry["verbs"] and "/" not in entry["name"]:
                        resource = Resource(group, version, entry["name"], entry["kind"], entry["namespaced"])
                        resources.setdefault(collection_name(resource), resource)
            except (MooringsError, OSError) as error:
                await report(f"{group}/{version}", error)
        for name, resource in resources.items():
            try:
                kind = {"apiVersion": resource.api_version, "kind": resource.kind}
                collections[name] = [kind | obj async for obj in pages_of(client, resource)]
            except (MooringsError, OSError) as error:
                await report(name, error)
    return collections


def _from_disk(lab: Lab) -> Collections:
    """Read a copy: opening the store itself would replay its log, or wait for the locks of a frozen server."""
    if etcd_member.is_wanted(lab.config):
        raise LabError("the store etcd can't be read without a server")
    data = lab.layout.node_root(lab.server) / "server"
    store = active_store.load(data, lab.config.server.store)
    if store.backend != "sqlite":
        raise LabError(f"the store {store.backend} can't be read without a server")
    collections = defaultdict(list)
    with tempfile.TemporaryDirectory(prefix="moorings-store-") as directory:
        copy = shutil.copy(data / store.directory / "moorings.db", Path(directory))
        with suppress(FileNotFoundError):
            shutil.copy(data / store.directory / "moorings.db-wal", directory)
        with closing(sqlite3.connect(copy)) as connection:
            for key, value in connection.execute(sqlite.LIST_NEWEST.format("c.key, l.value"), {"first": "0", "end": "~", "after": ""}):
                if key.count("/") >= 3 and not value.startswith(encryption.MARK):
                    group, plural, _ = key.split("/", 2)
                    collections[plural if group == "core" else f"{plural}.{group}"].append(orjson.loads(value))
    return collections
