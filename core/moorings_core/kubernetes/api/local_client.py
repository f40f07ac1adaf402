"""In-process API client, for components in the server's process: the API's own pipeline, without HTTP and without JSON."""

import asyncio
import builtins
import functools
from collections.abc import AsyncIterator, Callable, Mapping, Sequence

from moorings_core.base.limits import LARGE_BYTES
from moorings_core.base.log import get_logger
from moorings_core.base.scheme.conversion import is_cohabiting, to_served_version
from moorings_core.base.time_slice import TimeSlice
from moorings_core.client.large_objects import size_up_to
from moorings_core.client.resources import PODS
from moorings_core.kubernetes.api.admission import run_sync
from moorings_core.kubernetes.api.admission.attributes import Operation
from moorings_core.kubernetes.api.formats.json_body import deep_copy
from moorings_core.kubernetes.api.reading.reads import ListOptions
from moorings_core.kubernetes.api.reading.watches import Watcher, WatchOptions
from moorings_core.kubernetes.api.requests import status_errors
from moorings_core.kubernetes.api.requests.context import Context, Guard, User, WriteOptions
from moorings_core.kubernetes.api.rest_storage import RestStorage
from moorings_core.kubernetes.api.server_side_apply.update_tracking import name_of
from moorings_core.kubernetes.api.writing.committer import Pending
from moorings_core.kubernetes.api.writing.pod_replicas import Precedent
from moorings_core.ports.client import Create, Delete, ObjectList, Patch, PatchType, Propagation, Update, WatchEvent, Write
from moorings_core.ports.errors import ApiError, ServiceUnavailable
from moorings_core.ports.objects import AnyObject, Key, Object, Resource, key_of, namespace_of
from moorings_core.ports.store import PreconditionFailed, StoreUnavailable

log = get_logger(__name__)
TRUSTED = WriteOptions(field_validation="Ignore")
Results = list[Object | ApiError | None]


