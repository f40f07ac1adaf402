"""The controller of VolumeBackups, VolumeRestores and RepositoryRequests, by (namespace, name, kind)."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from datetime import datetime

from moorings_core.client import resources
from moorings_core.client.resources import BACKUP_REPOSITORIES, BACKUP_TASKS, NODES, PODS, VOLUME_BACKUPS, VOLUME_RESTORES
from moorings_core.component_helpers.volume_backups import PENDING, PREPARING, is_finished, repository_key, task_owner
from moorings_core.controllers import conditions, pods, timestamps, writes
from moorings_core.controllers.framework import Intent, Result, View, Watch, WorkKey
from moorings_core.controllers.volumes.attachdetach import claim_keys
from moorings_core.controllers.volumes.mover_objects import BY_CLAIM, BY_MOVE, made_by, mover_pod
from moorings_core.controllers.volumes.moves import placement
from moorings_core.controllers.volumes.moves.state import patch
from moorings_core.ports.client import Create
from moorings_core.ports.errors import AlreadyExists
from moorings_core.ports.objects import Object, Resource, is_deleting, key_of, name_of
from moorings_core.ports.simulation import SIMULATED

from . import backup, restore
from .state import TaskState

UNFINISHED, SERIES = "unfinished tasks of repository", "finished backups of claim"
PARALLEL_TASKS = 3
"""Backups, restores and requests that run at once, of each kind, for one repository"""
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
            Watch(resources.PERSISTENT_VOLUME_CLAIMS, _of_owned),
            Watch(PODS, _of_owned, {BY_CLAIM: claim_keys, BY_MOVE: made_by}),
            Watch(resources.CSI_STORAGE_CAPACITIES, _nothing, {placement.BY_CLASS: placement.class_of_capacity}),
            *(Watch(resource, _nothing) for resource in quiet),
        )

    def adopt(self, resource: Resource) -> Watch | None:
        """Watch tasks and repositories."""
        if resource in BACKUP_TASKS.values():
            return Watch(resource, _of_task, {UNFINISHED: _unfinished, SERIES: _series})
        return Watch(resource, _nothing, {UNFINISHED: lambda repository: ()}) if resource == BACKUP_REPOSITORIES else None

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Return the next step of a task."""
        resource = BACKUP_TASKS[key[2]]
        if not all(each in view.caches and view.caches[each].has_index(UNFINISHED) for each in (resource, BACKUP_REPOSITORIES)):
            return Result(requeue_after=1.0)
        task = view.get(resource, key[1], key[0])
        if task is None or is_deleting(task):
            return Result()
        state = TaskState(task, view, now)
        if is_finished(task):
            return _clean_up(state)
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
    is_new = state.resource == VOLUME_BACKUPS and not (state.repository.get("status") or {}).get("id")
    if sum((task.get("status") or {}).get("phase", PENDING) != PENDING for task in unfinished) >= (1 if is_new else PARALLEL_TASKS):
        return state.update(phase=PENDING, reason="Queued", message="waiting for other tasks of the repository")
    if state.status.get("reason") == "Queued":
        return state.update(reason="", message="", startTime=timestamps.stamp(state.now))
    if state.status.get("message") and timestamps.since(state.status.get("startTime") or _created(state), state.now) > PREPARE_SECONDS:
        return state.fail("TimedOut", f"it could not begin within {PREPARE_SECONDS:g} s: {state.status['message']}")
    if is_new and any(_is_about_to_begin(task) and timestamps.created(task) < timestamps.created(state.task) for task in unfinished):
        return state.do(())
    if state.resource == VOLUME_BACKUPS:
        return backup.begin(state)
    return restore.begin(state) if state.resource == VOLUME_RESTORES else _begin_request(state, state.repository)


def _created(state: TaskState) -> str:
    return str(state.task["metadata"]["creationTimestamp"])


def _is_about_to_begin(task: Object) -> bool:
    """Tasks are reconciled in batches, so one may not see yet that another has begun."""
    status = task.get("status") or {}
    return not status.get("message") or status.get("reason") == "Queued"


