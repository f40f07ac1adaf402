"""Field manager: records in managedFields which fields an ordinary write sets, before admission and strategies change the object.

Source: apiserver's create, update and patch handlers, which call the field manager at the same moment; the strategies' GetResetFields.
"""

from __future__ import annotations

import functools

import orjson

from moorings_core.base.limits import LARGE_BYTES
from moorings_core.base.scheme.kinds import Kind
from moorings_core.base.scheme.omitempty import with_empty_fields
from moorings_core.base.scheme.schema import Schema, named
from moorings_core.kubernetes.api.formats.json_encoding import dumps
from moorings_core.kubernetes.api.requests.context import SYSTEM, Context
from moorings_core.kubernetes.apis.registry import strategy_of
from moorings_core.ports.objects import Object
from moorings_core.ports.timestamps import now

from .fields_v1 import NONE, Tree, changes, content
from .managed_fields import UPDATE, Manager, managed_fields, track_create, track_update

SERVER = "kube-apiserver"
POD = "io.k8s.api.core.v1.Pod"
EMPTY: Object = {"metadata": {}}


def record_create(kind: Kind, obj: Object, context: Context) -> None:
    """Set the managedFields of a new object."""
    metadata, writer = obj.setdefault("metadata", {}), manager(kind, context)
    noted = _noted(kind, _counted(kind, obj))
    if kind.schema is not None and kind.schema.name == POD and not metadata.get("managedFields"):
        given = content(noted)
        text = dumps(given)
        said = _of_template(text) if len(text) <= LARGE_BYTES else _of_pod(given)  # a large one is no template's
        _put(obj, managed_fields({writer: (said, now())}))
        return
    empty = EMPTY if kind.custom is not None or kind.schema is None else _empty(kind.schema.name)
    _put(obj, track_create(noted, empty, kind.schema, writer, now()))


def record_update(kind: Kind, new: Object, old: Object, context: Context, subresource: str) -> None:
    """Set the managedFields of an updated object, if the old one has any."""
    if "managedFields" not in old["metadata"]:
        return
    before, after = (_noted(kind, side, subresource) for side in (old, _counted(kind, new)))
    _put(new, track_update(before, after, kind.schema, manager(kind, context, subresource), now()))


def managed_fields_of_new(said: Object, schema: Schema, writer: Manager) -> list[Object]:
    """Return the managedFields of a new object by the fields that its creator has sent."""
    return track_create(with_empty_fields(said, schema, lists=False), _empty(schema.name), schema, writer, now())


def record_server_update(new: Object, old: Object, schema: Schema, subresource: str = "") -> None:
    """Record a change that the server itself makes, if the old object has managedFields."""
    if "managedFields" in old["metadata"]:
        _put(new, track_update(old, new, schema, Manager(SERVER, UPDATE, new["apiVersion"], subresource), now()))


def manager(kind: Kind, context: Context, subresource: str = "") -> Manager:
    """Return the manager of an ordinary write to a kind."""
    return Manager(name_of(context), UPDATE, kind.resource.api_version, subresource)


def name_of(context: Context) -> str:
    """Return the manager's name: the request's fieldManager, or the component that writes."""
    own = SERVER if context.user.name == SYSTEM.name else context.user.name.removeprefix("system:")
    return context.options.field_manager or own


@functools.lru_cache(maxsize=256)
def _of_template(text: bytes) -> Tree:
    """Return the fields of a new pod with this content: thousands may be made from one template, with equal fields."""
    return _of_pod(orjson.loads(text))


def _of_pod(given: Object) -> Tree:
    return changes(_empty(POD), {"metadata": {}, **given}, named(POD)).set or NONE


@functools.cache
def _empty(name: str) -> Object:
    """Return an empty object of a definition; what the strategy drops of new objects may be in it."""
    return with_empty_fields(EMPTY, named(name), lists=False)


def _noted(kind: Kind, obj: Object, subresource: str = "") -> Object:
    """Return the part of an object that a write may change, as upstream's structures hold it: an empty one of its kind is not empty."""
    if kind.custom is None and kind.schema is not None:
        obj = with_empty_fields(writable_part(kind, obj, subresource) if subresource == "status" else obj, kind.schema, lists=False)
    return writable_part(kind, obj, subresource)


def writable_part(kind: Kind, obj: Object, subresource: str = "") -> Object:
    """Return what a write may change of an object."""
    if "status" not in kind.subresources:
        return obj
    if strategy_of(kind.resource).tracks_only_metadata:
        return {"metadata": obj["metadata"]}
    if subresource == "status":
        kept = strategy_of(kind.resource).kept_on_status_update
        metadata = {k: v for k, v in obj["metadata"].items() if k not in kept}
        return {"metadata": metadata} | ({"status": obj["status"]} if "status" in obj else {})
    return {k: v for k, v in obj.items() if k != "status"}


def _counted(kind: Kind, obj: Object) -> Object:
    """Return an object with the values that upstream's decoder defaults: they belong to the client's manager."""
    as_decoded = strategy_of(kind.resource).as_decoded
    return obj if as_decoded is None else as_decoded(obj)


def _put(obj: Object, managed: list[Object] | None) -> None:
    obj["metadata"].pop("managedFields", None)
    if managed:
        obj["metadata"]["managedFields"] = managed
