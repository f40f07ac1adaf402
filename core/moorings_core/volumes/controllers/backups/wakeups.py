"""The indexes and the queue of backup tasks, and which tasks a changed object wakes."""

from collections.abc import Iterable, Sequence

from moorings_core.base.component_helpers.volume_marks import filler_of
from moorings_core.client import resources
from moorings_core.client.resources import BACKUP_TASKS, VOLUME_BACKUPS, VOLUME_RESTORES
from moorings_core.kubernetes.controllers.framework import View, WorkKey
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Key, Object, Resource, is_deleting, key_of, status_of
from moorings_core.volumes.pod_pauses import request_of
from moorings_core.volumes.volume_backups import PENDING, is_finished, repository_key, task_owner

from .sets import OF_SET, set_key

UNFINISHED = "unfinished tasks of repository"
SERIES = "finished backups of claim"
CLAIM = resources.PERSISTENT_VOLUME_CLAIMS.kind


def is_about_to_begin(task: Object) -> bool:
    """Tasks are reconciled in batches, so one may not see yet that another has begun."""
    status = status_of(task)
    return is_pending(task) and not is_deleting(task) and (not status.get("message") or status.get("reason") == "Queued")


def is_pending(task: Object) -> bool:
    """Whether a task has not begun."""
    return bool(status_of(task).get("phase", PENDING) == PENDING)


def turn(task: Object) -> tuple[str, Key]:
    """Return the place of a task in its queue."""
    return timestamps.created(task), key_of(task)


def unfinished(task: Object) -> Iterable[str]:
    """Index function for UNFINISHED."""
    return () if is_finished(task) else ("/".join(repository_key(task)),)


def series(task: Object) -> Iterable[str]:
    """Index function for SERIES."""
    if task["kind"] != VOLUME_BACKUPS.kind or not is_finished(task):
        return ()
    spec = task["spec"]
    return ("/".join((*repository_key(task), key_of(task).namespace, spec["claimName"], (spec.get("schedule") or {}).get("uid", ""))),)


def unindexed(obj: Object) -> Iterable[str]:
    """Index function for an index that only shows that a kind is watched."""
    return ()


def of_task(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """Wake a task, its set, the next one in its queue, and the finished ones that it may replace."""
    task = new or old or {}
    yield _key(task)
    resource = BACKUP_TASKS[task["kind"]]
    if _milestones(old) != _milestones(new):
        yield from map(_key, view.by_index(resource, OF_SET, set_key(task)))
    if old is not None and (new is None or is_finished(new) or is_pending(old) != is_pending(new)):
        queued = filter(is_about_to_begin, view.by_index(resource, UNFINISHED, "/".join(repository_key(task))))
        yield from map(_key, sorted(queued, key=turn)[:1])
    if new is not None and old is not None and not is_finished(old):
        yield from ((*key_of(other), other["kind"]) for name in series(new) for other in view.by_index(VOLUME_BACKUPS, SERIES, name))


def _milestones(task: Object | None) -> object:
    """Return what the other backups of a set wait for."""
    status = status_of(task or {})
    report = status.get("mover") or {}
    return (
        task is None,
        status.get("phase"),
        status.get("capture"),
        [report.get(name) for name in ("checked", "readyRound", "cutRound", "storedRound")],
    )


def of_owned(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """The leader of a set also acts on the objects of its members."""
    obj = old or new or {}
    if owner := task_owner(obj):
        yield key_of(obj).namespace, owner["name"], owner["kind"]
        for task in _by_uid(view, VOLUME_BACKUPS, owner["uid"]):
            yield _key(min(view.by_index(VOLUME_BACKUPS, OF_SET, set_key(task)), key=lambda each: each["spec"]["claimName"]))


def of_pod(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """Wake the task of a mover, and the backup that pauses a pod."""
    yield from of_owned(view, old, new)
    for pod in filter(None, (old, new)):
        if request := request_of(pod):
            yield key_of(pod).namespace, request.backup, VOLUME_BACKUPS.kind


def of_claim(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """Wake the task that owns or fills a claim."""
    yield from of_owned(view, old, new)
    for claim in filter(None, (old, new)):
        if uid := filler_of(claim):
            yield *key_of(claim), CLAIM
            yield from map(_key, _by_uid(view, VOLUME_RESTORES, uid))


def _by_uid(view: View, resource: Resource, uid: str) -> Sequence[Object]:
    is_watched = resource in view.caches and view.caches[resource].has_index(OF_SET)
    return view.by_index(resource, "uid", uid) if is_watched else ()


def _key(task: Object) -> WorkKey:
    return *key_of(task), task["kind"]
