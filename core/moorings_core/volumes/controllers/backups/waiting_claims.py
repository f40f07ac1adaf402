"""Restores into claims that wait for their data. Such a claim is the user's: a restore only annotates it, and never deletes it.

From the first restore on, the claim is held, so that no agent of any release mounts its incomplete volume for a pod.
"""

from moorings_core.base.component_helpers.volume_marks import AWAITS_DATA, FILLING, HOLD, awaits_data, filler_of
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PODS, VOLUME_RESTORES
from moorings_core.kubernetes.controllers.framework import Intent, Result, View
from moorings_core.kubernetes.controllers.volumes.pv_claim_binder import SELECTED_NODE
from moorings_core.ports.objects import Key, Object, annotation_of, is_deleting, key_of
from moorings_core.volumes.controllers.mover_objects import BY_MOVE
from moorings_core.volumes.controllers.moves.state import patch
from moorings_core.volumes.volume_backups import PARTIAL_DATA, is_finished

from .state import POLL_SECONDS, TaskState


def target(state: TaskState) -> Object | None:
    """Return the restore's claim, if it waits for data."""
    claim = state.claim
    return claim if claim is not None and awaits_data(claim) and not is_deleting(claim) else None


def misfit(state: TaskState, claim: Object) -> str:
    """Return why a restore can't fill a waiting claim, or ""."""
    spec = claim["spec"]
    if state.spec.get("paths"):
        return "it waits for a whole backup"
    if spec.get("volumeMode", "Filesystem") != state.spec.get("volumeMode", "Filesystem"):
        return "its volumeMode is not that of the backup"
    if state.spec.get("storageClassName") not in (None, spec.get("storageClassName")):
        return f"it has the class {spec.get('storageClassName')}, which a restore does not change"
    if any(spec.get(field) for field in ("selector", "dataSource", "dataSourceRef")):
        return "it has a selector or a data source"
    return ""


def is_being_filled(claim: Object, view: View) -> bool:
    """Whether the last restore into a claim may still write."""
    uid = filler_of(claim)
    is_running = not all(map(is_finished, view.by_index(VOLUME_RESTORES, "uid", uid)))
    return is_running or bool(view.count(PODS, BY_MOVE, f"{key_of(claim).namespace}/{uid}"))


def take(state: TaskState, claim: Object) -> Intent:
    """Hold the claim for a restore, and have its volume provisioned."""
    node = {} if claim["spec"].get("volumeName") else {SELECTED_NODE: state.status["node"]}
    return _annotate(claim, {HOLD: f"{FILLING}{state.uid}", **node})


def note_partial_data(state: TaskState) -> list[Intent]:
    """Record on the claim that all files in its volume come from a restore."""
    claim = target(state)
    if claim is None or not state.report.get("begun") or annotation_of(claim, PARTIAL_DATA) == state.status["volume"]:
        return []
    return [_annotate(claim, {PARTIAL_DATA: state.status["volume"]})]


def release(claim: Object) -> Intent:
    """Make it an ordinary claim."""
    return _annotate(claim, dict.fromkeys((AWAITS_DATA, HOLD, PARTIAL_DATA)))


def reconcile(key: Key, view: View) -> Result:
    """Release a claim whose user has removed the annotation after a restore had begun."""
    claim = view.get(PERSISTENT_VOLUME_CLAIMS, key.name, key.namespace)
    if claim is None or not filler_of(claim) or awaits_data(claim):
        return Result()
    return Result(requeue_after=POLL_SECONDS) if is_being_filled(claim, view) else Result([release(claim)])


def _annotate(claim: Object, annotations: Object) -> Intent:
    return patch(PERSISTENT_VOLUME_CLAIMS, claim, {"metadata": {"annotations": annotations}})
