"""Namespace deletion: deletes all objects in a terminating namespace, pods first, then removes its finalizer.

Pods go first so that nothing they run against (Secrets, policies) is gone before them (KEP-5080). The caches say what to delete;
a live list confirms that nothing is left, as a cache may not know the newest object.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from itertools import islice

from moorings_core.client.resources import EVENTS, NAMESPACES, PODS
from moorings_core.ports import conditions, timestamps
from moorings_core.ports.client import ObjectList, Update
from moorings_core.ports.errors import MethodNotAllowed, NotFound
from moorings_core.ports.objects import Object, Resource, finalizers_of, is_deleting, name_of, namespace_of

from . import writes
from .controller_ref import own_key
from .framework import Intent, LiveRead, Result, View, Watch, WorkKey, summarize

FINALIZER = "kubernetes"
RECHECK = 5.0
BURST = 500
FINE = {
    "NamespaceDeletionDiscoveryFailure": ("ResourcesDiscovered", "All resources successfully discovered"),
    "NamespaceDeletionGroupVersionParsingFailure": ("ParsedGroupVersions", "All legacy kube types successfully parsed"),
    "NamespaceDeletionContentFailure": ("ContentDeleted", "All content successfully deleted, may be waiting on finalization"),
    "NamespaceContentRemaining": ("ContentRemoved", "All content successfully removed"),
    "NamespaceFinalizersRemaining": ("ContentHasNoFinalizers", "All content-preserving finalizers finished"),
}


class _Remaining:
    """The summary of one kind's objects in a namespace."""

    def __init__(self) -> None:
        self.count = 0
        self.finalizers: Counter[str] = Counter()
        self.undeleted: dict[str, Object] = {}

    def add(self, obj: Object) -> None:
        self.count += 1
        self.finalizers.update(finalizers_of(obj))
        if not is_deleting(obj):
            self.undeleted[name_of(obj)] = obj

    def remove(self, obj: Object) -> None:
        self.count -= 1
        self.finalizers.subtract(finalizers_of(obj))
        self.undeleted.pop(name_of(obj), None)


Content = Mapping[Resource, _Remaining]


class NamespaceController:
    """Empties terminating namespaces. `resources`: the namespaced ones that can be listed and deleted."""

    name = "namespace-controller"

    def __init__(self, resources: Sequence[Resource]) -> None:
        self._resources = [resource for resource in resources if resource.namespaced]
        self._watched = [resource for resource in self._resources if resource != EVENTS]  # many, and of no interest until the end

    def watches(self) -> Sequence[Watch]:
        """Reads all namespaced resources."""
        return (Watch(NAMESPACES, own_key, {"terminating": _if_terminating}), *(Watch(resource, _home) for resource in self._watched))

    def adopt(self, resource: Resource) -> Watch | None:
        """Add a resource that was defined after the start."""
        if not resource.namespaced:
            return None
        self._resources = [*(r for r in self._resources if (r.group, r.plural) != (resource.group, resource.plural)), resource]
        self._watched = [r for r in self._resources if r != EVENTS]
        return Watch(resource, _home)

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Delete the remaining objects; if there are none, remove the namespace's finalizer."""
        namespace = view.get(NAMESPACES, key[1])
        if namespace is None or not is_deleting(namespace):
            return Result()
        if FINALIZER not in (namespace["spec"].get("finalizers") or ()):
            return Result()
        left: Content = {resource: view.summary(resource, "namespace", key[1], _Remaining) for resource in self._watched}
        if not any(each.count for each in left.values()):
            questions = [LiveRead(resource, key[1], whole=False) for resource in self._resources]
            if not view.answers:
                return Result(reads=questions)
            left = self._listed(view, questions)
        left = {resource: objects for resource, objects in left.items() if objects.count}
        if not left:
            spec = {**namespace["spec"], "finalizers": [f for f in namespace["spec"]["finalizers"] if f != FINALIZER]}
            return Result([Intent(Update(NAMESPACES, {**namespace, "spec": spec}, subresource="finalize"), ignored_errors=(NotFound,))])
        now_deleting = {PODS: left[PODS]} if PODS in left else left
        doomed = ((resource, obj) for resource, objects in now_deleting.items() for obj in objects.undeleted.values())
        status = _status(namespace, left, [str(error) for error in view.errors], now)
        intents = [writes.delete(resource, obj) for resource, obj in islice(doomed, BURST)]
        return Result([*intents, *writes.status(NAMESPACES, namespace, status)], requeue_after=RECHECK)

    @staticmethod
    def _listed(view: View, questions: Sequence[LiveRead]) -> Content:
        """Return what the API has; a kind that it does not serve any more has nothing. Raises what else it answers."""
        left: dict[Resource, _Remaining] = {}
        for question in questions:
            answer = view.answers[question]
            if isinstance(answer, ObjectList):
                left[question.resource] = summarize(answer.items, _Remaining)
            elif isinstance(answer, Exception) and not isinstance(answer, NotFound | MethodNotAllowed):
                raise answer
        return left


def _status(namespace: Object, left: Content, errors: Sequence[str], now: datetime) -> Object:
    """Report the remaining objects and their finalizers in the status: they explain a stuck namespace."""
    bad: dict[str, tuple[str, str]] = {}
    remaining = sorted(f"{r.plural}.{r.group} has {objects.count} resource instances" for r, objects in left.items())
    bad["NamespaceContentRemaining"] = ("SomeResourcesRemain", f"Some resources are remaining: {', '.join(remaining)}")
    held = sum((objects.finalizers for objects in left.values()), Counter[str]())
    if held:
        by = ", ".join(sorted(f"{finalizer} in {number} resource instances" for finalizer, number in held.items()))
        said = f"Some content in the namespace has finalizers remaining: {by}"
        bad["NamespaceFinalizersRemaining"] = ("SomeFinalizersRemain", said)
    if errors:
        said = f"Failed to delete all resource types, {len(errors)} remaining: {', '.join(sorted(set(errors)))}"
        bad["NamespaceDeletionContentFailure"] = ("ContentDeletionFailed", said)
    status = namespace.get("status", {})
    updated: list[Object] = list(status.get("conditions") or ())
    for kind, fine in FINE.items():
        reason, message = bad.get(kind, fine)
        new: Object = {"type": kind, "status": "True" if kind in bad else "False", "reason": reason, "message": message}
        old = conditions.pick(updated, kind) or {}
        new = conditions.dated(new, old, timestamps.stamp(now))
        updated = [new if c["type"] == kind else c for c in updated] if old else [*updated, new]
    return {**status, "phase": "Terminating", "conditions": updated}


def _home(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """A change matters only in a namespace that is being emptied."""
    name = namespace_of(new or old or {})
    return (("", name),) if view.count(NAMESPACES, "terminating", name) else ()


def _if_terminating(namespace: Object) -> Iterable[str]:
    return (name_of(namespace),) if is_deleting(namespace) else ()
