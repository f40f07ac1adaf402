"""Version conversion: custom resources, and built-in ones that two groups serve, between the requested and the storage version.

Strategy None changes only the apiVersion. A webhook gets a ConversionReview; its results are cached by the object's revision, so that
the write path, which does not wait, finds them: if one is missing it raises `NeedsConversion`, and its caller waits for the webhook
and retries. Source: apiextensions-apiserver pkg/apiserver/conversion.
"""

from __future__ import annotations

import asyncio
import copy
import uuid
from collections import OrderedDict
from collections.abc import AsyncGenerator, Sequence
from contextlib import aclosing

import orjson

from moorings_core.base.limits import LARGE_BYTES
from moorings_core.base.scheme import conversion
from moorings_core.base.scheme.custom_resources import served_kinds
from moorings_core.base.scheme.custom_resources.custom_version import CustomVersion
from moorings_core.base.time_slice import TimeSlice
from moorings_core.client.large_objects import size_up_to
from moorings_core.client.transport import ConnectionBroken
from moorings_core.kubernetes.api.cache.collection import Stored
from moorings_core.kubernetes.api.formats.json_body import deep_copy
from moorings_core.kubernetes.api.offload import await_on_loop, is_worker
from moorings_core.kubernetes.api.tunnels.service_resolver import ServiceResolver, endpoint_of, post, url_of
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object, Resource

from .reads import Selection
from .watches import Event

REMEMBERED = 4096
TIMEOUT = 30.0
Memory = OrderedDict[tuple[str, str, str], Object]


class NeedsConversion(Exception):
    """The conversion webhook has to be called first."""

    def __init__(self, custom: CustomVersion, obj: Object) -> None:
        super().__init__("conversion needed")
        self.custom, self.obj = custom, obj


