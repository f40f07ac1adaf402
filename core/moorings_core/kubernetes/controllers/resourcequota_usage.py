"""The summary behind quotas: what the objects of one kind in a namespace use, and all that they have been charged."""

from collections.abc import Sequence
from typing import Protocol
from weakref import WeakSet

from moorings_core.base.component_helpers import quota_evaluators
from moorings_core.base.component_helpers.resource_lists import ZERO, ResourceList, add_resources
from moorings_core.ports import objects
from moorings_core.ports.objects import Key, Object, is_deleting, status_of

from . import pods
from .framework.ledgers import ChangeSummary

POD_KIND = ("", "pods")


class Observer(Protocol):
    """Follows a Usage."""

    def charge(self, obj: Object, position: int, amounts: ResourceList) -> None:
        """Take in an increase in one scope."""

    def observe(self, key: Key, old: Object | None, new: Object | None) -> None:
        """Take in a change, after its charges."""


class Usage(ChangeSummary):
    """scopes: those of the namespace's quotas, as `scopes_of` returns them; each has its totals at its own position."""

    def __init__(self, kind: quota_evaluators.Kind, scopes: Sequence[Object]) -> None:
        self._kind, self.scopes = kind, scopes
        self.objects: dict[Key, Object] = {}
        self._of_object: dict[Key, Sequence[ResourceList]] = {}
        self._nothing: Sequence[ResourceList] = [{}] * len(scopes)
        self._last = self._nothing
        self.used: list[ResourceList] = [{} for _ in scopes]
        self.charged: list[ResourceList] = [{} for _ in scopes]
        """Every increase since this summary was built: what admission has added to a quota for these objects"""
        self.terminating: dict[Key, Object] = {}
        """Pods that give back what they have when their grace period is over"""
        self.observers: WeakSet[Observer] = WeakSet()

    def changed(self, key: Key, old: Object | None, new: Object | None) -> None:
        """Count an object again, if its usage may have changed."""
        if old is not None and new is not None and uid_of(old) != uid_of(new):
            self.changed(key, old, None)
            old = None
        self._file(key, new)
        if old is None or new is None or self._kind != POD_KIND or pod_facts(old) != pod_facts(new):
            self._count(key, new)
        for observer in self.observers or ():
            observer.observe(key, old, new)

    def is_empty(self) -> bool:
        """Whether there are no objects."""
        self.flush()
        return not self.objects

    def count_terminating(self) -> None:
        """Take in the time that has passed."""
        for key, pod in self.terminating.items():
            self._count(key, pod)

    def counted(self, key: Key) -> Sequence[ResourceList]:
        """Return what is counted for a key, by scope."""
        return self._of_object.get(key, self._nothing)

    def of(self, obj: Object | None) -> Sequence[ResourceList]:
        """Return what an object uses, by scope."""
        if obj is None:
            return self._nothing
        taken = quota_evaluators.evaluator_of(self._kind).usage(obj)
        found = [taken if quota_evaluators.in_scopes(self._kind, scope, obj) else {} for scope in self.scopes]
        self._last = self._last if found == self._last else found  # replicas share one
        return self._last

    def _file(self, key: Key, obj: Object | None) -> None:
        self.terminating.pop(key, None)
        if obj is None:
            del self.objects[key]
            return
        self.objects[key] = obj
        if self._kind == POD_KIND and is_deleting(obj):
            self.terminating[key] = obj

    def _count(self, key: Key, obj: Object | None) -> None:
        before, after = self._of_object.pop(key, self._nothing), self.of(obj)
        if obj is not None:
            self._of_object[key] = after
        for position, (old, new) in enumerate(zip(before, after, strict=True)):
            change = less(new, old) if old != new else {}
            self.used[position] = add_resources(self.used[position], change)
            if obj is not None and (charge := {name: more for name, more in change.items() if more.value > 0}):
                self.charged[position] = add_resources(self.charged[position], charge)
                for observer in self.observers or ():
                    observer.charge(obj, position, charge)


def less(left: ResourceList, right: ResourceList) -> ResourceList:
    """Return the difference."""
    return {name: left.get(name, ZERO).minus(right.get(name, ZERO)) for name in left.keys() | right.keys()}


def uid_of(obj: Object | None) -> str:
    """Return the uid, "" for no object."""
    return "" if obj is None else str(objects.uid_of(obj))


def scopes_of(quota: Object) -> Object:
    """Return the part of a quota's spec that says which objects count."""
    return {name: quota["spec"].get(name) for name in ("scopes", "scopeSelector")}


def pod_facts(pod: Object) -> object:
    """Return what can change in a pod and decides its usage; what containers hold counts while they are resized."""
    spec, status = pod["spec"], status_of(pod)
    asked = [each.get("resources") for field in ("containers", "initContainers") for each in spec.get(field) or ()]
    states = (status, *(status.get("containerStatuses") or ()), *(status.get("initContainerStatuses") or ()))
    held = [(each.get("resources"), each.get("allocatedResources")) for each in states]
    return asked, held, spec.get("resources"), spec.get("activeDeadlineSeconds"), pods.is_finished(pod)
