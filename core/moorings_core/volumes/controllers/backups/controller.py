"""The controller of VolumeBackups, VolumeRestores and RepositoryRequests, by (namespace, name, kind)."""

from collections.abc import Sequence
from datetime import datetime

from moorings_core.base.component_helpers.volume_marks import MOVE
from moorings_core.client import resources
from moorings_core.client.resources import BACKUP_REPOSITORIES, BACKUP_TASKS, NODES, PODS, VOLUME_BACKUPS, VOLUME_RESTORES
from moorings_core.kubernetes.controllers import pods, writes
from moorings_core.kubernetes.controllers.controller_ref import no_keys
from moorings_core.kubernetes.controllers.framework import Intent, Result, View, Watch, WorkKey
from moorings_core.kubernetes.controllers.volumes.attachdetach import claim_keys
from moorings_core.ports import conditions, timestamps
from moorings_core.ports.client import Create
from moorings_core.ports.errors import AlreadyExists
from moorings_core.ports.objects import Key, Object, Resource, is_deleting, labels_of, name_of, status_of
from moorings_core.ports.simulation import SIMULATED
from moorings_core.volumes.controllers.future_pods import WORKLOADS
from moorings_core.volumes.controllers.mover_objects import BY_CLAIM, BY_MOVE, made_by, mover_pod
from moorings_core.volumes.controllers.moves import placement
from moorings_core.volumes.controllers.moves.state import patch
from moorings_core.volumes.volume_backups import PENDING, PREPARING, is_finished, repository_key

from . import backup, pauses, restore, snapshots, waiting_claims, wakeups
from .sets import OF_SET, by_set, set_key
from .state import PARALLEL_TASKS, TaskState
from .wakeups import CLAIM, SERIES, UNFINISHED

PREPARE_SECONDS = 3600.0
"""Clouds need many minutes for the first snapshot of a large disk"""
SILENT_SECONDS = 300.0
"""How long a task waits for a node that is not Ready, or for an agent that never reports"""
HISTORY = 3
"""Finished VolumeBackup objects that are kept for a claim, repository and schedule"""
KEEP_SECONDS = {"RepositoryRequest": 600.0, "VolumeRestore": 86400.0}


