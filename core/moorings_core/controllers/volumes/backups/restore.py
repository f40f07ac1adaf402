"""The steps of a VolumeRestore. Its claim has the final name from the start, and is held until the data is complete."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable

from moorings_core.client.resources import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, STORAGE_CLASSES, VOLUME_RESTORES
from moorings_core.component_helpers.pod_references import claims
from moorings_core.component_helpers.storage_class import is_default
from moorings_core.component_helpers.volume_backups import FAILED
from moorings_core.component_helpers.volume_moves import HOLD, MOVE, is_mover
from moorings_core.controllers import pods, timestamps, writes
from moorings_core.controllers.framework import Result, View
from moorings_core.controllers.volumes.mover_objects import create_held_claim
from moorings_core.controllers.volumes.moves.placement import ZONE, node_for_new_volume
from moorings_core.controllers.volumes.moves.preflight import Refused, Wanted
from moorings_core.controllers.volumes.moves.state import patch
from moorings_core.controllers.volumes.pv_claim_binder import NO_PROVISIONER, SELECTED_NODE
from moorings_core.ports.objects import Object, annotation_of, is_deleting, name_of

from .backup import unretained
from .state import TaskState

WAITING_POD_SECONDS = 10.0


def begin(state: TaskState) -> Result:
    """Choose the node of the new volume."""
    if obstacle := _obstacle(state):
        return state.fail("ClaimExists", obstacle)
    try:
        wanted = Wanted(_storage_class(state.spec, state.view), None, state.spec["size"], _access_modes(state.spec))
        return state.prepare(node_for_new_volume(state.spec, wanted, _waiting_pods(state), _ranking(state), state.view))
    except Refused as refusal:
        return state.fail("NoVolume", str(refusal))


def prepare(state: TaskState) -> Result:
    """Create the claim, and wait for its volume."""
    claim = state.own_claim(state.spec["claimName"])
    if claim is None:
        return state.fail("ClaimExists", obstacle) if (obstacle := _obstacle(state)) else _create_claim(state)
    events = f"`kubectl -n {state.namespace} events --for pvc/{name_of(claim)}`"
    volume = state.view.get(PERSISTENT_VOLUMES, claim["spec"].get("volumeName") or "")
    if volume is not None and (claim.get("status") or {}).get("phase") == "Bound":
        if volume["metadata"]["creationTimestamp"] < claim["metadata"]["creationTimestamp"]:
            return state.fail("ClaimExists", f"the claim was bound to the existing volume {name_of(volume)}, which is left untouched")
        return state.run(claimUID=claim["metadata"]["uid"], volume=name_of(volume))
    if not annotation_of(claim, SELECTED_NODE):  # how provisioners give a claim back
        return state.fail("NoVolume", f"the driver has refused the volume on {state.status['node']}: see {events}")
    return state.wait(f"waiting for the new volume: {events}")


def mounted_claims(state: TaskState) -> list[str]:
    """Return the claims of the mover pod."""
    return [state.spec["claimName"]]


def lost_target(state: TaskState) -> str:
    """Return why the volume that is being written no longer counts, or ""."""
    return "the claim was deleted" if state.claim is None or is_deleting(state.claim) else ""


def finish(state: TaskState) -> Result:
    """Release the claim once the mover has unmounted its volume, and complete."""
    if lost := lost_target(state):
        return state.fail("ClaimNotFound", lost)
    if state.movers:
        return state.do(writes.delete(PODS, pod) for pod in state.movers if not is_deleting(pod))
    if (claim := state.own_claim(state.spec["claimName"])) is not None:
        owners = [owner for owner in claim["metadata"].get("ownerReferences") or () if owner["uid"] != state.uid]
        release = {"annotations": {HOLD: None}, "labels": {MOVE: None}, "ownerReferences": owners or None}
        return state.do([patch(PERSISTENT_VOLUME_CLAIMS, claim, {"metadata": release})])
    return state.complete(f"claim {state.spec['claimName']} has the data of backup {state.spec['backupID'][:8]}")


def clean_up(state: TaskState) -> Result | None:
    """Delete the claim of a failed restore. Return None when it is gone.

    It stays held while a pod names it: a StatefulSet would replace it with an empty one, and start the pod on that.
    """
    claim = state.own_claim(state.spec["claimName"])
    if claim is None or state.phase != FAILED:
        return None
    if intents := unretained(state, claim):
        return state.do(intents)
    is_foreign_volume = state.status.get("reason") == "ClaimExists"
    if _waiting_pods(state) or is_foreign_volume or is_deleting(claim):
        return Result(requeue_after=WAITING_POD_SECONDS)
    return state.do([writes.delete(PERSISTENT_VOLUME_CLAIMS, claim)])


def _ranking(state: TaskState) -> Callable[[Object], tuple[int, ...]]:
    """Return the order of nodes that repeats the original layout: a pod's claims have to stay together, and those of replicas apart."""
    origin = state.spec.get("originNode")
    restores = [each for each in state.view.within(VOLUME_RESTORES, state.namespace) if each.get("status", {}).get("phase") != FAILED]
    placed = {(each["spec"].get("originNode"), node) for each in restores if (node := each.get("status", {}).get("node"))}
    by_node = Counter(node for _, node in placed)
    by_zone = Counter(_zone(state.view.get(NODES, node)) for _, node in placed)

    def rank(node: Object) -> tuple[int, ...]:
        name = name_of(node)
        is_with_siblings = bool(origin) and (origin, name) in placed
        is_tainted = bool(node["spec"].get("taints")) and name != origin
        return not is_with_siblings, is_tainted, by_node[name], name != origin, by_zone[_zone(node)]

    return rank


