"""ReplicaSet and ReplicationController: keep the desired number of pods of a template.

Source of behaviour: upstream pkg/controller/replicaset. Expectations are not needed here: the caches know our own writes.
"""

from collections.abc import Container, Sequence
from datetime import datetime
from itertools import islice

from moorings_core.client.resources import PODS, REPLICA_SETS, REPLICATION_CONTROLLERS
from moorings_core.ports import conditions, timestamps
from moorings_core.ports.client import Create
from moorings_core.ports.objects import Key, Object, Resource, is_deleting, key_of, name_of, uid_of

from . import pods, writes
from .controller_ref import ControllerRefManager, by_controller, controller_of, dependents_key, own_key, selector_of
from .framework import Intent, PendingEvent, Result, View, Watch, WorkKey, summarize
from .replica_counts import DeletionOrder, ReplicaCounts

BURST = 500  # pods made or deleted for one key in one tick, as upstream's burstReplicas
CANDIDATES = 256
"""A scale-down sorts so many pods, the first of `DeletionOrder`: in a larger set age and restarts decide only among those"""


class ReplicaSetController:
    """Keeps `spec.replicas` active pods and their count in the status; serves both kinds, which differ in their selector only."""

    def __init__(self, resource: Resource = REPLICA_SETS, name: str = "replicaset-controller") -> None:
        self._resource, self._name = resource, name
        self._pods = ControllerRefManager(resource, PODS)

    @property
    def name(self) -> str:
        """The name that signs Events."""
        return self._name

    def watches(self) -> Sequence[Watch]:
        """Reads its own kind and pods."""
        own = {"controller": by_controller}
        return (Watch(self._resource, own_key, own), Watch(PODS, self._pods.owners_of, {"controller": by_controller}))

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Create or delete pods to reach spec.replicas, and update the status."""
        owner = view.get(self._resource, key[1], key[0])
        if owner is None:
            return Result()
        adopted = self._pods.adopt(owner, view)
        if adopted.reads:
            return Result(reads=adopted.reads)
        labels = ((owner["spec"].get("template") or {}).get("metadata") or {}).get("labels") or {}
        criteria = (selector_of(owner), labels, owner["spec"].get("minReadySeconds", 0))
        own = view.summary(PODS, "controller", dependents_key(owner), ReplicaCounts, *criteria)
        counts = (own, summarize(adopted.owned, ReplicaCounts, *criteria))
        missing = 0 if is_deleting(owner) else _replicas(owner) - sum(each.active for each in counts)
        doomed = self._doomed(owner, min(-missing, BURST), adopted.owned, own.unselected, view, now) if missing < 0 else ()
        changes = [*self._create(owner, missing, view), *(writes.delete_pod(owner, pod) for pod in doomed)]
        status = writes.status(self._resource, owner, self._status(owner, counts, view, now))
        return Result(
            [*self._pods.release(owner, own.unselected.values()), *adopted.intents, *changes, *status],
            requeue_after=min((wait for each in counts if (wait := each.until_available(now)) is not None), default=None),
        )

    @staticmethod
    def _create(owner: Object, missing: int, view: View) -> list[Intent]:
        if missing <= 0:
            return []
        pod = pods.from_template(owner["spec"]["template"], owner, f"{name_of(owner)}-")
        done = PendingEvent(owner, "Normal", "SuccessfulCreate", "Created pod: {name}")
        intent = Intent(Create(PODS, pod), done, PendingEvent(owner, "Warning", "FailedCreate", "Error creating: {error}"))
        return [intent] * min(missing, 1 if view.errors else BURST)  # what was refused is tried by one, not by hundreds

    def _doomed(
        self, owner: Object, count: int, adopted: Sequence[Object], released: Container[Key], view: View, now: datetime
    ) -> Sequence[Object]:
        """Return the pods to delete. Those of the other revisions of a Deployment crowd nodes as ours do."""
        reference = controller_of(owner)
        siblings = view.by_index(self._resource, "controller", by_controller(owner)[0]) if reference else (owner,)
        orders = {uid_of(each): view.summary(PODS, "controller", dependents_key(each), DeletionOrder) for each in siblings}
        first = islice((pod for pod in orders[uid_of(owner)] if key_of(pod) not in released), max(count, CANDIDATES))
        candidates = [*first, *filter(pods.is_active, adopted)]
        return pods.in_deletion_order(candidates, lambda node: sum(order.on_node[node] for order in orders.values()), now)[:count]

    def _status(self, owner: Object, parts: Sequence[ReplicaCounts], view: View, now: datetime) -> Object:
        old = owner.get("status", {})
        counts: Object = {
            "replicas": sum(each.active for each in parts),
            "fullyLabeledReplicas": sum(each.fully_labeled for each in parts),
            "readyReplicas": sum(each.ready for each in parts),
            "availableReplicas": sum(each.available(now) for each in parts),
        }
        if self._resource == REPLICA_SETS:
            counts["terminatingReplicas"] = sum(each.terminating for each in parts)
        new: Object = {name: number for name, number in counts.items() if number or name in ("replicas", "terminatingReplicas")}
        new["observedGeneration"] = owner["metadata"].get("generation", 0)
        failure = self._failure(owner, counts["replicas"], view, now)
        kept = conditions.without(old.get("conditions") or (), "ReplicaFailure")
        if failure or kept:
            new["conditions"] = conditions.put(old.get("conditions") or (), failure) if failure else kept
        return new

    @staticmethod
    def _failure(owner: Object, active: int, view: View, now: datetime) -> Object | None:
        """Return the ReplicaFailure condition while creating or deleting pods fails."""
        refusals = [error for error in view.errors if error.reason not in ("Conflict", "NotFound")]
        if not refusals or active == _replicas(owner):
            return None
        reason = "FailedCreate" if active < _replicas(owner) else "FailedDelete"
        condition = {"type": "ReplicaFailure", "status": "True", "reason": reason, "message": str(refusals[0])}
        return {**condition, "lastTransitionTime": timestamps.stamp(now)}


def replication_controllers() -> ReplicaSetController:
    """Return the controller for ReplicationControllers."""
    return ReplicaSetController(REPLICATION_CONTROLLERS, "replication-controller")


def _replicas(owner: Object) -> int:
    return int(owner["spec"].get("replicas", 1))
