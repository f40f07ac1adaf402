"""Binding of PersistentVolumeClaims and PersistentVolumes: the next write for one of them. Each write is one step; after a crash between
two of them the next call continues.

    1. PersistentVolume.spec.claimRef = the claim (with its uid)
    2. PersistentVolumeClaim.spec.volumeName = the volume, annotation bind-completed
    3. both statuses: phase Bound

For claims whose class waits for the first consumer the scheduler does the first step, or has a volume made.
Source: upstream's pkg/controller/volume/persistentvolume (syncClaim, syncVolume).
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass

from moorings_core.base.component_helpers.storage_class import asks_for_class, class_of
from moorings_core.base.component_helpers.volume_marks import INCOMING, OUTGOING, awaits_data, filler_of, move_of, role_of
from moorings_core.base.component_helpers.volume_matching import (
    BOUND_BY_CONTROLLER,
    find_volume,
    has_mode_of,
    is_bound_to,
    is_reserved_for,
    mismatch,
    reservation,
)
from moorings_core.base.values.lenient import accepts
from moorings_core.base.values.quantity import parse
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES
from moorings_core.kubernetes.controllers.framework import PendingEvent
from moorings_core.ports.client import Patch, Write
from moorings_core.ports.objects import Object, annotations_of, name_of, resource_version_of, status_of, uid_of

from . import binding_events

BIND_COMPLETED = "pv.kubernetes.io/bind-completed"
PROVISIONED_BY = "pv.kubernetes.io/provisioned-by"
PROVISIONER = "volume.kubernetes.io/storage-provisioner"
OLD_PROVISIONER = "volume.beta.kubernetes.io/storage-provisioner"
"""Provisioners on sig-storage-lib-external-provisioner before version 8 read this one alone"""
SELECTED_NODE = "volume.kubernetes.io/selected-node"
NO_PROVISIONER = "kubernetes.io/no-provisioner"
BEFORE_RESIZE = "volume.alpha.kubernetes.io/pre-resize-capacity"
"""On a volume that has grown under a file system that has not: the size of that. A resizer writes it and takes it off"""


@dataclass(frozen=True, slots=True)
class VolumesView:
    """Look-ups into the caches."""

    volume: Callable[[str], Object | None]
    volumes: Callable[[], Iterable[Object]]
    claim: Callable[[str, str], Object | None]
    storage_class: Callable[[str], Object | None]
    default_class: Callable[[], str]
    unscheduled: Callable[[Object], Sequence[str]] = lambda claim: ()
    """A claim to the names of the pods that use it and have no node"""
    is_new: Callable[[Object], bool] = lambda claim: False
    """Whether a claim is so new that its first pod may have come before it was looked at"""


@dataclass(frozen=True, slots=True)
class Step:
    """What is to be written now, and what is to be said about it; neither when a claim or a volume is done."""

    writes: Sequence[Write] = ()
    events: Sequence[PendingEvent] = ()


def claim_step(claim: Object, view: VolumesView) -> Step:
    """Return what a claim needs now."""
    if BIND_COMPLETED in annotations_of(claim):
        return _keep_bound(claim, view)
    if claim["spec"].get("volumeName"):
        return _bind_named(claim, view)
    if "deletionTimestamp" in claim["metadata"]:
        return Step()
    if awaits_data(claim) and not filler_of(claim):
        return Step(_phase(claim, "Pending"), [PendingEvent(claim, "Normal", "AwaitsData", "waiting for `moorings volume restore`")])
    volume = _choose(claim, view)
    if volume is not None:
        return Step(_bind(claim, volume))
    if not asks_for_class(claim) and view.default_class():
        return Step([_patch_claim(claim, {"spec": {"storageClassName": view.default_class()}})])
    return _wait_for_volume(claim, view)


def volume_step(volume: Object, view: VolumesView) -> Step:
    """Return what a volume needs now."""
    reference = volume["spec"].get("claimRef")
    if not reference or not reference.get("uid"):
        return Step(_volume_phase(volume, "Available"))
    claim = view.claim(reference.get("name", ""), reference.get("namespace", ""))
    if claim is None or uid_of(claim) != reference["uid"]:
        return _release(volume)
    if claim["spec"].get("volumeName") == name_of(volume):
        return Step(_volume_phase(volume, "Bound"))
    if claim["spec"].get("volumeName") and (role := role_of(volume)):  # of a VolumeMove: never free for another claim
        return Step() if role in (INCOMING, OUTGOING) else _release(volume)
    if claim["spec"].get("volumeName"):
        return _unbind(volume)
    return Step((), () if has_mode_of(claim, volume) else binding_events.reserved_but_unfit(claim, volume))


def _choose(claim: Object, view: VolumesView) -> Object | None:
    """Return the volume to bind now. A class that waits for the first consumer is bound here only to what is reserved for it."""
    if awaits_data(claim):  # only the volume that was provisioned for its restore
        return find_volume(claim, [volume for volume in view.volumes() if is_bound_to(volume, claim)])
    if _waits(claim, view):
        return find_volume(claim, [volume for volume in view.volumes() if is_reserved_for(volume, claim)])
    return find_volume(claim, view.volumes())


def _waits(claim: Object, view: VolumesView) -> bool:
    storage_class = view.storage_class(class_of(claim))
    if storage_class is None or storage_class.get("volumeBindingMode") != "WaitForFirstConsumer":
        return False
    chosen = SELECTED_NODE in annotations_of(claim)  # with such a class by schedulers of earlier versions, which reserve no volume
    return not (chosen and storage_class["provisioner"] == NO_PROVISIONER)


def _wait_for_volume(claim: Object, view: VolumesView) -> Step:
    """Record what a claim waits for, and set the provisioner annotation once its volume can be provisioned."""
    pending, name = _phase(claim, "Pending"), class_of(claim)
    if _waits(claim, view) and SELECTED_NODE not in annotations_of(claim):
        return Step(pending, [binding_events.waits_for_consumer(claim, view.unscheduled(claim))])
    if not name:
        return Step(pending, [binding_events.no_volume(claim)])
    storage_class = view.storage_class(name)
    if storage_class is None:
        return Step(pending, [binding_events.no_such_class(claim, name)])
    provisioner = storage_class["provisioner"]
    if provisioner == NO_PROVISIONER or claim["spec"].get("selector"):
        return Step(pending, [binding_events.no_provisioner(claim) if provisioner == NO_PROVISIONER else binding_events.selects(claim)])
    marks = {"metadata": {"annotations": {PROVISIONER: provisioner, OLD_PROVISIONER: provisioner}}}
    if annotations_of(claim).get(PROVISIONER) == provisioner:
        return Step(pending, [binding_events.waits_for_provisioner(claim, provisioner)])
    had_to_wait = [binding_events.waits_for_consumer(claim, ())] if _waits(claim, view) and view.is_new(claim) else []
    return Step([_patch_claim(claim, marks), *pending], [*had_to_wait, binding_events.waits_for_provisioner(claim, provisioner)])


def _bind(claim: Object, volume: Object) -> list[Write]:
    if (volume["spec"].get("claimRef") or {}).get("uid") != uid_of(claim):
        return [_reserve(claim, volume)]
    annotations = {BIND_COMPLETED: "yes", BOUND_BY_CONTROLLER: "yes"}
    patch = {"metadata": {"annotations": annotations}, "spec": {"volumeName": name_of(volume)}}
    return [_patch_claim(claim, patch), *_volume_phase(volume, "Bound")]


def _reserve(claim: Object, volume: Object) -> Write:
    return Patch(PERSISTENT_VOLUMES, "", name_of(volume), reservation(claim, volume))


def _bind_named(claim: Object, view: VolumesView) -> Step:
    """Bind a claim to the volume that it names, if that is free or refers to the claim."""
    volume = view.volume(claim["spec"]["volumeName"])
    if volume is None:
        return Step(_phase(claim, "Pending"))
    reference = volume["spec"].get("claimRef") or {}
    if reference.get("uid") == uid_of(claim):
        return Step([_patch_claim(claim, {"metadata": {"annotations": {BIND_COMPLETED: "yes"}}})])
    if is_reserved_for(volume, claim):
        return Step([_reserve(claim, volume)])
    if reference:
        # A move back creates its claim first, and then hands the former volume over to it.
        is_awaited = move_of(claim) and role_of(volume)
        return Step(_phase(claim, "Pending"), [] if is_awaited else [binding_events.of_another(claim, volume)])
    if reason := mismatch(claim, volume):
        return Step(_phase(claim, "Pending"), [binding_events.named_but_unfit(claim, volume, reason)])
    return Step([_reserve(claim, volume)])


def _keep_bound(claim: Object, view: VolumesView) -> Step:
    """Bring the statuses of a bound claim and its volume up to date, and bind them again where the volume has lost its reference."""
    name = claim["spec"].get("volumeName")
    volume = view.volume(name) if name else None
    if volume is None:
        return _lost(claim, binding_events.without_volume(claim) if name else binding_events.without_name(claim))
    reference = volume["spec"].get("claimRef")
    if not reference:
        return Step([_reserve(claim, volume)])
    if reference.get("uid") != uid_of(claim):
        return Step() if move_of(claim) else _lost(claim, binding_events.bound_twice(claim))  # a move has handed its volume over
    status = [*_bound_status(claim, volume), *_volume_phase(volume, "Bound")]
    return Step(status, () if status or not _grows(claim) else [binding_events.waits_for_resizer(claim)])


def _grows(claim: Object) -> bool:
    """Whether a claim asks for more than it has, and no driver has begun to give it that."""
    asked, status = ((claim["spec"].get("resources") or {}).get("requests") or {}).get("storage", "0"), status_of(claim)
    if (status.get("allocatedResources") or {}).get("storage") == asked:
        return False
    return parse(str(asked)) > parse(str((status.get("capacity") or {}).get("storage", "0")))


def _lost(claim: Object, note: PendingEvent) -> Step:
    writes = _phase(claim, "Lost")
    return Step(writes, [note] if writes else ())


def _bound_status(claim: Object, volume: Object) -> list[Write]:
    capacity, modes = {"storage": _usable(volume)}, volume["spec"]["accessModes"]
    status = claim.get("status", {})
    if (status.get("phase"), status.get("accessModes")) == ("Bound", modes) and "storage" in status.get("capacity", {}):
        return []
    patch = {"status": {"phase": "Bound", "accessModes": modes, "capacity": capacity}}
    return [_patch_claim(claim, patch, "status")]


def _usable(volume: Object) -> str:
    """Return the size of a volume as a claim that it is bound to has it."""
    before = annotations_of(volume).get(BEFORE_RESIZE, "")
    return before if accepts(parse, before) else str(volume["spec"]["capacity"]["storage"])


def _release(volume: Object) -> Step:
    """Release a volume: its driver deletes it; one that can't be deleted or recycled becomes Failed, with an event."""
    phase = volume.get("status", {}).get("phase")
    if phase not in ("Released", "Failed"):
        return Step(_volume_phase(volume, "Released"))
    policy = volume["spec"].get("persistentVolumeReclaimPolicy")
    is_external = "csi" in volume["spec"] or PROVISIONED_BY in annotations_of(volume)
    if phase == "Failed" or policy not in ("Delete", "Recycle") or (policy == "Delete" and is_external):
        return Step()
    note = binding_events.not_reclaimed(volume, policy)
    status = {"status": {"phase": "Failed", "message": note.message}}
    return Step([Patch(PERSISTENT_VOLUMES, "", name_of(volume), status, subresource="status")], [note])


