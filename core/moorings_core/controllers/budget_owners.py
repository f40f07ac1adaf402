"""The pods of a disruption budget by owner, and the ledger of how many pods these owners want."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from moorings_core.client.resources import DEPLOYMENTS, REPLICA_SETS, REPLICATION_CONTROLLERS, STATEFUL_SETS
from moorings_core.ports.objects import Key, Object, Resource

from . import pods
from .controller_ref import controller_of
from .framework import View
from .framework.ledgers import ChangeLog, Cursor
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


class _ScaleChanges(ChangeLog):
    @staticmethod
    def facts(obj: Object) -> object:
        return obj["metadata"]["uid"], obj["spec"].get("replicas"), controller_of(obj)


class OwnerScales:
    """The ledger of a budget. Owners are known by uid; one is looked at again when it, or the Deployment above it, has changed."""

    def __init__(self, namespace: str) -> None:
        self._namespace, self._owners, self._cursors = namespace, Cursor(), {resource: Cursor() for resource in SCALED}
        self._stale: set[str] = set()
        self._found: dict[str, tuple[Scale | None, list[Name]]] = {}
        """Of each owner its scale, and what was read for it"""
        self._readers: dict[Name, set[str]] = {}
        self._scales: Counter[Scale] = Counter()
        self.replicas = 0
        """Of the built-in owners; a Deployment counts once"""
        self.others: Tally[str] = Tally()
        """The owners that are "missing", or of "custom" kinds"""

    def update(self, selected: BudgetPods, view: View) -> None:
        """Take in what has changed."""
        logs = {resource: view.summary(resource, "namespace", self._namespace, _ScaleChanges) for resource in SCALED}
        behind = self._owners.behind(selected.owners) + sum(self._cursors[resource].behind(log) for resource, log in logs.items())
        view.expect_work(min(behind, len(self._found) + len(selected.by_owner)))
        self._stale.update(self._changed_owners(selected))
        for resource, log in logs.items():
            self._stale.update(self._readers_of_changes(resource, log))
        view.expect_work(len(self._stale))
        for uid in self._stale:
            self._forget(uid)
            if (reference := selected.owners.objects.get(Key("", uid))) is not None:
                self._look_up(reference, logs)
        self._stale = set()

    def _changed_owners(self, selected: BudgetPods) -> Iterable[str]:
        keys = self._owners.advance(selected.owners)
        return [*self._found, *selected.by_owner] if keys is None else [key.name for key in keys]

    def _readers_of_changes(self, resource: Resource, log: ChangeLog) -> Iterable[str]:
        keys = self._cursors[resource].advance(log, most=len(self._found))
        return self._found if keys is None else [uid for key in keys for uid in self._readers.get((resource, key.name), ())]

    def _look_up(self, reference: Object, logs: dict[Resource, _ScaleChanges]) -> None:
        uid, names = reference["uid"], list[Name]()

        def read(resource: Resource, wanted: Object) -> Object | None:
            names.append((resource, wanted["name"]))
            self._readers.setdefault(names[-1], set()).add(uid)
            found = logs[resource].objects.get(Key(self._namespace, wanted["name"]))
            return found if found is not None and found["metadata"]["uid"] == wanted["uid"] else None

        resource = OWNERS.get((reference["apiVersion"].rpartition("/")[0], reference["kind"]))
        owner = None if resource is None else read(resource, reference)
        above = controller_of(owner) if owner is not None and resource == REPLICA_SETS else None
        if above is not None and above["kind"] == "Deployment":
            owner = read(DEPLOYMENTS, above)
        scale = None if owner is None else (owner["metadata"]["uid"], owner["spec"].get("replicas", 1))
        self._found[uid] = scale, names
        self._count(scale, 1)
        self.others.put(uid, () if scale else ("custom" if resource is None else "missing",))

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
