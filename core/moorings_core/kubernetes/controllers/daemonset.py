"""DaemonSet: one pod on each eligible node. Source of behaviour: upstream pkg/controller/daemon."""

from collections.abc import Iterable, Sequence
from datetime import datetime
from itertools import chain, islice

from moorings_core.client.resources import CONTROLLER_REVISIONS, DAEMON_SETS, NODES, PODS
from moorings_core.ports.client import Create
from moorings_core.ports.objects import Object, annotations_of, is_deleting, key_of, name_of, namespace_of, uid_of

from . import controller_history, daemonset_pods, deployment_rolling, pods, writes
from .controller_ref import ControllerRefManager, by_controller, own_key
from .daemonset_nodes import FAILURES, DaemonNodes, NodeTraits, max_surge
from .framework import Intent, PendingEvent, Result, View, Watch, WorkKey
from .framework.ledgers import Ledgers
from .owned_pods import OwnedPods, adoption

BURST = 250


class DaemonSetController:
    """Keeps the pods of DaemonSets."""

    name = "daemonset-controller"

    def __init__(self) -> None:
        self._pods = ControllerRefManager(DAEMON_SETS, PODS)
        self._revisions = ControllerRefManager(DAEMON_SETS, CONTROLLER_REVISIONS)
        self._ledgers: Ledgers[DaemonNodes] = Ledgers()

    def watches(self) -> Sequence[Watch]:
        """Reads its own kind, pods, nodes and revisions."""
        owned = {"controller": by_controller}
        return (
            Watch(DAEMON_SETS, own_key),
            Watch(PODS, self._pods.owners_of, owned),
            Watch(NODES, _all_where_it_matters),
            Watch(CONTROLLER_REVISIONS, self._revisions.owners_of, owned),
        )

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Return the next step of a set."""
        owner = view.get(DAEMON_SETS, key[1], key[0])
        if owner is None or is_deleting(owner):
            self._ledgers.drop(key)
            return Result()
        revisions = self._revisions.claim(owner, view)
        if first := Result(reads=revisions.reads) if revisions.reads else adoption(self._pods.adopt(owner, view)):
            return first
        past = controller_history.history_of(owner, DAEMON_SETS, revisions, view, controller_history.HASH)
        if past.present is None:
            return past.result
        digest = str(past.present["metadata"]["labels"][controller_history.HASH])
        basis = (uid_of(owner), owner["spec"], owner["metadata"].get("annotations"), digest)
        with self._ledgers.use(key, basis, lambda: DaemonNodes(owner, digest, OwnedPods(self._pods, owner))) as nodes:
            nodes.update(view, now)
        step = _Step(owner, nodes, 1 if view.errors else BURST, now)
        step.do()
        kept = {name_of(r) for r in past.old if nodes.owned.revisions[r["metadata"]["labels"].get(controller_history.HASH)]}
        released, forgotten = self._pods.release(owner, nodes.owned.unselected.values()), controller_history.surplus(owner, past.old, kept)
        intents = [*past.result.intents, *released, *step.intents, *forgotten, *writes.status(DAEMON_SETS, owner, step.status())]
        return Result(intents, step.events, requeue_after=nodes.tally.until_due(now))


class _Step:
    """One look at a set. most: how many pods it creates and deletes."""

    def __init__(self, owner: Object, nodes: DaemonNodes, most: int, now: datetime) -> None:
        self.owner, self.nodes, self.most, self.now = owner, nodes, most, now
        self.strategy = owner["spec"].get("updateStrategy") or {}
        self.intents: list[Intent] = []
        self.events: list[PendingEvent] = []

    def do(self) -> None:
        """Create and delete pods so that each eligible node has one; after that, update old ones."""
        for name in islice(self.nodes.tally.members("work"), self.most):
            node = self.nodes.node(name, self.now)
            self.events += [_ended(self.owner, pod, name) for pod in node.ended]
            self._delete(node.ended)
            if node.failures is not None:
                self._create(name, node.failures)
            self._delete(node.doomed)
        if not self.intents and self.strategy.get("type", "RollingUpdate") == "RollingUpdate":
            self._roll()
        self.intents = self.intents[: self.most]

    def _roll(self) -> None:
        """Rolling update: delete old pods first within maxUnavailable, or create new ones alongside them within maxSurge."""
        tally, rolling = self.nodes.tally, self.strategy.get("rollingUpdate") or {}
        surge = max_surge(self.owner, tally.count("wanted"))
        missing = deployment_rolling.scaled(rolling.get("maxUnavailable", 1), tally.count("wanted"), round_up=True)
        room = surge - tally.count("surging") if surge else (missing or 1) - tally.count("unavailable")
        for name in islice(chain(tally.members("old and unavailable"), islice(tally.members("old"), max(room, 0))), self.most):
            if surge:
                self._create(name)
            else:
                self._delete(self.nodes.node(name, self.now).alive)

    def _create(self, node: str, failures: int = 0) -> None:
        pod = daemonset_pods.pod_for(self.owner, node, self.nodes.digest)
        if failures:
            pod["metadata"]["annotations"] = {**annotations_of(pod), FAILURES: str(failures)}
        done = PendingEvent(self.owner, "Normal", "SuccessfulCreate", "Created pod: {name}")
        self.intents.append(Intent(Create(PODS, pod), done, PendingEvent(self.owner, "Warning", "FailedCreate", "Error creating: {error}")))

    def _delete(self, doomed: Iterable[Object]) -> None:
        self.intents.extend(writes.delete_pod(self.owner, pod) for pod in doomed)

    def status(self) -> Object:
        """Return how the set stands, as of the pods that were seen."""
        count = self.nodes.tally.count
        always = {
            "currentNumberScheduled": count("scheduled"),
            "desiredNumberScheduled": count("wanted"),
            "numberMisscheduled": count("misscheduled"),
            "numberReady": count("ready"),
        }
        counts = {
            "updatedNumberScheduled": count("updated"),
            "numberAvailable": count("available"),
            "numberUnavailable": count("wanted") - count("available"),
        }
        old = self.owner.get("status", {})
        kept = {name: old[name] for name in ("collisionCount", "conditions") if name in old}
        generation = {"observedGeneration": self.owner["metadata"].get("generation", 0)}
        return {**always, **{name: number for name, number in counts.items() if number}, **generation, **kept}


def _ended(owner: Object, pod: Object, node: str) -> PendingEvent:
    name = f"{namespace_of(pod)}/{name_of(pod)}"
    if pods.phase(pod) == "Failed":
        return PendingEvent(owner, "Warning", "FailedDaemonPod", f"Found failed daemon pod {name} on node {node}, will try to kill it")
    return PendingEvent(owner, "Normal", "SucceededDaemonPod", f"Found succeeded daemon pod {name} on node {node}, will try to delete it")


def _all_where_it_matters(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """All sets depend on a node's existence, labels and taints; none on its heartbeats."""
    if old is None or new is None or NodeTraits.facts(old) != NodeTraits.facts(new):
        return [key_of(owner) for owner in view.all(DAEMON_SETS)]
    return ()