class LocalClient:
    """`ports.client.Client` in process. Objects are shared with the cache: never change one. guard: checks the content of writes."""

    def __init__(self, core: RestStorage, user: User, guard: Guard | None = None, *, validates: bool = True) -> None:
        self._core, self._user, self._guard, self._validates = core, user, guard, validates

    async def get(self, resource: Resource, name: str, namespace: str = "", *, subresource: str = "") -> Object:
        """Return one object. Raises NotFound."""
        return await self._core.get(resource, Key(namespace, name), subresource)

    async def list(
        self,
        resource: Resource,
        namespace: str = "",
        *,
        labels: str = "",
        fields: str = "",
        limit: int = 0,
        continue_: str = "",
    ) -> ObjectList:
        """Return a page of a collection."""
        listing = await self._core.reader.list(resource, ListOptions(namespace, labels, fields, limit, continue_))
        objects = [s.object for s in listing.items]
        shared = is_cohabiting(resource)
        return ObjectList([to_served_version(resource, o) for o in objects] if shared else objects, listing.version, listing.continue_)

    async def watch(
        self, resource: Resource, namespace: str = "", *, since: str, labels: str = "", fields: str = ""
    ) -> AsyncIterator[WatchEvent]:
        """Yield changes after a version."""
        watcher = Watcher(self._core.cache, resource, WatchOptions(namespace, labels, fields, since))
        converted = is_cohabiting(resource)
        async for event in watcher.events(self._core.reader):
            size = len(event.change.new.value) if event.change is not None and event.change.new is not None else 0
            yield WatchEvent(event.type, to_served_version(resource, event.object) if converted else event.object, size)

    async def create(self, resource: Resource, obj: AnyObject, *, subresource: str = "", name: str = "") -> Object:
        """Create an object."""
        obj = dict(obj)
        namespace = obj.get("metadata", {}).get("namespace", "")
        if subresource:
            return await self._core.create_subresource(resource, Key(namespace, name), subresource, obj, self._context())
        context = self._context(size=size_up_to(LARGE_BYTES, obj))
        own = await self._core.writer.offload.call(self._user.name, context.size, deep_copy, obj)
        return await self._core.writer.create(self._core.kind(resource), namespace, own, context)

    async def try_create(self, resource: Resource, obj: Object) -> Object:
        """Do as `create`, but store nothing."""
        context = self._context(WriteOptions(field_validation="Ignore", dry_run=True))
        return await self._core.writer.create(self._core.kind(resource), namespace_of(obj), deep_copy(obj), context)

    async def update(self, resource: Resource, obj: AnyObject, *, subresource: str = "") -> Object:
        """Replace an object, or its scale."""
        obj = dict(obj)
        if subresource == "scale":
            return await self._core.update_scale(resource, key_of(obj), lambda scale: obj, self._context())
        key = key_of(obj)
        context = self._context(size=self._size(resource, key, obj))
        return await self._core.writer.update(self._core.kind(resource), key, obj, context, subresource)

    async def patch(
        self,
        resource: Resource,
        name: str,
        namespace: str,
        patch: Object | Sequence[Object],
        *,
        type: PatchType = "merge",
        subresource: str = "",
    ) -> Object:
        """Change part of an object. Server-side apply goes under this component's name, forced."""
        key, context = Key(namespace, name), self._context()
        if type == "apply":
            context.options = WriteOptions(field_validation="Ignore", field_manager=name_of(context), force=True)
        return await self._core.writer.patch(self._core.kind(resource), key, patch, type, context, subresource)

    async def delete(
        self,
        resource: Resource,
        name: str,
        namespace: str = "",
        *,
        uid: str = "",
        grace: int | None = None,
        propagation: Propagation = "",
        version: str = "",
    ) -> None:
        """Delete an object."""
        context = self._context(WriteOptions(uid=uid, grace=grace, propagation=propagation, version=version))
        await self._core.writer.delete(self._core.kind(resource), Key(namespace, name), context)

    async def commit(self, writes: Sequence[Write]) -> Sequence[Object | ApiError]:
        """Do many writes in one store commit; one that fails leaves the others alone."""
        results: Results = [None] * len(writes)
        planned: builtins.list[tuple[int, Pending]] = []
        touched: set[tuple[str, Key]] = set()
        later: builtins.list[int] = []
        waiting: builtins.list[int] = []
        precedent: Precedent | None = None
        turns, may_wait = TimeSlice(), functools.cache(self._core.admission.may_wait)
        for index, write in enumerate(writes):
            await turns.maybe_yield()
            place = (write.resource.plural, _key(write))
            if place in touched and place[1].name:
                later.append(index)  # a second write to one object must see the first
                continue
            touched.add(place)
            if precedent is not None and (copy := self._copy(precedent, write)) is not None:
                planned.append((index, copy))
                continue
            if _waits(write, place[1].namespace, may_wait) or self._is_large(write, place[1]):
                waiting.append(index)
                continue
            try:
                pending = self._plan(write)
                if pending.related:  # more than one operation: alone, so that of a batch each is one
                    self._core.writer.committer.release_reservations(pending)
                    waiting.append(index)
                else:
                    planned.append((index, pending))
                    precedent = self._precedent(write, pending) if len(writes) > 1 else None
            except ApiError as error:
                results[index] = error
            except Exception:
                results[index] = _unforeseen(write)
        for start in range(0, len(planned), self._core.store.most):
            await self._commit_all(planned[start : start + self._core.store.most], results)
        for index, result in zip(waiting, await asyncio.gather(*(self._one(writes[i]) for i in waiting)), strict=True):
            results[index] = result
        for index in later:
            results[index] = await self._one(writes[index])
        return [result if result is not None else await self._one(writes[i]) for i, result in enumerate(results)]

    async def document(self, path: str, query: Mapping[str, str]) -> Object:
        """Return the response of an aggregated API server. Raises NotFound where none does."""
        return await self._core.aggregated_get(path, query)

    async def close(self) -> None:
        """Nothing to release."""

    async def _commit_all(self, planned: Sequence[tuple[int, Pending]], results: Results) -> None:
        """Commit the planned writes; on a conflict leave None: the caller does those one by one."""
        stored = [(i, p) for i, p in planned if p.operation is not None]
        for index, pending in planned:
            if pending.operation is None:
                results[index] = pending.result
        while stored:
            try:
                revisions = await self._core.store.commit([p.operation for _, p in stored if p.operation is not None])
            except PreconditionFailed as error:
                _, lost = stored.pop(error.index)
                self._core.writer.committer.release_reservations(lost)
                continue
            except StoreUnavailable as error:
                self._all_failed(stored, results, status_errors.not_stored(error))
                return
            try:
                await self._core.cache.wait_for(max(revisions))
            except TimeoutError:
                self._all_failed(stored, results, ServiceUnavailable("the write is stored, but not yet visible here"))
                return
            for (index, pending), revision in zip(stored, revisions, strict=True):
                self._core.writer.committer.release_reservations(pending)
                results[index] = self._core.writer.committer.committed_object(pending, revision)
            return

    def _all_failed(self, stored: Sequence[tuple[int, Pending]], results: Results, error: ApiError) -> None:
        for index, pending in stored:
            self._core.writer.committer.release_reservations(pending)
            results[index] = error

    def _precedent(self, write: Write, decided: Pending) -> Precedent | None:
        if write.resource != PODS or not isinstance(write, Create | Update) or write.subresource == "binding" or self._guard is not None:
            return None
        if self._core.admission.concerns(
            "CREATE" if isinstance(write, Create) else "UPDATE", PODS, write.subresource, _key(write).namespace
        ):
            return None
        return Precedent(write, decided, self._core.cache.collection("", "pods"))

    def _copy(self, precedent: Precedent, write: Write) -> Pending | None:
        try:
            return precedent.copy(write, self._context()) if write.resource == PODS else None
        except ApiError:
            return None  # the general path reports it

    def _plan(self, write: Write) -> Pending:
        return run_sync(self._planning(write))

    async def _planning(self, write: Write) -> Pending:
        core, kind, context = self._core, self._core.kind(write.resource), self._context()
        match write:
            case Create():
                if write.subresource:
                    namespace = write.object.get("metadata", {}).get("namespace", "")
                    key = Key(namespace, write.name)
                    return await core.plan_subresource(write.resource, key, write.subresource, write.object, context)
                obj = deep_copy(write.object)
                return await core.writer.planner.plan_create(kind, obj.get("metadata", {}).get("namespace", ""), obj, context)
            case Update():
                change = core.writer.replacement(kind, key_of(write.object), write.object, write.subresource)
                return await core.writer.planner.plan_change(kind, key_of(write.object), change, context, write.subresource)
            case Patch():
                key = Key(write.namespace, write.name)
                change = core.writer.patch_function(kind, key, write.patch, write.type, write.subresource)
                return await core.writer.planner.plan_change(kind, key, change, context, write.subresource)
            case Delete():
                options = WriteOptions(uid=write.uid, grace=write.grace, propagation=write.propagation, version=write.version)
                return await core.writer.planner.plan_delete(kind, Key(write.namespace, write.name), self._context(options))

    async def _one(self, write: Write) -> Object | ApiError:
        try:
            match write:
                case Create():
                    return await self.create(write.resource, write.object, subresource=write.subresource, name=write.name)
                case Update():
                    return await self.update(write.resource, write.object, subresource=write.subresource)
                case Patch():
                    place = (write.resource, write.name, write.namespace, write.patch)
                    return await self.patch(*place, type=write.type, subresource=write.subresource)
                case Delete():
                    options = {"uid": write.uid, "grace": write.grace, "propagation": write.propagation, "version": write.version}
                    await self.delete(write.resource, write.name, write.namespace, **options)  # type: ignore[arg-type]
                    return {}
        except ApiError as error:
            return error
        except Exception:
            return _unforeseen(write)

    def _is_large(self, write: Write, key: Key) -> bool:
        """Whether a write is processed in a worker thread, for which it has to wait."""
        return self._size(write.resource, key, write.object if isinstance(write, Create | Update) else None) > LARGE_BYTES

    def _size(self, resource: Resource, key: Key, obj: Object | None) -> int:
        """Return how large a write is, or what it changes if that is large."""
        found = self._core.cache.collection(resource.group, resource.plural).get(key)
        stored = 0 if found is None else len(found.value)
        if obj is None or stored > LARGE_BYTES:
            return stored
        known = {} if found is None else found.object
        return max(stored, size_up_to(LARGE_BYTES, {name: part for name, part in obj.items() if part is not known.get(name)}))

    def _context(self, options: WriteOptions | None = None, size: int = 0) -> Context:
        return Context(self._user, options or TRUSTED, guard=self._guard, reads_warnings=False, size=size, validates=self._validates)


def _unforeseen(write: Write) -> ApiError:
    """Log the current exception and return the error for its writer, as over HTTPS: the other writes of a batch continue."""
    log.exception("write failed", resource=write.resource.plural, object=str(_key(write)))
    return ApiError(f"internal error: {write.resource.plural} {str(_key(write))!r} can't be written")


def _waits(write: Write, namespace: str, may_wait: Callable[[Operation, Resource, str, str], bool]) -> bool:
    """Whether a write can't be part of a batch, or needs an answer from outside (a webhook)."""
    if isinstance(write, Patch) and write.type == "apply":  # it may create the object
        return True
    operation: Operation = "CREATE" if isinstance(write, Create) else "DELETE" if isinstance(write, Delete) else "UPDATE"
    subresource = "" if isinstance(write, Delete) else write.subresource
    return subresource in ("eviction", "scale") or may_wait(operation, write.resource, subresource, namespace)


def _key(write: Write) -> Key:
    match write:
        case Create():
            metadata = write.object.get("metadata", {})
            return Key(metadata.get("namespace", ""), write.name or metadata.get("name", ""))
        case Update():
            return key_of(write.object)
        case Patch() | Delete():
            return Key(write.namespace, write.name)