class Converter:
    """Converts between the versions of a resource."""

    def __init__(self, dialer: ServiceResolver) -> None:
        self._dialer = dialer
        self._known: Memory = OrderedDict()

    def convert_now(self, custom: CustomVersion, obj: Object) -> Object:
        """Return a stored object in a version, without waiting. Raises NeedsConversion."""
        version = f"{custom.group}/{custom.name}"
        if obj["apiVersion"] == version or custom.webhook is None:
            return custom.present(obj)
        found = self._known.get(_memory_key(obj, version))
        if found is None:
            raise NeedsConversion(custom, obj)
        return custom.present(found)

    async def resolve(self, need: NeedsConversion) -> None:
        """Call the webhook for the missing conversion. Raises ApiError."""
        await self._fetch(need.custom, [need.obj])

    async def present(self, resource: Resource, objects: Sequence[Object]) -> list[Object]:
        """Return stored objects in the version of a resource; nearly all built-in ones as they are. Raises ApiError."""
        custom = served_kinds.of(resource)
        if custom is None:
            return [conversion.to_served_version(resource, obj) for obj in objects] if conversion.is_cohabiting(resource) else list(objects)
        version = f"{custom.group}/{custom.name}"
        if custom.webhook is not None:
            missing = [o for o in objects if o["apiVersion"] != version and _memory_key(o, version) not in self._known]
            if missing:
                await await_on_loop(lambda: self._fetch(custom, missing))
        time_slice, shown = TimeSlice(), []
        for obj in objects:
            shown.append(self.convert_now(custom, obj))
            if not is_worker():
                await time_slice.maybe_yield()
        return shown

    @staticmethod
    def converts(resource: Resource) -> bool:
        """Whether objects may be stored in another version than this resource's."""
        return served_kinds.of(resource) is not None or conversion.is_cohabiting(resource)

    @staticmethod
    def filters_after_conversion(resource: Resource, fields: str) -> bool:
        """Whether a field selector can only be applied after conversion by a webhook. Raises BadRequest."""
        custom = served_kinds.of(resource)
        return bool(fields) and custom is not None and custom.webhook is not None and not Selection(resource, "", fields).all

    async def items(self, resource: Resource, items: Sequence[Stored], fields: str = "") -> Sequence[Stored]:
        """Return the items of a list in the version of a resource, filtered by fields. Raises ApiError."""
        if not self.converts(resource):
            return items
        shown = await self.present(resource, [item.object for item in items])
        if fields:
            selection = Selection(resource, "", fields)
            chosen = [(item, obj) for item, obj in zip(items, shown, strict=True) if selection.matches(obj)]
            items, shown = [item for item, _ in chosen], [obj for _, obj in chosen]
        return [item if obj is item.object else Stored(obj, item.revision, b"") for item, obj in zip(items, shown, strict=True)]

    async def events(self, source: AsyncGenerator[Event], resource: Resource, fields: str = "") -> AsyncGenerator[Event]:
        """Yield a watch's events in the version of a resource, filtered by fields. Raises ApiError."""
        selection = Selection(resource, "", fields) if fields else None
        async with aclosing(source):
            async for event in source:
                if event.type == "BOOKMARK":
                    yield event
                    continue
                (shown,) = await self._of_event(resource, event.object)
                if selection is None:
                    yield event._replace(object=shown)
                elif (kind := await self._selected(event, shown, resource, selection)) is not None:
                    yield event._replace(type=kind, object=shown)

    async def _of_event(self, resource: Resource, obj: Object) -> list[Object]:
        """Return the converted object of an event; large ones are converted in a worker thread."""
        custom = served_kinds.of(resource)
        if custom is None or not custom.defaulting or size_up_to(LARGE_BYTES, obj) <= LARGE_BYTES:
            return await self.present(resource, [obj])
        if custom.webhook is not None:
            await self.present(resource, [obj])  # the webhook's result is cached
        return [await asyncio.to_thread(self.convert_now, custom, obj)]

    async def _selected(self, event: Event, shown: Object, resource: Resource, selection: Selection) -> str | None:
        """Return the event as a client with this selector sees it, None if it does not match."""
        was, change = False, event.change
        if change is not None and change.old is not None:
            (before,) = await self._of_event(resource, change.old.object)
            was = selection.matches(before)
        now = event.type != "DELETED" and selection.matches(shown)
        if now:
            return "MODIFIED" if was else "ADDED"
        return "DELETED" if was else None

    async def stored(self, custom: CustomVersion, obj: Object) -> Object:
        """Return an object in its storage version. Raises ApiError."""
        wanted = f"{custom.group}/{custom.storage}"
        if obj["apiVersion"] == wanted or custom.webhook is None:
            return {**obj, "apiVersion": wanted}
        (converted,) = await self._ask(custom, [obj], wanted)
        return converted

    async def _fetch(self, custom: CustomVersion, objects: Sequence[Object]) -> None:
        version = f"{custom.group}/{custom.name}"
        for obj, converted in zip(objects, await self._ask(custom, objects, version), strict=True):
            self._known[_memory_key(obj, version)] = converted
        while len(self._known) > REMEMBERED + len(objects):
            self._known.popitem(last=False)

    async def _ask(self, custom: CustomVersion, objects: Sequence[Object], version: str) -> list[Object]:
        """Call the webhook. Raises ApiError with upstream's messages."""
        webhook = custom.webhook or {}
        about = f"conversion webhook for {objects[0]['apiVersion']}, Kind={objects[0]['kind']} failed"
        request = {"uid": str(uuid.uuid4()), "desiredAPIVersion": version, "objects": [deep_copy(o) for o in objects]}
        review = {"kind": "ConversionReview", "apiVersion": "apiextensions.k8s.io/v1", "request": request}
        try:
            endpoint, path = endpoint_of(webhook["clientConfig"], self._dialer)
            async with asyncio.timeout(TIMEOUT):
                status, body = await post(endpoint, path, orjson.dumps(review))
            answer = orjson.loads(body) if status == 200 else {}
        except (ApiError, OSError, ConnectionBroken, ValueError, KeyError) as error:
            asked = f'Post "{url_of(webhook["clientConfig"])}?timeout={TIMEOUT:g}s"'
            raise ApiError(f"{about}: {asked}: {str(error) or type(error).__name__}", reason="") from error
        if status != 200:
            raise ApiError(f"{about}: the server answered {status}", reason="")
        return _checked(about, request, answer, version)


def _memory_key(obj: Object, version: str) -> tuple[str, str, str]:
    metadata = obj["metadata"]
    return metadata.get("uid", ""), metadata.get("resourceVersion", ""), version


def _checked(about: str, request: Object, answer: object, version: str) -> list[Object]:
    """Return the converted objects. A webhook may change an object's content, not its identity. Raises ApiError."""
    response = answer.get("response") if isinstance(answer, dict) else None
    if not isinstance(response, dict) or response.get("uid") != request["uid"]:
        raise ApiError(f"{about}: the response has another uid than the request", reason="")
    result = response.get("result") or {}
    if result.get("status") != "Success":
        raise ApiError(f"{about}: {result.get('message', '')}", reason="")
    converted, given = response.get("convertedObjects") or [], request["objects"]
    if len(converted) != len(given):
        raise ApiError(f"{about}: expected {len(given)} converted objects, got {len(converted)}", reason="")
    made = []
    for new, old in zip(converted, given, strict=True):
        if new.get("apiVersion") != version or new.get("kind") != old["kind"]:
            raise ApiError(f"{about}: invalid converted object: {new.get('apiVersion')}, Kind={new.get('kind')}", reason="")
        metadata = copy.deepcopy(old["metadata"])
        for field in ("labels", "annotations"):
            metadata.pop(field, None)
            if (new.get("metadata") or {}).get(field):
                metadata[field] = new["metadata"][field]
        made.append({**new, "metadata": metadata})
    return made
