"""The ledger of a DaemonSet: how each node stands and what is to be done there. Only a node that has changed is looked at again."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import datetime
from itertools import chain

from moorings_core.base.backoff import Backoff
from moorings_core.base.values.lenient import whole_number
from moorings_core.client.resources import NODES
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, annotations_of, is_deleting, name_of, spec_of

from . import daemonset_pods, deployment_rolling, pods
from .framework import View
from .framework.ledgers import ChangeLog, Follower
from .owned_pods import OwnedPods
from .tally import Tally

FAILURES = "moorings.dev/failures"
"""The annotation of a pod that replaces a failed one: how many failed before it, so that each next one waits twice as long"""
MAX_BACKOFF = 900.0


class NodeTraits(ChangeLog):
    """The changes of nodes that matter to DaemonSets."""

    @staticmethod
    def facts(obj: Object) -> object:
        """Return labels and taints."""
        return obj["metadata"].get("labels"), spec_of(obj).get("taints")


class DaemonNodes:
    """The nodes of one set by the tags of `DaemonNode`. digest: that of the template's revision."""

    def __init__(self, owner: Object, digest: str, owned: OwnedPods) -> None:
        self.owner, self.digest, self.owned = owner, digest, owned
        self.tally: Tally[str] = Tally()
        self._nodes = Follower()
        self._places: dict[str, tuple[bool, bool]] = {}
        self._pods: dict[str, dict[str, Object]] = {}
        self._stale: set[str] = set()

    def update(self, view: View, now: datetime) -> None:
        """Take in what has changed, and the time that has passed."""
        self._stale.update(chain(self._changed_nodes(view), self._changed_pods(view), self.tally.due(now)))
        view.expect_work(len(self._stale))
        for name in self._stale:
            node = self.node(name, now)
            self.tally.put(name, node.tags())
            self.tally.remind(name, now, min(node.waits, default=None))
        self._stale = set()

    def node(self, name: str, now: datetime) -> DaemonNode:
        """Look at one node."""
        found = sorted(self._pods.get(name, {}).values(), key=timestamps.created)
        return DaemonNode(self.owner, self.digest, self._places.get(name), found, now)

    def _changed_nodes(self, view: View) -> Iterator[str]:
        for old, new in self._nodes.changes(view.summary(NODES, "namespace", "", NodeTraits), view):
            name = name_of(new or old or {})
            self._places.pop(name, None)
            if new is not None:
                self._places[name] = daemonset_pods.may_run(self.owner, new)
            yield name

    def _changed_pods(self, view: View) -> Iterator[str]:
        for old, new in self.owned.changes(view):
            if old is not None:
                yield (name := daemonset_pods.node_of(old))
                del self._pods[name][name_of(old)]
                if not self._pods[name]:
                    del self._pods[name]
            if new is not None:
                yield (name := daemonset_pods.node_of(new))
                self._pods.setdefault(name, {})[name_of(new)] = new


class DaemonNode:
    """One node of a set. place: what `may_run` says, None for a node that is gone. found: its pods, oldest first."""

    def __init__(self, owner: Object, digest: str, place: tuple[bool, bool] | None, found: Sequence[Object], now: datetime) -> None:
        self._owner, self._digest, self._place, self._now = owner, digest, place, now
        self._min_ready, self._surges = owner["spec"].get("minReadySeconds", 0), bool(max_surge(owner, 1))
        self._pods = [pod for pod in found if not (pods.is_finished(pod) and is_deleting(pod))]
        self.alive = [pod for pod in self._pods if not is_deleting(pod)]
        self.doomed: list[Object] = []
        self.ended: list[Object] = []
        """Finished pods to delete"""
        self.failures: int | None = None
        """If a pod is to be created: how many failed before it"""
        self.waits = [wait for wait in (pods.until_available(found, self._min_ready, now),) if wait is not None]
        self._plan()

    def tags(self) -> Iterator[str]:
        """Yield what the node counts as: in the status, and in a rolling update."""
        if self.doomed or self.ended or self.failures is not None:
            yield "work"
        if self._place is not None and self._place[0]:
            yield from ("wanted", *self._status_tags(), *self._update_tags())
        elif self._place is not None and self._pods:
            yield "misscheduled"

    def _status_tags(self) -> Iterator[str]:
        if self._pods:
            tests = {"ready": pods.is_ready, "available": self._is_available, "updated": self._is_new}
            yield "scheduled"
            yield from (tag for tag, test in tests.items() if test(self._pods[0]))

    def _update_tags(self) -> Iterator[str]:
        if len(self.alive) > 1:
            yield "surging"
        if len(self.alive) == 1 and not self._is_new(self.alive[0]):
            yield "old" if self._is_available(self.alive[0]) else "old and unavailable"
        elif not any(map(self._is_available, self.alive)):
            yield "unavailable"

    def _plan(self) -> None:
        if self._place is None:
            self.doomed = [pod for pod in self.alive if not pod["spec"].get("nodeName")]
            return
        wanted, tolerated = self._place
        if not tolerated:
            self.doomed = self.alive
            return
        running = [pod for pod in self.alive if not pods.is_finished(pod)]
        if wanted and not self.alive and (self._surges or not self._pods):
            self.failures = 0
        self._replace([pod for pod in self.alive if pods.is_finished(pod)], alone=wanted and not running)
        self.doomed = self._surplus(running)

    def _replace(self, finished: Sequence[Object], *, alone: bool) -> None:
        """Replace failed pods, with exponential back-off."""
        for pod in finished:
            failures = _failures(pod)
            if (left := self._backoff(pod, failures)) > 0:
                self.waits.append(left)
                continue
            self.ended.append(pod)
            if alone and self.failures is None:
                self.failures = failures + 1 if pods.phase(pod) == "Failed" else 0

    def _backoff(self, pod: Object, failures: int) -> float:
        """Return the seconds until a failed pod may be replaced: none for the first, then 1, 2, 4 ... of them since it was made."""
        if pods.phase(pod) != "Failed" or not failures:
            return 0
        return Backoff(1, MAX_BACKOFF).delay(failures) - timestamps.since(pod["metadata"].get("creationTimestamp"), self._now)

    def _surplus(self, running: Sequence[Object]) -> list[Object]:
        """Return the surplus pods: the oldest is kept; with maxSurge, one old and one new."""
        if not self._surges:
            return sorted(running, key=lambda pod: (pods.phase(pod) == "Pending", timestamps.created(pod)))[1:]
        new, old = ([pod for pod in running if self._is_new(pod) is is_new] for is_new in (True, False))
        extra = [*new[1:], *old[1:]]
        if new and old and (not pods.is_ready(old[0]) or self._is_available(new[0])):
            extra.append(old[0])
        return extra

    def _is_new(self, pod: Object) -> bool:
        return daemonset_pods.is_updated(self._owner, pod, self._digest)

    def _is_available(self, pod: Object) -> bool:
        return pods.is_available(pod, self._min_ready, self._now)


def max_surge(owner: Object, nodes: int) -> int:
    """Return on how many of so many nodes a new pod may run beside the old one."""
    strategy = owner["spec"].get("updateStrategy") or {}
    if strategy.get("type", "RollingUpdate") != "RollingUpdate":
        return 0
    return deployment_rolling.scaled((strategy.get("rollingUpdate") or {}).get("maxSurge") or 0, nodes, round_up=True)


def _failures(pod: Object) -> int:
    """Return how many pods have failed before this one. Its node and its namespace's users can write any text there."""
    return max(whole_number(annotations_of(pod).get(FAILURES), 0), 0)