def _unbind(volume: Object) -> Step:
    """Free a volume whose claim got another one; one that was made for the claim is deleted, as its policy says."""
    if PROVISIONED_BY in annotations_of(volume) and volume["spec"].get("persistentVolumeReclaimPolicy") == "Delete":
        return _release(volume)
    metadata: Object = {"resourceVersion": resource_version_of(volume)}
    reference: Object | None = {"uid": None}  # it was made for a claim of that name, and stays so
    if BOUND_BY_CONTROLLER in annotations_of(volume):
        metadata["annotations"], reference = {BOUND_BY_CONTROLLER: None}, None
    return Step([Patch(PERSISTENT_VOLUMES, "", name_of(volume), {"metadata": metadata, "spec": {"claimRef": reference}})])


def _phase(claim: Object, phase: str) -> list[Write]:
    if claim.get("status", {}).get("phase") == phase:
        return []
    return [_patch_claim(claim, {"status": {"phase": phase}}, "status")]


def _volume_phase(volume: Object, phase: str) -> list[Write]:
    known = volume.get("status", {})
    if known.get("phase") == phase:
        return []
    status = {"phase": phase} | ({"message": None} if known.get("message") else {})
    return [Patch(PERSISTENT_VOLUMES, "", name_of(volume), {"status": status}, subresource="status")]


def _patch_claim(claim: Object, patch: Object, subresource: str = "") -> Patch:
    metadata = claim["metadata"]
    guarded = {**patch, "metadata": {**patch.get("metadata", {}), "uid": metadata["uid"]}}
    return Patch(PERSISTENT_VOLUME_CLAIMS, metadata["namespace"], metadata["name"], guarded, subresource=subresource)
