"""CustomResourceDefinition controller: registers the defined kinds, maintains the status, and deletes the instances of removed ones.

Its only input is the watch of the store, so all servers reach the same state. Source: apiextensions-apiserver
pkg/controller/status, establish, finalizer.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from functools import partial

from moorings_core.base.log import get_logger
from moorings_core.base.scheme.custom_kinds import kinds_of
from moorings_core.base.scheme.custom_resources import crd_status, crd_strategy, served_kinds
from moorings_core.base.scheme.custom_resources.version_priority import sorted_versions
from moorings_core.base.scheme.kinds import Kind, Scheme
from moorings_core.kubernetes.api.cache.collection import Change
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.formats.json_body import deep_copy
from moorings_core.kubernetes.api.requests.context import SYSTEM, Context, WriteOptions
from moorings_core.kubernetes.api.writing.writes import Writer
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Key, Object, condition_status, finalizers_of, key_of, name_of, resource_version_of, uid_of
from moorings_core.ports.timestamps import now

log = get_logger(__name__)
SETTLE_SECONDS = 2.0
RETRY_SECONDS = 1.0
GROUP = crd_strategy.GROUP
PLURAL = crd_strategy.PLURAL
CLEANUP = crd_strategy.CLEANUP


class CrdController:
    """Follows the definitions of one cache. forget: called when the served resources have changed."""

    def __init__(self, cache: WatchCache, scheme: Scheme, writer: Writer, forget: Callable[[], None]) -> None:
        self._cache, self._scheme, self._writer, self._forget = cache, scheme, writer, forget
        self._made: dict[str, tuple[str, list[Kind]]] = {}
        self._dirty: dict[str, None] = {}
        self._wake, self._changed = asyncio.Event(), asyncio.Event()
        self._emptying: dict[str, asyncio.Task[None]] = {}

    def start(self) -> None:
        """Register the stored definitions; call once the cache is loaded."""
        self._cache.collection(GROUP, PLURAL).listeners[self._observe] = None
        self._serve()
        self._mark(name_of(crd) for crd in self._all())

    async def run(self) -> None:
        """Reconcile the status of definitions until cancelled."""
        try:
            while True:
                await self._wake.wait()
                self._wake.clear()
                while self._dirty:
                    name = next(iter(self._dirty))
                    del self._dirty[name]
                    await self._reconcile(name)
        finally:
            for task in self._emptying.values():
                task.cancel()

    async def wait_until_served(self, name: str) -> None:
        """Wait up to 2 s until a definition is served or rejected, so that a client can usually create an instance at once.

        Clients can't rely on it: upstream answers without waiting, and they have to await the condition Established.
        """
        try:
            async with asyncio.timeout(SETTLE_SECONDS):
                await self.settled(name)
        except TimeoutError:
            log.warning("timeout waiting for a CustomResourceDefinition to be served", definition=name)

    async def settled(self, name: str) -> None:
        """Wait until a definition is served, rejected or gone. The caller sets the time limit."""
        while (crd := self._crd(name)) is not None and not _is_settled(crd):
            self._changed.clear()
            await self._changed.wait()

    def _observe(self, change: Change) -> None:
        newest = change.new or change.old
        assert newest is not None
        crd = newest.object
        old = change.old.object if change.old else None
        if change.new is None or old is None or old.get("status") != crd.get("status") or old["spec"] != crd["spec"]:
            self._serve()
        group, name = crd["spec"]["group"], name_of(crd)
        self._dirty = {name: None, **{other: None for other in self._dirty if other != name}}  # its client waits for it
        self._mark(name_of(c) for c in self._all() if c["spec"]["group"] == group)
        self._changed.set()

    def _mark(self, names: Iterator[str]) -> None:
        self._dirty |= dict.fromkeys(names)
        self._wake.set()

    def _all(self) -> list[Object]:
        return [s.object for s in self._cache.collection(GROUP, PLURAL).select()]

    def _crd(self, name: str) -> Object | None:
        found = self._cache.collection(GROUP, PLURAL).get(Key("", name))
        return found.object if found is not None else None

    def _serve(self) -> None:
        """Update the scheme from the definitions."""
        made: dict[str, tuple[str, list[Kind]]] = {}
        for crd in self._all():
            if condition_status(crd, "Established") != "True":
                continue
            name, version = uid_of(crd), resource_version_of(crd)
            known = self._made.get(name)
            made[name] = known if known is not None and known[0] == version else (version, _kinds(crd))
        before, self._made = self._made, made
        kinds = [kind for _, found in made.values() for kind in found]
        versions: dict[str, list[str]] = {}
        for kind in kinds:
            known_versions = versions.setdefault(kind.resource.group, [])
            if kind.resource.version not in known_versions:
                known_versions.append(kind.resource.version)
        self._scheme.extend(kinds, {group: sorted_versions(found) for group, found in versions.items()})
        gone = [_place(kind) for _, found in before.values() for kind in found]
        served_kinds.replace(gone, {_place(kind): kind.custom for kind in kinds if kind.custom is not None})
        self._forget()

    async def _reconcile(self, name: str) -> None:
        crd = self._crd(name)
        if crd is None:
            return
        try:
            if "deletionTimestamp" in crd["metadata"]:
                self._start_emptying(crd)
            else:
                await self._judge(crd)
        except ApiError as error:
            log.warning("updating the status of a CustomResourceDefinition failed", definition=name, error=str(error))
            asyncio.get_running_loop().call_later(RETRY_SECONDS, self._mark, iter([name]))

    async def _judge(self, crd: Object) -> None:
        def change(old: Object) -> Object:
            group, uid = old["spec"]["group"], uid_of(old)
            others = [c for c in self._all() if c["spec"]["group"] == group and uid_of(c) != uid]
            new: Object = deep_copy(old)
            new["status"] = crd_status.calculate_status(old, others, now())
            return new

        found = self._cache.collection(GROUP, PLURAL).get(key_of(crd))
        size = 0 if found is None else len(found.value)
        if await self._writer.offload.call(SYSTEM.name, size, change, crd) != crd:
            await self._write(crd, change, "status")

    async def _write(self, crd: Object, change: Callable[[Object], Object], subresource: str = "") -> None:
        def change_same(stored: Object) -> Object:
            if uid_of(stored) != uid_of(crd):
                raise NotFound("the definition was replaced")
            return change(stored)

        try:
            await self._writer.mutate(self._kind(), key_of(crd), change_same, Context(), subresource)
        except NotFound:
            return

    def _kind(self) -> Kind:
        found = self._scheme.lookup(GROUP, "v1", PLURAL)
        assert found is not None
        return found

    def _start_emptying(self, crd: Object) -> None:
        uid = uid_of(crd)
        running = self._emptying.get(uid)
        if CLEANUP in finalizers_of(crd) and (running is None or running.done()):
            task = self._emptying[uid] = asyncio.create_task(self._empty(name_of(crd), uid))
            task.add_done_callback(partial(self._emptied, uid))

    def _emptied(self, uid: str, task: asyncio.Task[None]) -> None:
        if self._emptying.get(uid) is task:
            del self._emptying[uid]

    def _same_crd(self, name: str, uid: str) -> Object | None:
        """A user can remove the finalizer and create the definition again; the instances then belong to the new one."""
        crd = self._crd(name)
        return crd if crd is not None and uid_of(crd) == uid else None

    async def _empty(self, name: str, uid: str) -> None:
        """Delete the instances of a definition, wait until they are gone, and remove its finalizer."""
        while True:
            try:
                await self._empty_once(name, uid)
                return
            except ApiError as error:
                log.warning("deleting the instances of a CustomResourceDefinition failed", definition=name, error=str(error))
            except Exception:  # nothing else would delete them: the definition would stay for good
                log.exception("deleting the instances of a CustomResourceDefinition failed", definition=name)
            await asyncio.sleep(RETRY_SECONDS)

    async def _empty_once(self, name: str, uid: str) -> None:
        crd = self._same_crd(name, uid)
        if crd is None:
            return
        collection = self._cache.collection(crd["spec"]["group"], crd["spec"]["names"]["plural"])
        if condition_status(crd, "Established") == "True" and (kind := _storage_kind(crd)) is not None:
            text = "CustomResource deletion is in progress"
            await self._write(crd, _terminating(True, "InstanceDeletionInProgress", text), "status")
            gone = asyncio.Event()
            listener: Callable[[Change], None] = lambda _: gone.set()  # noqa: E731
            collection.listeners[listener] = None
            try:
                while items := list(collection.select()):
                    gone.clear()
                    for item in items:
                        if self._same_crd(name, uid) is None:
                            return
                        if "deletionTimestamp" not in item.object["metadata"]:
                            await self._delete(kind, item.object)
                    if list(collection.select()):
                        await gone.wait()
            finally:
                collection.listeners.pop(listener, None)
            await self._write(crd, _terminating(False, "InstanceDeletionCompleted", "removed all instances"), "status")
        await self._write(crd, _without_cleanup)

    async def _delete(self, kind: Kind, instance: Object) -> None:
        try:
            await self._writer.delete(kind, key_of(instance), Context(options=WriteOptions(uid=uid_of(instance))))
        except NotFound:
            return


def _kinds(crd: Object) -> list[Kind]:
    """Return the kinds of a definition; an invalid one has none, and does not affect the others."""
    try:
        return kinds_of(crd)
    except (KeyError, TypeError, ValueError, StopIteration):
        log.exception("invalid CustomResourceDefinition in the store", definition=name_of(crd))
        return []


def _is_settled(crd: Object) -> bool:
    return condition_status(crd, "Established") == "True" or condition_status(crd, "NamesAccepted") == "False"


def _place(kind: Kind) -> tuple[str, str, str]:
    return kind.resource.group, kind.resource.version, kind.resource.plural


def _storage_kind(crd: Object) -> Kind | None:
    """Return the kind of the stored version, served or not."""
    versions = [{**v, "served": True} for v in crd_strategy.storage_versions(crd)]
    return next(iter(kinds_of({**crd, "spec": {**crd["spec"], "versions": versions}})), None)


def _terminating(holds: bool, reason: str, text: str) -> Callable[[Object], Object]:
    def change(old: Object) -> Object:
        new: Object = deep_copy(old)
        new["status"] = crd_status.terminating(old, holds, reason, text, now())
        return new

    return change


def _without_cleanup(old: Object) -> Object:
    new: Object = deep_copy(old)
    new["metadata"]["finalizers"] = [f for f in finalizers_of(new) if f != CLEANUP]
    return new