class BackupTaskController:
    """Leads tasks. It learns of its kinds as of any custom ones, so that no other controller waits for their definitions."""

    name = "volumebackup-controller"

    def watches(self) -> Sequence[Watch]:
        """Reads the pods and claims of tasks, and what decides on their nodes."""
        quiet = (resources.PERSISTENT_VOLUMES, NODES, resources.CSI_NODES, resources.CSI_DRIVERS, resources.STORAGE_CLASSES)
        return (
            Watch(resources.PERSISTENT_VOLUME_CLAIMS, wakeups.of_claim, {BY_MOVE: made_by}),
            Watch(PODS, wakeups.of_pod, {BY_CLAIM: claim_keys, BY_MOVE: made_by, pauses.BY_PAUSE: pauses.by_pause}),
            Watch(resources.CSI_STORAGE_CAPACITIES, no_keys, {placement.BY_CLASS: placement.class_of_capacity}),
            *(Watch(resource, no_keys) for resource in (*quiet, *WORKLOADS)),
        )

    def adopt(self, resource: Resource) -> Watch | None:
        """Watch tasks, repositories and snapshots."""
        if resource in BACKUP_TASKS.values():
            return Watch(resource, wakeups.of_task, {UNFINISHED: wakeups.unfinished, SERIES: wakeups.series, OF_SET: by_set})
        if resource in snapshots.RESOURCES:
            return Watch(
                resource,
                wakeups.of_owned if resource.namespaced else no_keys,
                {BY_MOVE: made_by if resource.namespaced else wakeups.unindexed},
            )
        return Watch(resource, no_keys, {UNFINISHED: wakeups.unindexed}) if resource == BACKUP_REPOSITORIES else None

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Return the next step of a task."""
        resource = BACKUP_TASKS.get(key[2], VOLUME_RESTORES)
        is_watched = all(each in view.caches and view.caches[each].has_index(UNFINISHED) for each in (resource, BACKUP_REPOSITORIES))
        if not is_watched or (resource == VOLUME_BACKUPS and not snapshots.are_watched(view)):
            return Result(requeue_after=1.0)
        if key[2] == CLAIM:
            return waiting_claims.reconcile(Key(*key[:2]), view)
        task = view.get(resource, key[1], key[0])
        if task is not None and is_deleting(task):
            task = None
        if resource == VOLUME_BACKUPS and (withdrawals := pauses.withdraw(Key(*key[:2]), task, view)):
            return Result(withdrawals)
        if task is None:
            return Result()
        state = TaskState(task, view, now)
        if is_finished(task):
            return _clean_up(state)
        if resource == VOLUME_BACKUPS and (step := backup.follow_set(state)):
            return step
        if state.phase == PENDING:
            return _begin(state)
        if _is_node_gone(state):
            return state.fail("NodeLost", f"node {state.status['node']} is gone, or has not been Ready for {SILENT_SECONDS:g} s")
        return _prepare(state) if state.phase == PREPARING else _run(state)


def _begin(state: TaskState) -> Result:
    age = timestamps.since(state.task["metadata"]["creationTimestamp"], state.now)
    if state.repository is None:
        missing = f"BackupRepository {'/'.join(repository_key(state.task))} does not exist"
        return state.fail("RepositoryNotFound", missing) if age > SILENT_SECONDS else state.wait(missing)
    unfinished = state.view.by_index(state.resource, UNFINISHED, "/".join(repository_key(state.task)))
    # A new repository is created by one backup alone: two `restic init` at once would leave keys that don't match.
    is_new = state.resource == VOLUME_BACKUPS and not status_of(state.repository).get("id")
    limit = PARALLEL_TASKS * max(len(state.view.caches[NODES]), 1) if state.resource == VOLUME_RESTORES else PARALLEL_TASKS
    if len({set_key(task) for task in unfinished if not wakeups.is_pending(task)}) >= (1 if is_new else limit):
        return state.update(phase=PENDING, reason="Queued", message="waiting for other tasks of the repository")
    if state.status.get("reason") == "Queued":
        return state.update(reason="", message="", startTime=timestamps.stamp(state.now))
    if state.status.get("message") and timestamps.since(state.status.get("startTime") or _created(state), state.now) > PREPARE_SECONDS:
        return state.fail("TimedOut", f"it could not begin within {PREPARE_SECONDS:g} s: {state.status['message']}")
    earlier = [task for task in unfinished if wakeups.is_about_to_begin(task) and wakeups.turn(task) < wakeups.turn(state.task)]
    if earlier and (is_new or state.resource == VOLUME_RESTORES):  # a restore's node depends on those of earlier ones
        return state.do(())
    if state.resource == VOLUME_BACKUPS:
        return backup.begin(state)
    return restore.begin(state) if state.resource == VOLUME_RESTORES else _begin_request(state)


def _created(state: TaskState) -> str:
    return str(state.task["metadata"]["creationTimestamp"])


def _begin_request(state: TaskState) -> Result:
    ready = [node for node in state.view.all(NODES) if conditions.is_true(node, "Ready")]
    names = [name_of(node) for node in ready if SIMULATED not in labels_of(node)]
    if wanted := state.spec.get("nodeName"):
        return state.prepare(wanted) if wanted in names else state.fail("NodeLost", f"no Ready node is named {wanted}")
    return state.prepare(state.best_node(names)) if names else state.fail("NodeLost", "no node is Ready")


def _prepare(state: TaskState) -> Result:
    is_late = timestamps.since(state.status["startTime"], state.now) > PREPARE_SECONDS
    if is_late and not (state.resource == VOLUME_BACKUPS and backup.is_set_advancing(state, PREPARE_SECONDS)):
        return state.fail("TimedOut", f"it was not prepared within {PREPARE_SECONDS:g} s: {state.status.get('message')}")
    if state.resource == VOLUME_BACKUPS:
        return backup.prepare(state)
    return restore.prepare(state) if state.resource == VOLUME_RESTORES else state.run()


def _run(state: TaskState) -> Result:
    report = state.report
    if intents := _note_on_repository(state) or waiting_claims.note_partial_data(state):
        return state.do(intents)
    if report.get("failed"):
        return state.fail(report.get("reason") or "Failed", report.get("error", ""))
    if state.resource == VOLUME_BACKUPS:
        if report.get("done") and report.get("backups"):
            return backup.finish(state)
        lost, claims = backup.lost_source(state), backup.mounted_claims(state)
    elif state.resource == VOLUME_RESTORES:
        if report.get("done"):
            return restore.finish(state)
        lost, claims = restore.lost_target(state), restore.mounted_claims(state)
    elif report.get("done"):
        return state.complete("")
    else:
        lost, claims = "", []
    return state.fail("ClaimNotFound", lost) if lost else _keep_mover(state, claims)


def _note_on_repository(state: TaskState) -> list[Intent]:
    """Return the write that records the first use of a repository."""
    repository = state.repository
    if repository is None or not state.report.get("repositoryID") or status_of(repository).get("id"):
        return []
    return [
        patch(BACKUP_REPOSITORIES, repository, {"status": {"id": state.report["repositoryID"], "node": state.status["node"]}}, "status")
    ]


def _keep_mover(state: TaskState, claims: Sequence[str]) -> Result:
    if not state.movers:
        refusal = state.status.get("message", "")
        if state.resource == VOLUME_BACKUPS and refusal.startswith("waiting for the API") and "exceeded quota" not in refusal:
            advice = f"let the policy admit pods with the label {MOVE}"
            return state.fail("MoverRefused", f"{refusal.partition(': ')[2]}; {advice}")
        if refusal.startswith("waiting for the API") and timestamps.since(state.status["startTime"], state.now) > PREPARE_SECONDS:
            return state.fail("TimedOut", refusal)
        pod = mover_pod(state.metadata(state.status["pod"]), state.status["node"], claims)
        return state.do([Intent(Create(PODS, pod), ignored_errors=(AlreadyExists,))])
    (pod, *_) = state.movers
    if pods.is_finished(pod) and not is_deleting(pod):
        return state.do([writes.delete(PODS, pod)])
    if not state.report and timestamps.since(pod["metadata"]["creationTimestamp"], state.now) > SILENT_SECONDS:
        return state.fail("TimedOut", f"the agent of {state.status['node']} has not started the task: its release may not support backups")
    node = state.view.get(NODES, state.status["node"])
    if node and not conditions.is_true(node, "Ready"):
        return state.wait(f"waiting for node {name_of(node)}, which is not Ready")
    return state.wait(f"trying again after: {error}" if (error := state.report.get("error")) else "")


def _is_node_gone(state: TaskState) -> bool:
    node = state.view.get(NODES, state.status["node"])
    if node is None:
        return True
    ready: Object = next((each for each in status_of(node).get("conditions") or () if each["type"] == "Ready"), {})
    return ready.get("status") != "True" and timestamps.since(ready.get("lastTransitionTime"), state.now) > SILENT_SECONDS


def _clean_up(state: TaskState) -> Result:
    if deletions := [writes.delete(PODS, pod) for pod in state.movers if not is_deleting(pod)]:
        return Result(deletions)
    if state.resource == VOLUME_BACKUPS:
        series = state.view.by_index(VOLUME_BACKUPS, SERIES, next(iter(wakeups.series(state.task))))
        is_old = sum(timestamps.created(other) > timestamps.created(state.task) for other in series) >= HISTORY
        return Result(snapshots.remove(state) or ([writes.delete(VOLUME_BACKUPS, state.task)] if is_old else []))
    if state.resource == VOLUME_RESTORES and (step := restore.clean_up(state)):
        return step
    left = KEEP_SECONDS[state.resource.kind] - timestamps.since(state.status.get("completionTime"), state.now)
    return Result(requeue_after=left) if left > 0 else Result([writes.delete(state.resource, state.task)])