def _begin_request(state: TaskState, repository: Object) -> Result:
    ready = [node for node in state.view.all(NODES) if conditions.is_true(node, "Ready")]
    names = [name_of(node) for node in ready if SIMULATED not in (node["metadata"].get("labels") or {})]
    if wanted := state.spec.get("nodeName"):
        return state.prepare(wanted) if wanted in names else state.fail("NodeLost", f"no Ready node is named {wanted}")
    usual = (repository.get("status") or {}).get("node")
    return state.prepare(usual if usual in names else min(names)) if names else state.fail("NodeLost", "no node is Ready")


def _prepare(state: TaskState) -> Result:
    if timestamps.since(state.status["startTime"], state.now) > PREPARE_SECONDS:
        return state.fail("TimedOut", f"it was not prepared within {PREPARE_SECONDS:g} s: {state.status.get('message')}")
    if state.resource == VOLUME_BACKUPS:
        return backup.prepare(state)
    return restore.prepare(state) if state.resource == VOLUME_RESTORES else state.run()


def _run(state: TaskState) -> Result:
    report, repository = state.report, state.repository
    if repository is not None and report.get("repositoryID") and not (repository.get("status") or {}).get("id"):
        first_use = {"status": {"id": report["repositoryID"], "node": state.status["node"]}}
        return state.do([patch(BACKUP_REPOSITORIES, repository, first_use, "status")])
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


def _keep_mover(state: TaskState, claims: Sequence[str]) -> Result:
    if not state.movers:
        refusal = state.status.get("message", "")
        if refusal.startswith("waiting for the API") and timestamps.since(state.status["startTime"], state.now) > PREPARE_SECONDS:
            return state.fail("TimedOut", refusal)
        pod = mover_pod(state.metadata(state.status["pod"]), state.status["node"], claims)
        return state.do([Intent(Create(PODS, pod), ignored_errors=(AlreadyExists,))])
    (pod, *_) = state.movers
    if pods.is_finished(pod) and not is_deleting(pod):
        return state.do([writes.delete(PODS, pod)])
    if not state.report and timestamps.since(pod["metadata"]["creationTimestamp"], state.now) > SILENT_SECONDS:
        return state.fail("TimedOut", f"the agent of {state.status['node']} has not started the task: its release may not support backups")
    return state.wait(f"trying again after: {error}" if (error := state.report.get("error")) else "")


def _is_node_gone(state: TaskState) -> bool:
    node = state.view.get(NODES, state.status["node"])
    if node is None:
        return True
    ready: Object = next((each for each in (node.get("status") or {}).get("conditions") or () if each["type"] == "Ready"), {})
    return ready.get("status") != "True" and timestamps.since(ready.get("lastTransitionTime"), state.now) > SILENT_SECONDS


def _clean_up(state: TaskState) -> Result:
    if deletions := [writes.delete(PODS, pod) for pod in state.movers if not is_deleting(pod)]:
        return Result(deletions)
    if state.resource == VOLUME_BACKUPS:
        series = state.view.by_index(VOLUME_BACKUPS, SERIES, next(iter(_series(state.task))))
        is_old = sum(timestamps.created(other) > timestamps.created(state.task) for other in series) >= HISTORY
        return backup.clean_up(state) or Result([writes.delete(VOLUME_BACKUPS, state.task)] if is_old else [])
    if state.resource == VOLUME_RESTORES and (step := restore.clean_up(state)):
        return step
    left = KEEP_SECONDS[state.resource.kind] - timestamps.since(state.status.get("completionTime"), state.now)
    return Result(requeue_after=left) if left > 0 else Result([writes.delete(state.resource, state.task)])


def _unfinished(task: Object) -> Iterable[str]:
    return () if is_finished(task) else ("/".join(repository_key(task)),)


def _series(task: Object) -> Iterable[str]:
    if task["kind"] != VOLUME_BACKUPS.kind or not is_finished(task):
        return ()
    spec = task["spec"]
    return ("/".join((*repository_key(task), spec["claimName"], (spec.get("schedule") or {}).get("uid", ""))),)


def _nothing(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    return ()


def _of_task(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    task = new or old or {}
    yield *key_of(task), task["kind"]
    if new is not None and old is not None and not is_finished(old):
        yield from ((*key_of(other), other["kind"]) for series in _series(new) for other in view.by_index(VOLUME_BACKUPS, SERIES, series))


def _of_owned(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    obj = old or new or {}
    owner = task_owner(obj)
    return [(obj["metadata"]["namespace"], owner["name"], owner["kind"])] if owner else []
