"""The ledger of how many pods the owners of a disruption budget's pods want."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from moorings_core.base.scheme.kinds import Scheme
from moorings_core.client.resources import DEPLOYMENTS, REPLICA_SETS, REPLICATION_CONTROLLERS, STATEFUL_SETS
from moorings_core.ports.objects import Key, Object, Resource, uid_of

from .budget_custom_owners import cached_replicas, cached_target, lacks_replicas, replicas_in, scale_read
from .budget_pods import BudgetPods
from .controller_ref import controller_of
from .framework import LiveRead, View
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


def scale_facts(obj: Object) -> object:
    """Return what changes with an owner's scale. A custom kind has its replicas somewhere in the spec, which the generation follows.

    A conversion webhook may keep them in an annotation, if the stored version has no field for them.
    """
    metadata = obj["metadata"]
    return metadata["uid"], metadata.get("generation"), metadata.get("annotations"), controller_of(obj)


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
        self._unread: dict[str, LiveRead] = {}
        """The cached owners whose scale still takes a live read"""
        self._asked: set[str] = set()
        """Those of them that have not changed since before the read, so that its answer holds until they do"""
        self._scales: Counter[Scale] = Counter()
        self.replicas = 0
        """Of the owners in caches; a Deployment counts once"""
        self.others: Tally[str] = Tally()
        """The owners that are "missing" or have no replicas, and the "uncached" ones of other kinds"""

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
        if not self.others.count("missing"):
            self._take_answers(view)

    def _take_answers(self, view: View) -> None:
        view.expect_work(len(self._unread))
        for uid, read in list(self._unread.items()):
            if read not in view.answers:
                self._asked.add(uid)
            elif uid in self._asked:
                self._remember(uid, view.answers[read])
        self._unread = self._unread or {}  # iterating over an emptied dict takes as long as when it was full

    def _remember(self, uid: str, answer: object) -> None:
        replicas = replicas_in(answer, uid)
        if replicas is not None or lacks_replicas(answer):
            names = self._found[uid][1]
            self._forget(uid)
            self._note(uid, None if replicas is None else (uid, replicas), names, "missing")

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
            return found if found is not None and uid_of(found) == wanted["uid"] else None

        scale: Scale | None = None
        if resource := OWNERS.get((reference["apiVersion"].rpartition("/")[0], reference["kind"])):
            owner = read(resource, reference)
            above = controller_of(owner) if owner is not None and resource == REPLICA_SETS else None
            if above is not None and above["kind"] == "Deployment":
                owner = read(DEPLOYMENTS, above)
            scale = None if owner is None else (uid_of(owner), owner["spec"].get("replicas", 1))
        elif (target := self._other_kind(reference, view)) and (owner := read(target.resource, reference)):
            if (replicas := cached_replicas(target, owner)) is None:
                self._unread[uid] = scale_read(self._scheme, view, self._namespace, reference)
            else:
                scale = uid, replicas
        self._note(uid, scale, names, "missing" if resource else "uncached")

    def _note(self, uid: str, scale: Scale | None, names: list[Name], otherwise: str) -> None:
        for name in names:
            self._readers.setdefault(name, set()).add(uid)
        self._found[uid] = scale, names
        self._count(scale, 1)
        self.others.put(uid, () if scale else (otherwise,))

    def _forget(self, uid: str) -> None:
        scale, names = self._found.pop(uid, (None, []))
        self._unread.pop(uid, None)
        self._asked.discard(uid)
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