def _zone(node: Object | None) -> str:
    return str((node["metadata"].get("labels") or {}).get(ZONE, "")) if node else ""


def _create_claim(state: TaskState) -> Result:
    try:
        storage_class = _storage_class(state.spec, state.view)
    except Refused as refusal:
        return state.fail("NoVolume", str(refusal))
    spec = {
        "storageClassName": name_of(storage_class),
        "accessModes": _access_modes(state.spec),
        "volumeMode": state.spec.get("volumeMode", "Filesystem"),
        "resources": {"requests": {"storage": state.spec["size"]}},
    }
    return state.do([create_held_claim(state.metadata(state.spec["claimName"]), state.status["node"], state.uid, spec)])


def _obstacle(state: TaskState) -> str:
    """Return what has data under the claim's name already, or ""."""
    name = state.spec["claimName"]
    if state.view.get(PERSISTENT_VOLUME_CLAIMS, name, state.namespace) is not None:
        return f"claim {name} exists, and a restore never overwrites one: delete it, or choose another name with --as"
    for volume in state.view.all(PERSISTENT_VOLUMES):
        holder = volume["spec"].get("claimRef") or {}
        if (holder.get("namespace"), holder.get("name")) == (state.namespace, name) and not holder.get("uid"):
            return f"volume {name_of(volume)} is reserved for a claim {name}, and would be overwritten: choose another name with --as"
    return ""


def _storage_class(spec: Object, view: View) -> Object:
    classes = [each for each in view.all(STORAGE_CLASSES) if each["provisioner"] != NO_PROVISIONER]
    name = spec.get("storageClassName")
    matching = [each for each in classes if (name_of(each) == name if name else is_default(each))]
    if not matching:
        missing = f"StorageClass {name!r} with a provisioner" if name else "default StorageClass"
        raise Refused(f"there is no {missing}: choose one of {', '.join(sorted(map(name_of, classes))) or 'none'} with --class")
    return max(matching, key=timestamps.created)


def _access_modes(spec: Object) -> list[str]:
    return list(spec.get("accessModes") or ["ReadWriteOnce"])


def _waiting_pods(state: TaskState) -> list[Object]:
    candidates = (pod for pod in state.view.within(PODS, state.namespace) if not is_mover(pod) and not pods.is_finished(pod))
    return [pod for pod in candidates if state.spec["claimName"] in claims(pod)]
