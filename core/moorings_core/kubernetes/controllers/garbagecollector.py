"""Garbage collection by ownerReferences: an object whose owners are all gone is deleted; foreground deletion waits.

Owners are identified by uid: one created again under the same name owns nothing of the old one's. Before anything is deleted, the absence
of its owners is confirmed by live reads. Source of behaviour: upstream pkg/controller/garbagecollector.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import datetime
from itertools import islice

from moorings_core.client.informer import IndexFunction
from moorings_core.ports.client import Delete, Propagation
from moorings_core.ports.errors import Conflict, Invalid, NotFound
from moorings_core.ports.objects import (
    Object,
    Resource,
    finalizers_of,
    is_deleting,
    name_of,
    namespace_of,
    owner_references_of,
    resource_version_of,
    uid_of,
)

from . import writes
from .framework import Intent, LiveRead, PendingEvent, Result, View, Watch, WorkKey

FOREGROUND = "foregroundDeletion"
ORPHAN = "orphan"
BURST = 500


class GarbageCollector:
    """Collects over all `resources`: those that can be listed, watched and deleted."""

    name = "garbage-collector-controller"

    def __init__(self, resources: Sequence[Resource]) -> None:
        self._resources = {_word(resource): resource for resource in resources}
        self._by_kind = {(resource.api_version, resource.kind): resource for resource in resources}
        for resource in resources:  # an owner may be named by another version of its group
            self._by_kind.setdefault((resource.group, resource.kind), resource)
        self._indexes: dict[Resource, IndexFunction] = {}
        self._owned: dict[str, None] = {}
        """The few resources of which an object has had an owner: dependents are looked for only there"""

    def watches(self) -> Sequence[Watch]:
        """Reads everything."""
        return [self._watch(resource) for resource in self._resources.values()]

    def adopt(self, resource: Resource) -> Watch:
        """Add a resource that was defined after the start."""
        self._resources[_word(resource)] = self._by_kind[resource.api_version, resource.kind] = resource
        self._by_kind.setdefault((resource.group, resource.kind), resource)
        return self._watch(resource)

    def _watch(self, resource: Resource) -> Watch:
        word = _word(resource)

        def owner_uids(obj: Object) -> Iterable[str]:
            if not (references := obj["metadata"].get("ownerReferences")):
                return ()
            self._owned[word] = None
            return [reference["uid"] for reference in references]

        return Watch(resource, self._mapping(resource), {"owner": self._indexes.setdefault(resource, owner_uids)})

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Decide on one object: key is (namespace, resource, name)."""
        namespace, word, name = key
        resource = self._resources[word]
        obj = view.get(resource, name, namespace)
        if obj is None:
            return Result()
        if is_deleting(obj):
            return self._deleting(resource, obj, view)
        if not obj["metadata"].get("ownerReferences"):
            return Result()
        return self._judge(resource, obj, view)

    def _mapping(self, resource: Resource) -> Callable[[View, Object | None, Object | None], Iterable[WorkKey]]:
        def keys(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
            if old is not None and new is not None and _facts(old) == _facts(new):
                return ()
            return self._concerned(resource, view, old, new)

        return keys

    def _concerned(self, resource: Resource, view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
        if new is not None and self._needs_work(new, view):
            yield _key(resource, new)
        changed = old if new is None else new
        gone = new is None or (_is_foreground(new) and not (old is not None and _is_foreground(old)))
        if changed is not None and gone:
            yield from (_key(r, o) for r, o in self._dependents(changed, view))
        if old is not None and (new is None or old["metadata"].get("ownerReferences") != new["metadata"].get("ownerReferences")):
            yield from self._waiting_owners(old, view)

    def _needs_work(self, obj: Object, view: View) -> bool:
        metadata = obj["metadata"]
        if metadata.get("deletionTimestamp"):
            return bool(metadata.get("finalizers"))
        owners = (self._owner(obj, reference, view) for reference in metadata.get("ownerReferences") or ())
        return any(found is None or _is_foreground(found[1]) for found in owners)

    def _dependents(self, owner: Object, view: View) -> Iterable[tuple[Resource, Object]]:
        uid = owner["metadata"].get("uid", "")
        namespace = owner["metadata"].get("namespace")
        for word in list(self._owned):
            resource = self._resources[word]
            for obj in view.values(resource, "owner", uid):
                if not namespace or obj["metadata"].get("namespace") == namespace:
                    yield resource, obj

    def _waiting_owners(self, obj: Object, view: View) -> Iterable[WorkKey]:
        for reference in owner_references_of(obj):
            found = self._owner(obj, reference, view)
            if found is not None and is_deleting(found[1]):
                yield _key(*found)

    def _kind(self, reference: Object) -> Resource | None:
        group = reference["apiVersion"].rpartition("/")[0]
        kind = reference["kind"]
        return self._by_kind.get((reference["apiVersion"], kind)) or self._by_kind.get((group, kind))

    def _owner(self, obj: Object, reference: Object, view: View) -> tuple[Resource, Object] | None:
        resource = self._kind(reference)
        if resource is None:
            return None
        for owner in view.by_index(resource, "uid", reference["uid"]):
            if not resource.namespaced or owner["metadata"].get("namespace") == obj["metadata"].get("namespace"):
                return resource, owner
        return None

    def _judge(self, resource: Resource, obj: Object, view: View) -> Result:
        references: Sequence[Object] = obj["metadata"]["ownerReferences"]
        solid: list[Object] = []
        dangling: list[Object] = []
        waiting: list[Object] = []
        questions: list[LiveRead] = []
        for reference in references:
            found = self._owner(obj, reference, view)
            if found is not None:
                (waiting if _is_foreground(found[1]) else solid).append(reference)
                continue
            verdict = self._ask(obj, reference, view)
            if isinstance(verdict, LiveRead):
                questions.append(verdict)
            elif isinstance(verdict, PendingEvent):
                return Result(events=[verdict])
            else:
                (dangling if verdict else solid).append(reference)
        if questions:
            return Result(reads=questions)
        if solid:
            gone = {reference["uid"] for reference in (*dangling, *waiting)}
            return Result([_disown(resource, obj, gone)] if gone else [])
        if waiting:
            return self._foreground(resource, obj, view)
        return _collect(resource, obj, _own_policy(obj), view)

    def _ask(self, obj: Object, reference: Object, view: View) -> bool | LiveRead | PendingEvent:
        """Return whether the owner is gone; a Question while that is not known; a Note if the reference can't be followed."""
        resource, namespace = self._kind(reference), namespace_of(obj)
        if resource is None:
            return False  # a kind we do not know may be one that is not served at the moment
        if resource.namespaced and not namespace:
            said = f"ownerRef {reference['kind']} {reference['name']} is namespaced, its dependent is not"
            return PendingEvent(obj, "Warning", "OwnerRefInvalidNamespace", said)
        question = LiveRead(resource, namespace if resource.namespaced else "", reference["name"])
        answer = view.answers.get(question)
        if answer is None:
            return question
        if isinstance(answer, NotFound):
            return True
        if isinstance(answer, Exception):
            raise answer
        return bool(isinstance(answer, dict) and uid_of(answer) != reference["uid"])

    def _foreground(self, resource: Resource, obj: Object, view: View) -> Result:
        """All owners are terminating and wait for this object. Breaks cycles of owners that wait for each other."""
        dependents = list(self._dependents(obj, view))
        propagation: Propagation = "Foreground" if dependents else _own_policy(obj)
        if any(_is_foreground(dependent) for _, dependent in dependents):
            return Result([_unblock(resource, obj), _delete(resource, obj, propagation, resource_version_of(obj))])
        return _collect(resource, obj, propagation, view)

    def _deleting(self, resource: Resource, obj: Object, view: View) -> Result:
        finalizers = finalizers_of(obj)
        dependents = self._dependents(obj, view)
        if ORPHAN in finalizers:
            uid = uid_of(obj)
            if released := [_disown(kind, dependent, {uid}) for kind, dependent in islice(dependents, BURST)]:
                return Result(released)
            return Result([writes.without_finalizer(resource, obj, ORPHAN)])
        if FOREGROUND in finalizers and not any(_blocks(dependent, obj) for _, dependent in dependents):
            return Result([writes.without_finalizer(resource, obj, FOREGROUND)])
        return Result()


def _word(resource: Resource) -> str:
    return f"{resource.plural}.{resource.group}"


def _key(resource: Resource, obj: Object) -> WorkKey:
    return (namespace_of(obj), _word(resource), name_of(obj))


def _facts(obj: Object) -> tuple[object, ...]:
    metadata = obj["metadata"]
    return metadata.get("uid"), metadata.get("ownerReferences"), metadata.get("finalizers"), metadata.get("deletionTimestamp")


def _is_foreground(obj: Object) -> bool:
    return is_deleting(obj) and FOREGROUND in finalizers_of(obj)


def _blocks(dependent: Object, owner: Object) -> bool:
    references: Iterable[Mapping[str, object]] = owner_references_of(dependent)
    return any(r.get("uid") == uid_of(owner) and r.get("blockOwnerDeletion") for r in references)


def _own_policy(obj: Object) -> Propagation:
    finalizers = finalizers_of(obj)
    return "Orphan" if ORPHAN in finalizers else "Foreground" if FOREGROUND in finalizers else "Background"


def _collect(resource: Resource, obj: Object, propagation: Propagation, view: View) -> Result:
    """Delete the cached version of an object, because it may have been orphaned or adopted since.

    That never succeeds for an object that is written all the time, so after a conflict a live read of its owners decides instead.
    """
    metadata = obj["metadata"]
    version = metadata["resourceVersion"]
    if any(isinstance(error, Conflict) for error in view.errors):
        question = LiveRead(resource, metadata.get("namespace", ""), metadata["name"])
        live = view.answers.get(question)
        if live is None:
            return Result(reads=[question])
        if isinstance(live, dict) and _facts(live) == _facts(obj):
            version = ""
    return Result([_delete(resource, obj, propagation, version)])


def _delete(resource: Resource, obj: Object, propagation: Propagation, version: str) -> Intent:
    metadata = obj["metadata"]
    write = Delete(resource, metadata.get("namespace", ""), metadata["name"], uid=metadata["uid"], propagation=propagation, version=version)
    return Intent(write, ignored_errors=(NotFound,))


def _disown(resource: Resource, obj: Object, uids: set[str]) -> Intent:
    return _rewrite(resource, obj, [r for r in obj["metadata"]["ownerReferences"] if r["uid"] not in uids])


def _unblock(resource: Resource, obj: Object) -> Intent:
    return _rewrite(resource, obj, [{**r, "blockOwnerDeletion": False} for r in obj["metadata"]["ownerReferences"]])


def _rewrite(resource: Resource, obj: Object, references: Sequence[Object]) -> Intent:
    return writes.set_owners(resource, obj, references, Invalid)
