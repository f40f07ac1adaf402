"""The pods of a disruption budget by owner, and the ledger of how many pods these owners want."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from moorings_core.client.resources import DEPLOYMENTS, REPLICA_SETS, REPLICATION_CONTROLLERS, STATEFUL_SETS
from moorings_core.ports.objects import Key, Object, Resource
from moorings_core.scheme.custom_resources.printer_columns import path
from moorings_core.scheme.kinds import Scheme

from . import pods
from .budget_custom_owners import cached_target
from .controller_ref import controller_of
from .framework import View
from .framework.ledgers import ChangeLog, Cursor
from .scale_targets import ScaleTarget
from .tally import Tally

OWNERS = {
    ("", "ReplicationController"): REPLICATION_CONTROLLERS,
    ("apps", "ReplicaSet"): REPLICA_SETS,
    ("apps", "StatefulSet"): STATEFUL_SETS,
}
SCALED = (*OWNERS.values(), DEPLOYMENTS)
Name = tuple[Resource, str]
Scale = tuple[str, int]
"""The uid and the replicas of an owner, or of the Deployment above it"""


class BudgetPods:
    """The summary of the pods that a budget selects."""

    def __init__(self) -> None:
        self.by_name: dict[str, Object] = {}
        self.by_owner: dict[str, dict[str, Object]] = {}
        """By the uid of their controller, "" for none"""
        self.owners = ChangeLog()
        """The references to their controllers, with the uid as name"""
        self.healthy = 0

    def add(self, obj: Object) -> None:
        """Count a pod."""
        name, reference = obj["metadata"]["name"], controller_of(obj) or {}
        uid = reference.get("uid", "")
        if uid and uid not in self.by_owner:
            self.owners.changed(Key("", uid), None, reference)
        self.by_name[name] = self.by_owner.setdefault(uid, {})[name] = obj
        self.healthy += is_healthy(obj)

    def remove(self, obj: Object) -> None:
        """Take back `add`."""
        name, uid = obj["metadata"]["name"], (controller_of(obj) or {}).get("uid", "")
        del self.by_name[name], self.by_owner[uid][name]
        if not self.by_owner[uid]:
            del self.by_owner[uid]
        if uid and uid not in self.by_owner:
            self.owners.changed(Key("", uid), obj, None)
        self.healthy -= is_healthy(obj)

    def pod_of(self, uid: str) -> Object:
        """Return one pod of an owner."""
        return next(reversed(self.by_owner[uid].values()))


def scale_facts(obj: Object) -> object:
    """Return what changes with an owner's scale. A custom kind has its replicas somewhere in the spec, which the generation follows."""
    return obj["metadata"]["uid"], obj["metadata"].get("generation"), controller_of(obj)


class _ScaleChanges(ChangeLog):
    facts = staticmethod(scale_facts)


