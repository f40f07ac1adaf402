"""Makes the API follow an outcome. `plan` compares with the informers' caches and is pure; `apply` does one write."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

import orjson

from moorings_core.client.informer import Informer
from moorings_core.client.resources import SECRETS
from moorings_core.ports.client import Client, Create, Delete, Patch, Update, Write
from moorings_core.ports.errors import AlreadyExists, ApiError, Conflict, NotFound
from moorings_core.ports.gateway import NAMESPACE
from moorings_core.ports.objects import Object, Resource, annotations_of, key_of, resource_version_of, status_of, uid_of
from moorings_gateway import model
from moorings_gateway.resources import FRAGMENT

from .conditions import Problem
from .informers import OWNED
from .ownership import DIGEST, HOST_AGES, NODE_PORTS, OWNER, STANDBY_PORTS, digest_of, fragment_name
from .view import Outcome, Work


def plan(work: Work, outcome: Outcome, informers: Mapping[Resource, Informer]) -> list[Write]:
    """Return the writes that are due, the fragment's first. Raises Problem."""
    wanted = {(resource, key_of(obj)): _marked(work, resource, obj) for resource, obj in (*_fragment(work, outcome), *outcome.objects)}
    writes = [write for (resource, key), obj in wanted.items() for write in _object(resource, obj, informers[resource].items.get(key))]
    for resource in OWNED:
        stale = (obj for obj in informers[resource].by_index("owner", str(work)) if (resource, key_of(obj)) not in wanted)
        writes += [Delete(resource, *key_of(obj), uid=uid_of(obj), version=resource_version_of(obj)) for obj in stale]
    return writes + [write for each in outcome.statuses for write in _status(*each)]


async def apply(client: Client, write: Write) -> None:
    """Do a write. One that was planned on an outdated cache is dropped: the change that is on its way queues the work again."""
    (result,) = await client.commit([write])
    creates = isinstance(write, Create) or (isinstance(write, Patch) and write.type == "apply")
    is_outdated = isinstance(result, (Conflict, AlreadyExists)) or (isinstance(result, NotFound) and not creates)
    if isinstance(result, ApiError) and not is_outdated:
        raise result


def _fragment(work: Work, outcome: Outcome) -> Iterator[tuple[Resource, Object]]:
    fragment = outcome.fragment
    if not (any(fragment.values()) or outcome.host_ages):
        return
    data = model.encode(fragment)
    name = fragment_name(work)
    ports = {each["name"]: each["nodePort"] for each in fragment.get("frontends", ())}
    annotations = {NODE_PORTS: orjson.dumps(ports).decode()} if ports else {}
    if standby := {frontend["name"]: frontend["standbyPort"] for frontend in fragment.get("frontends", ()) if "standbyPort" in frontend}:
        annotations[STANDBY_PORTS] = orjson.dumps(standby).decode()
    if outcome.host_ages:
        annotations[HOST_AGES] = outcome.host_ages
    yield SECRETS, {"metadata": {"namespace": NAMESPACE, "name": name, "annotations": annotations}, "type": FRAGMENT, "data": data}


def _marked(work: Work, resource: Resource, obj: Object) -> Object:
    annotations = {**annotations_of(obj), OWNER: str(work), DIGEST: digest_of(obj)}
    return {"apiVersion": resource.api_version, "kind": resource.kind, **obj, "metadata": {**obj["metadata"], "annotations": annotations}}


def _object(resource: Resource, obj: Object, present: Object | None) -> Iterator[Write]:
    """Secrets are created, or replace the version that was read: an apply could overwrite a key that the cache has yet to see."""
    key, ours = key_of(obj), obj["metadata"]["annotations"]
    theirs = present["metadata"]["annotations"] if present else {}
    if present and theirs.get(OWNER) != ours[OWNER]:
        raise Problem("NameTaken", f"{resource.kind} {key} exists and is not the gateway's: delete or rename it")
    if theirs.get(DIGEST) == ours[DIGEST]:
        return
    if resource != SECRETS:
        yield Patch(resource, *key, obj, "apply")
    elif present is None:
        yield Create(resource, obj)
    else:
        yield Update(resource, {**obj, "metadata": {**obj["metadata"], "resourceVersion": resource_version_of(present)}})


def _status(resource: Resource, obj: Object, status: Object) -> Iterator[Write]:
    if any(_essential(status_of(obj).get(name)) != _essential(value) for name, value in status.items()):
        patch = {"metadata": {"resourceVersion": resource_version_of(obj)}, "status": status}
        yield Patch(resource, *key_of(obj), patch, "merge", "status")


def _essential(value: object) -> object:
    """What is empty is as good as absent."""
    if isinstance(value, dict):
        value = {name: found for name, each in value.items() if (found := _essential(each)) is not None}
    return None if value in ({}, []) else value
