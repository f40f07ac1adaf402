"""The summary behind quotas: what the objects of one kind in a namespace use, and all that they have been charged."""

from __future__ import annotations

from collections.abc import Sequence

from moorings_core.component_helpers import quota_evaluators
from moorings_core.component_helpers.resource_lists import ZERO, ResourceList
from moorings_core.ports.objects import Key, Object

from . import pods
from .framework.ledgers import ChangeSummary

POD_KIND = ("", "pods")


class Usage(ChangeSummary):
    """scopes: those of the namespace's quotas, as `scopes_of` returns them; each has its totals at its own position."""

    def __init__(self, kind: quota_evaluators.Kind, scopes: Sequence[Object]) -> None:
        self._kind, self._scopes = kind, scopes
        self._of_object: dict[Key, Sequence[ResourceList]] = {}
        self._last: Sequence[ResourceList] = ()
        self.used: list[ResourceList] = [{} for _ in scopes]
        self.charged: list[ResourceList] = [{} for _ in scopes]
        """Every increase since this summary was built: what admission has added to a quota for these objects"""
        self.terminating: dict[Key, Object] = {}
        """Pods that give back what they have when their grace period is over"""
        self.listed_at = 0
        """The newest revision at which a recount has taken this summary to be current"""
        self.late = 0
        """How many charges from before that have come after all: of objects that had come and gone by then"""

    def changed(self, key: Key, old: Object | None, new: Object | None) -> None:
        """Count an object again, if its usage may have changed."""
        self.terminating.pop(key, None)
        if new is not None and self._kind == POD_KIND and pods.is_terminating(new):
            self.terminating[key] = new
        if old is not None and new is not None and old["metadata"].get("uid") != new["metadata"].get("uid"):
            self._count(key, None)
            old = None
        if old is None or new is None or self._kind != POD_KIND or pod_facts(old) != pod_facts(new):
            self._count(key, new)

    def count_terminating(self) -> None:
        """Take in the time that has passed."""
        for key, pod in self.terminating.items():
            self._count(key, pod)

    def _count(self, key: Key, obj: Object | None) -> None:
        nothing: Sequence[ResourceList] = [{}] * len(self._scopes)
        before, after = self._of_object.pop(key, nothing), nothing
        if obj is not None:
            taken = quota_evaluators.evaluator_of(self._kind).usage(obj)
            after = [taken if quota_evaluators.in_scopes(self._kind, scope, obj) else {} for scope in self._scopes]
            self._of_object[key] = self._last = self._last if after == self._last else after  # replicas share one
        for used, charged, old, new in zip(self.used, self.charged, before, after, strict=True):
            for name in old.keys() | new.keys() if old != new else ():
                more = new.get(name, ZERO).minus(old.get(name, ZERO))
                used[name] = used.get(name, ZERO).plus(more)
                if obj is not None and more.value > 0:
                    self.late += int(obj["metadata"]["resourceVersion"]) <= self.listed_at
                    charged[name] = charged.get(name, ZERO).plus(more)


def scopes_of(quota: Object) -> Object:
    """Return the part of a quota's spec that says which objects count."""
    return {name: quota["spec"].get(name) for name in ("scopes", "scopeSelector")}


def pod_facts(pod: Object) -> object:
    """Return what can change in a pod and decides its usage; what containers hold counts while they are resized."""
    spec, status = pod["spec"], pod.get("status") or {}
    asked = [each.get("resources") for field in ("containers", "initContainers") for each in spec.get(field) or ()]
    states = (status, *(status.get("containerStatuses") or ()), *(status.get("initContainerStatuses") or ()))
    held = [(each.get("resources"), each.get("allocatedResources")) for each in states]
    return asked, held, spec.get("resources"), spec.get("activeDeadlineSeconds"), pods.is_finished(pod)