class OwnerScales:
    """The ledger of a budget. Owners are known by uid; one is looked at again when it, or the Deployment above it, has changed."""

    def __init__(self, scheme: Scheme, namespace: str) -> None:
        self._scheme = scheme
        self._targets: dict[tuple[str, str], ScaleTarget | None] = {}
        """The other kinds of owners so far, by apiVersion and kind"""
        self._namespace, self._owners, self._cursors = namespace, Cursor(), {resource: Cursor() for resource in SCALED}
        self._stale: set[str] = set()
        self._found: dict[str, tuple[Scale | None, list[Name]]] = {}
        """Of each owner its scale, and what was read for it"""
        self._readers: dict[Name, set[str]] = {}
        self._scales: Counter[Scale] = Counter()
        self.replicas = 0
        """Of the owners in caches; a Deployment counts once"""
        self.others: Tally[str] = Tally()
        """The owners that are "missing", and the "uncached" ones of other kinds"""

    def update(self, selected: BudgetPods, view: View) -> None:
        """Take in what has changed."""
        for kind, known in self._targets.items():
            if cached_target(self._scheme, view, *kind) != known:
                view.expect_work(len(self._found))
                self._stale.update(self._found)
                self._targets = {}
                break
        logs = {resource: self._log(resource, view) for resource in self._cursors if resource in view.caches}
        behind = self._owners.behind(selected.owners) + sum(self._cursors[resource].behind(log) for resource, log in logs.items())
        view.expect_work(min(behind, len(self._found) + len(selected.by_owner)))
        self._stale.update(self._changed_owners(selected))
        for resource, log in logs.items():
            self._stale.update(self._readers_of_changes(resource, log))
        view.expect_work(len(self._stale))
        for uid in self._stale:
            self._forget(uid)
            if (reference := selected.owners.objects.get(Key("", uid))) is not None:
                self._look_up(reference, logs, view)
        self._stale = set()

    def _changed_owners(self, selected: BudgetPods) -> Iterable[str]:
        keys = self._owners.advance(selected.owners)
        return [*self._found, *selected.by_owner] if keys is None else [key.name for key in keys]

    def _readers_of_changes(self, resource: Resource, log: ChangeLog) -> Iterable[str]:
        keys = self._cursors[resource].advance(log, most=len(self._found))
        return self._found if keys is None else [uid for key in keys for uid in self._readers.get((resource, key.name), ())]

    def _log(self, resource: Resource, view: View) -> ChangeLog:
        """Return the changes of a kind of owners, and follow them from now on. A custom kind has no cache just after an election."""
        log = view.summary(resource, "namespace", self._namespace, _ScaleChanges)
        if resource not in self._cursors:
            self._cursors.setdefault(resource, Cursor()).advance(log)
        return log

    def _other_kind(self, reference: Object, view: View) -> ScaleTarget | None:
        kind = reference["apiVersion"], reference["kind"]
        if kind not in self._targets:
            self._targets[kind] = cached_target(self._scheme, view, *kind)
        return self._targets[kind]

    def _look_up(self, reference: Object, logs: dict[Resource, ChangeLog], view: View) -> None:
        uid, names = reference["uid"], list[Name]()

        def read(resource: Resource, wanted: Object) -> Object | None:
            names.append((resource, wanted["name"]))
            if resource not in logs:
                logs[resource] = self._log(resource, view)
            found = logs[resource].objects.get(Key(self._namespace, wanted["name"]))
            return found if found is not None and found["metadata"]["uid"] == wanted["uid"] else None

        scale: Scale | None = None
        if resource := OWNERS.get((reference["apiVersion"].rpartition("/")[0], reference["kind"])):
            owner = read(resource, reference)
            above = controller_of(owner) if owner is not None and resource == REPLICA_SETS else None
            if above is not None and above["kind"] == "Deployment":
                owner = read(DEPLOYMENTS, above)
            scale = None if owner is None else (owner["metadata"]["uid"], owner["spec"].get("replicas", 1))
        elif (target := self._other_kind(reference, view)) and (owner := read(target.resource, reference)):
            scale = next(((uid, replicas) for replicas in path(target.replicas_path)(owner) if type(replicas) is int), None)
        for name in names:
            self._readers.setdefault(name, set()).add(uid)
        self._found[uid] = scale, names
        self._count(scale, 1)
        self.others.put(uid, () if scale else ("missing" if resource else "uncached",))

    def _forget(self, uid: str) -> None:
        scale, names = self._found.pop(uid, (None, []))
        self._count(scale, -1)
        self.others.put(uid, ())
        for name in names:
            self._readers[name].remove(uid)
            if not self._readers[name]:
                del self._readers[name]

    def _count(self, scale: Scale | None, sign: int) -> None:
        if scale is None:
            return
        was_counted = scale in self._scales
        self._scales[scale] += sign
        if not self._scales[scale]:
            del self._scales[scale]
        self.replicas += scale[1] * ((scale in self._scales) - was_counted)


def is_healthy(pod: Object) -> bool:
    """Whether a pod counts towards a budget's currentHealthy."""
    return not pods.is_terminating(pod) and pods.is_ready(pod)
