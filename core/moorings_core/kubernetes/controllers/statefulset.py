"""StatefulSet: pods with ordinals, stable names and their own volumes, in order or in parallel (podManagementPolicy).

Source of behaviour: upstream pkg/controller/statefulset.
"""

import heapq
from collections.abc import Sequence
from datetime import datetime
from itertools import chain, groupby, islice

from moorings_core.client.resources import CONTROLLER_REVISIONS, PERSISTENT_VOLUME_CLAIMS, PODS, STATEFUL_SETS
from moorings_core.ports.client import Create, Patch
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object, is_deleting, labels_of, name_of, uid_of

from . import controller_history, deployment_rolling, pods, writes
from .controller_ref import ControllerRefManager, by_controller, own_key
from .framework import Intent, PendingEvent, Result, View, Watch, WorkKey
from .framework.ledgers import Ledgers
from .owned_pods import OwnedPods, adoption
from .statefulset_claims import StatefulSetClaims
from .statefulset_pods import NAME_LABEL, is_member, pod_of, start_of
from .statefulset_replicas import StatefulReplicas

REVISION_HASH = "controller.kubernetes.io/hash"
BURST = 500
"""How many ordinals one reconcile sees to, and how many pods it deletes"""


class StatefulSetController:
    """Keeps the pods of StatefulSets, and the claims of their volumes."""

    name = "statefulset-controller"

    def __init__(self) -> None:
        self._pods = ControllerRefManager(STATEFUL_SETS, PODS, is_member)
        self._revisions = ControllerRefManager(STATEFUL_SETS, CONTROLLER_REVISIONS)
        self._ledgers: Ledgers[StatefulReplicas] = Ledgers()

    def watches(self) -> Sequence[Watch]:
        """Reads its own kind, pods, claims and revisions."""
        owned = {"controller": by_controller}
        return (
            Watch(STATEFUL_SETS, own_key),
            Watch(PODS, self._pods.owners_of, owned),
            Watch(CONTROLLER_REVISIONS, self._revisions.owners_of, owned),
            Watch(PERSISTENT_VOLUME_CLAIMS, lambda view, old, new: ()),
        )

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Return the next step of a set."""
        owner = view.get(STATEFUL_SETS, key[1], key[0])
        if owner is None:
            self._ledgers.drop(key)
            return Result()
        revisions = self._revisions.claim(owner, view)
        if first := Result(reads=revisions.reads) if revisions.reads else adoption(self._pods.adopt(owner, view)):
            return first
        past = controller_history.history_of(owner, STATEFUL_SETS, revisions, view, REVISION_HASH)
        if past.present is None:
            return past.result
        update = name_of(past.present)
        basis = (uid_of(owner), {**owner["spec"], "replicas": None, "updateStrategy": None}, update)
        with self._ledgers.use(key, basis, lambda: StatefulReplicas(OwnedPods(self._pods, owner), update)) as replicas:
            replicas.update(owner, view, now)
        step = _Step(owner, replicas, past, view, now)
        step.do()
        released = self._pods.release(owner, replicas.owned.unselected.values())
        intents = [*past.result.intents, *released, *step.intents, *step.forget(), *writes.status(STATEFUL_SETS, owner, step.status())]
        return Result(intents, requeue_after=step.again)


class _Step:
    """One look at a set whose present revision is known."""

    def __init__(
        self, owner: Object, replicas: StatefulReplicas, past: controller_history.ControllerHistory, view: View, now: datetime
    ) -> None:
        assert past.present is not None
        self.owner, self.spec, self.now, self.past = owner, owner["spec"], now, past
        self.min_ready = self.spec.get("minReadySeconds", 0)
        self.monotonic: bool = self.spec.get("podManagementPolicy") != "Parallel"
        self.update = past.present
        named = {name_of(revision): revision for revision in (*past.old, self.update)}
        self.current = named.get(owner.get("status", {}).get("currentRevision", ""), self.update)
        self.claims = StatefulSetClaims(owner, view)
        self.replicas, self.pods, self.tally = replicas, replicas.pods, replicas.tally
        self.intents: list[Intent] = []
        self.again = self.tally.until_due(now)

    def do(self) -> None:
        """Bring pods and claims one step nearer to what is wanted."""
        if is_deleting(self.owner) or self._replicas():
            return
        for member in self.tally.members("unsettled condemned", reverse=True):
            self.intents += self.claims.settle(self.pods[member], member[0], condemned=True)
        if self.monotonic and self.tally.count("condemned"):
            self._condemn_last()
            return
        for member in islice(self.tally.members("staying condemned", reverse=True), BURST):
            self._delete(self.pods[member])
        if (self.spec.get("updateStrategy") or {}).get("type") != "OnDelete":
            self._roll()

    def _replicas(self) -> bool:
        """See to the ordinals that need it or hold others up, in order; return whether all else has to wait."""
        tags = ("work", "unsettled replica", *(("unavailable replica",) if self.monotonic else ()))
        seen_to = 0
        for member, _ in groupby(heapq.merge(self.replicas.vacant(), *map(self.tally.members, tags))):
            before = len(self.intents)
            if self._replica(member[0], self.pods.get(member)) and self.monotonic:
                return True
            seen_to += len(self.intents) > before
            if seen_to == BURST:
                self.again = 1.0  # changes of claims alone bring no reconcile
                return self.monotonic
        return False

    def _replica(self, number: int, pod: Object | None) -> bool:
        """See to the pod of a number; return whether those after it have to wait."""
        if pod is None:
            self._create(number)
            return True
        if pods.is_finished(pod):
            if not is_deleting(pod):
                self._delete(pod)
            return True
        if pods.phase(pod) == "Pending":
            self.intents += self.claims.missing(number)
        if self.monotonic and not self._is_available(pod):
            return True
        self.intents += self.claims.settle(pod, number, condemned=False)
        if labels_of(pod).get(NAME_LABEL) != name_of(pod):
            self._name(pod)
        return False

    def _condemn_last(self) -> None:
        """Take the highest pod away; an unavailable one only if no pod before it is unavailable."""
        last = next(self.tally.members("condemned", reverse=True))
        pod = self.pods[last]
        if not is_deleting(pod) and (self._is_available(pod) or last == next(self.tally.members("unavailable condemned"), last)):
            self._delete(pod)

    def _roll(self) -> None:
        """Replace pods of other revisions, the highest numbers first, as many at once as may be missing."""
        rolling, numbers = (self.spec.get("updateStrategy") or {}).get("rollingUpdate") or {}, self.replicas.numbers
        most = max(deployment_rolling.scaled(rolling.get("maxUnavailable") or 1, len(numbers), round_up=False), 1)
        missing = max(len(numbers) - self.tally.count("replica"), 0) + self.tally.count("unavailable replica")
        least = (numbers.start + rolling.get("partition", 0), "")
        broken = () if self.monotonic else self.tally.members("old and unavailable", least)
        whole = islice(self.tally.members("old", least, reverse=True), max(most - missing, 0))
        for member in islice(chain(broken, whole), BURST):
            self._delete(self.pods[member])

    def _create(self, number: int) -> None:
        if self.claims.are_stale(number):
            self.again = 1.0  # they go with a pod or set of before
            return
        revision = self.current if self._is_current(number) else self.update
        name = f"{name_of(self.owner)}-{number}"
        pod = pod_of(self.owner, controller_history.template(revision), number, name_of(revision))
        self.intents += self.claims.missing(number)
        self.intents.append(Intent(Create(PODS, pod), *self._told("create", "Create", name)))

    def _is_current(self, number: int) -> bool:
        """Whether a pod that is created again gets the previous revision: below the partition, or not yet updated."""
        strategy = self.spec.get("updateStrategy") or {}
        rolling, start = strategy.get("rollingUpdate"), start_of(self.owner)
        if rolling is not None:
            return number < start + int(rolling.get("partition", 0))
        updated = self.owner.get("status", {}).get("currentReplicas", 0)
        return strategy.get("type", "RollingUpdate") == "RollingUpdate" and number < start + int(updated)

    def _delete(self, pod: Object) -> None:
        done, failed = self._told("delete", "Delete", name_of(pod))
        self.intents.append(writes.delete(PODS, pod, done=done, failed=failed))

    def _name(self, pod: Object) -> None:
        metadata = pod["metadata"]
        patch = {"metadata": {"uid": metadata["uid"], "labels": {NAME_LABEL: metadata["name"]}}}
        self.intents.append(Intent(Patch(PODS, metadata["namespace"], metadata["name"], patch), ignored_errors=(NotFound,)))

    def _told(self, verb: str, reason: str, pod: str) -> tuple[PendingEvent, PendingEvent]:
        what = f"{verb} Pod {pod} in StatefulSet {name_of(self.owner)}"
        done = PendingEvent(self.owner, "Normal", f"Successful{reason}", f"{what} successful")
        return done, PendingEvent(self.owner, "Warning", f"Failed{reason}", f"{what} failed error: {{error}}")

    def _is_available(self, pod: Object) -> bool:
        return not is_deleting(pod) and pods.is_available(pod, self.min_ready, self.now)

    def forget(self) -> list[Intent]:
        """Delete revisions that are of no use any more."""
        live = set(+self.replicas.owned.revisions) | {name_of(self.current)}
        return controller_history.surplus(self.owner, self.past.old, live)

    def status(self) -> Object:
        """Return how the set stands, as of the pods that were seen."""
        names = {"currentRevision": name_of(self.current), "updateRevision": name_of(self.update)}
        counts = {
            "replicas": len(self.pods),
            "readyReplicas": self.tally.count("ready"),
            "availableReplicas": self.tally.count("available"),
            "currentReplicas": self.tally.count(("revision", names["currentRevision"])),
            "updatedReplicas": self.tally.count(("revision", names["updateRevision"])),
        }
        if counts["updatedReplicas"] == counts["readyReplicas"] == counts["replicas"] == len(self.replicas.numbers):
            counts["currentReplicas"], names["currentRevision"] = counts["updatedReplicas"], names["updateRevision"]
        old = self.owner.get("status", {})
        kept = {name: old[name] for name in ("conditions",) if name in old}
        reported = {name: number for name, number in counts.items() if number or name in ("replicas", "availableReplicas")}
        generation = {"observedGeneration": self.owner["metadata"].get("generation", 0)}
        return {**generation, **reported, **names, "collisionCount": old.get("collisionCount", 0), **kept}
