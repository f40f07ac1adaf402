"""Deployment: rolls out ReplicaSets of successive templates by RollingUpdate or Recreate.

Sizes come from controllers/deployment_rolling.py, the status from controllers/deployment_progress.py; here are the steps.
Each reconcile does one step of upstream's sync (pkg/controller/deployment): the caches include our writes, so the next step sees them.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime

from moorings_core.client.resources import DEPLOYMENTS, PODS, REPLICA_SETS
from moorings_core.ports.client import Create, Update
from moorings_core.ports.errors import AlreadyExists, NotFound
from moorings_core.ports.objects import Object, annotations_of, is_deleting, name_of, namespace_of

from . import deployment_progress, deployment_revisions, deployment_rolling, pods, writes
from .controller_ref import ControllerRefManager, by_controller, controller_of, dependents_key, is_controlled_by, own_key, selector_of
from .deployment_rolling import ReplicaSets, SizedReplicaSet
from .framework import Intent, LiveRead, PendingEvent, Result, View, Watch, WorkKey


class DeploymentController:
    """Brings the pods of a Deployment to its template, within surge and unavailability."""

    name = "deployment-controller"

    def __init__(self) -> None:
        self._sets = ControllerRefManager(DEPLOYMENTS, REPLICA_SETS)

    def watches(self) -> Sequence[Watch]:
        """Reads deployments, their sets, and pods (Recreate waits for the old ones to be gone)."""
        return (
            Watch(DEPLOYMENTS, own_key),
            Watch(REPLICA_SETS, self._sets.owners_of, {"controller": by_controller}),
            Watch(PODS, self._of_gone_pod, {"controller": by_controller}),
        )

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Return the next step of the rollout, and the status."""
        deployment = view.get(DEPLOYMENTS, key[1], key[0])
        if deployment is None:
            return Result()
        if not selector_of(deployment):
            said = "This deployment is selecting all pods. A non-empty selector is required."
            return Result(events=[PendingEvent(deployment, "Warning", "SelectingAll", said)])
        claim = self._sets.claim(deployment, view)
        if claim.reads:
            return Result(reads=claim.reads)
        if claim.intents:
            return Result(claim.intents)
        sets = deployment_revisions.split_replica_sets(deployment, claim.owned)
        if is_deleting(deployment):
            return self._told(deployment, sets, now, [])
        noted = deployment_progress.note_pause(deployment, deployment_progress.note_new(deployment, sets, now), now)
        if intents := [*writes.status(DEPLOYMENTS, deployment, noted)] or deployment_revisions.renumber(deployment, sets):
            return Result(intents)
        recreate = (deployment["spec"].get("strategy") or {}).get("type") == "Recreate"
        scaling = deployment_rolling.is_scaling(deployment, sets) and not (recreate and len(sets.active()) > 1)
        if deployment["spec"].get("paused") or scaling:
            return self._scale(deployment, sets, now)
        if recreate:
            return self._recreate(deployment, sets, view, now)
        return self._roll(deployment, sets, view, now)

    def _scale(self, deployment: Object, sets: ReplicaSets, now: datetime) -> Result:
        deployment_rolling.scale(deployment, sets)
        cleaned = _clean_up(deployment, sets) if deployment["spec"].get("paused") else []
        return self._told(deployment, sets, now, [*_resize(deployment, sets), *cleaned], rolling=False)

    def _roll(self, deployment: Object, sets: ReplicaSets, view: View, now: datetime) -> Result:
        if sets.new is None:
            return self._begin(deployment, sets, view, now)
        if not deployment_rolling.grow_new(deployment, sets):
            deployment_rolling.shrink_old(deployment, sets)
        return self._finish(deployment, sets, now)

    def _recreate(self, deployment: Object, sets: ReplicaSets, view: View, now: datetime) -> Result:
        old = [each for each in sets.old if each.replicas]
        if old:
            for each in old:
                each.replicas = 0
            return self._told(deployment, sets, now, _resize(deployment, sets))
        if any(view.summary(PODS, "controller", dependents_key(old_set.obj), _Unfinished).count for old_set in sets.old):
            return self._told(deployment, sets, now, [])  # a pod that is still going counts until it is gone
        if sets.new is None:
            return self._begin(deployment, sets, view, now)
        sets.new.replicas = deployment_rolling.wanted(deployment)
        return self._finish(deployment, sets, now)

    def _finish(self, deployment: Object, sets: ReplicaSets, now: datetime) -> Result:
        resized = _resize(deployment, sets)
        complete = not resized and deployment_progress.is_complete(deployment, deployment.get("status", {}))
        return self._told(deployment, sets, now, [*resized, *(_clean_up(deployment, sets) if complete else [])])

    def _begin(self, deployment: Object, sets: ReplicaSets, view: View, now: datetime) -> Result:
        """Create the set of the current template. An existing set of that name with another one is a hash collision: count it and retry."""
        made = deployment_revisions.new_set(deployment, sets)
        question = LiveRead(REPLICA_SETS, namespace_of(made), name_of(made))
        if any(isinstance(error, AlreadyExists) for error in view.errors):
            answer = view.answers.get(question)
            if answer is None:
                return Result(reads=[question])
            if isinstance(answer, dict) and not _is_ours(deployment, answer):
                status = dict(deployment.get("status", {}))
                status["collisionCount"] = status.get("collisionCount", 0) + 1
                return Result(writes.status(DEPLOYMENTS, deployment, status))
        size, name = made["spec"]["replicas"], name_of(made)
        said = f"Scaled up replica set {name} from 0 to {size}"
        done = PendingEvent(deployment, "Normal", "ScalingReplicaSet", said) if size else None
        failed = PendingEvent(deployment, "Warning", "ReplicaSetCreateError", f'Failed to create new replica set "{name}": {{error}}')
        refused = [error for error in view.errors if not isinstance(error, AlreadyExists)]
        status = deployment_progress.began(deployment, name, str(refused[0]) if refused else "", now)
        if status != deployment.get("status", {}) and refused:
            return Result([Intent(Create(REPLICA_SETS, made), done, failed), *writes.status(DEPLOYMENTS, deployment, status)])
        return Result([Intent(Create(REPLICA_SETS, made), done, failed)])

    @staticmethod
    def _told(deployment: Object, sets: ReplicaSets, now: datetime, intents: Sequence[Intent], rolling: bool = True) -> Result:
        status = deployment_progress.status_of(deployment, sets, now, rolling=rolling)
        return Result(
            [*intents, *writes.status(DEPLOYMENTS, deployment, status)],
            requeue_after=deployment_progress.next_check(deployment, status, now),
        )

    def _of_gone_pod(self, view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
        """A pod matters to us only by being gone or finished: an old one of a Recreate may have been the last."""
        if old is None or (new is not None and not pods.is_finished(new)):
            return
        reference = controller_of(old)
        for owner in view.by_index(REPLICA_SETS, "uid", reference["uid"]) if reference else ():
            yield from self._sets.owners_of(view, None, owner)


class _Unfinished:
    """Summary: how many pods have not ended."""

    count = 0

    def add(self, pod: Object) -> None:
        self.count += not pods.is_finished(pod)

    def remove(self, pod: Object) -> None:
        self.count -= not pods.is_finished(pod)


def _resize(deployment: Object, sets: ReplicaSets) -> list[Intent]:
    return [intent for each in sets.all() for intent in _resized(deployment, each)]


def _resized(deployment: Object, each: SizedReplicaSet) -> list[Intent]:
    before = each.obj["spec"].get("replicas", 1)
    annotations = {**annotations_of(each.obj), **deployment_rolling.size_annotations(deployment)}
    stale = each.active_or_changed and annotations != annotations_of(each.obj)
    if each.replicas == before and not (stale and each.touched):
        return []
    metadata = {**each.obj["metadata"], "annotations": annotations}
    changed = {**each.obj, "metadata": metadata, "spec": {**each.obj["spec"], "replicas": each.replicas}}
    way = "up" if each.replicas > before else "down"
    said = f"Scaled {way} replica set {metadata['name']} from {before} to {each.replicas}"
    done = PendingEvent(deployment, "Normal", "ScalingReplicaSet", said) if each.replicas != before else None
    return [Intent(Update(REPLICA_SETS, changed), done, ignored_errors=(NotFound,))]


def _clean_up(deployment: Object, sets: ReplicaSets) -> list[Intent]:
    """Delete the oldest revisions beyond revisionHistoryLimit, of those that are empty and seen to be."""
    limit = deployment["spec"].get("revisionHistoryLimit")
    if limit is None:
        return []
    old = [each.obj for each in sets.old if not is_deleting(each.obj)]
    surplus = sorted(old, key=deployment_revisions.number)[: max(len(old) - limit, 0)]
    return [writes.delete(REPLICA_SETS, obj) for obj in surplus if _is_empty(obj)]


def _is_empty(obj: Object) -> bool:
    status = obj.get("status", {})
    seen = status.get("observedGeneration", 0) >= obj["metadata"].get("generation", 0)
    return seen and not status.get("replicas") and not obj["spec"].get("replicas", 1)


def _is_ours(deployment: Object, found: Object) -> bool:
    return is_controlled_by(found, deployment) and deployment_revisions.same_template(found, deployment)
