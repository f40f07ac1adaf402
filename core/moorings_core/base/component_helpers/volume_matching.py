"""Volume binding: which existing PersistentVolume a claim gets: the one reserved for it, else the smallest that is free and fits.

The binder and the scheduler share it. Source: k8s.io/component-helpers/storage/volume, FindMatchingVolume; upstream's
pkg/controller/volume/persistentvolume, checkVolumeSatisfyClaim.
"""

import functools
from collections.abc import Iterable, Iterator

from moorings_core.base.scheme.selectors import from_label_selector
from moorings_core.base.values.quantity import to_int
from moorings_core.ports.objects import Object, labels_of, name_of, resource_version_of, status_of, uid_of

from .storage_class import class_of
from .volume_marks import move_of

BOUND_BY_CONTROLLER = "pv.kubernetes.io/bound-by-controller"
OTHER_CLASS = "storageClassName does not match"
size = functools.lru_cache(maxsize=4096)(to_int)
"""Bytes of a quantity, rounded up"""


def find_volume(claim: Object, volumes: Iterable[Object]) -> Object | None:
    """Return the best volume for an unbound claim, or None."""
    return next(iter(candidates(claim, volumes)), None)


def candidates(claim: Object, volumes: Iterable[Object]) -> list[Object]:
    """Return the volumes that a claim can have, the smallest first; where one is reserved for it, that one alone.

    A claim that is to be filled from a snapshot, another claim or by a VolumeMove takes no free volume: that has other data.
    """
    found, filled = [], claim["spec"].get("dataSource") or claim["spec"].get("dataSourceRef") or move_of(claim)
    for volume in volumes:
        if is_reserved_for(volume, claim):
            if fits(claim, volume):
                return [volume]
        elif not filled and is_free(volume) and not mismatch(claim, volume) and is_selected(claim, volume):
            found.append(volume)
    return sorted(found, key=lambda v: (size(str(v["spec"]["capacity"]["storage"])), name_of(v)))


def is_bound_to(volume: Object, claim: Object) -> bool:
    """Whether a volume names this very claim, and not just one of its name."""
    return bool((volume["spec"].get("claimRef") or {}).get("uid") == uid_of(claim))


def is_reserved_for(volume: Object, claim: Object) -> bool:
    """Whether the volume names this claim; without a uid in the reference any claim of that name will do."""
    reference, metadata = volume["spec"].get("claimRef"), claim["metadata"]
    if not reference or (reference.get("name"), reference.get("namespace")) != (metadata["name"], metadata["namespace"]):
        return False
    return reference.get("uid") in (None, "", metadata["uid"])


def is_free(volume: Object) -> bool:
    """Whether a claim can have the volume. Its phase follows a moment later: its readers would create a new volume meanwhile.

    Nothing makes local volumes, so there the phase is waited for, as upstream does: who recycles them deletes those in other phases.
    """
    spec, phase = volume["spec"], status_of(volume).get("phase")
    return not spec.get("claimRef") and ("local" not in spec or phase == "Available")


def fits(claim: Object, volume: Object) -> bool:
    """Whether the volume satisfies the claim; a reservation takes precedence over the class."""
    return all(reason == OTHER_CLASS for reason in _mismatches(claim, volume))


def mismatch(claim: Object, volume: Object) -> str:
    """Return the first reason why the claim can't have the volume, with upstream's message, or ""."""
    return next(_mismatches(claim, volume), "")


def has_mode_of(claim: Object, volume: Object) -> bool:
    """Whether both are file systems, or both block devices."""
    mode, wanted = (each["spec"].get("volumeMode") or "Filesystem" for each in (volume, claim))
    return bool(mode == wanted)


def is_selected(claim: Object, volume: Object) -> bool:
    """Whether the selector of the claim allows the volume."""
    selector = claim["spec"].get("selector")
    return selector is None or from_label_selector(selector).matches(labels_of(volume))


def _mismatches(claim: Object, volume: Object) -> Iterator[str]:
    spec, wanted = volume["spec"], claim["spec"]
    if "deletionTimestamp" in volume["metadata"]:
        yield f'the volume is marked for deletion "{name_of(volume)}"'
    request = ((wanted.get("resources") or {}).get("requests") or {}).get("storage", "0")
    if size(str(spec["capacity"]["storage"])) < size(str(request)):
        yield "requested PV is too small"
    if class_of(volume) != class_of(claim):
        yield OTHER_CLASS
    if (spec.get("volumeAttributesClassName") or "") != (wanted.get("volumeAttributesClassName") or ""):
        yield "volumeAttributesClassName does not match"
    if not has_mode_of(claim, volume):
        yield "incompatible volumeMode"
    if not set(wanted.get("accessModes") or ()) <= set(spec.get("accessModes") or ()):
        yield "incompatible accessMode"


def reservation(claim: Object, volume: Object) -> Object:
    """Return the patch by which a volume refers to a claim, the first half of binding; it is refused where the volume has changed."""
    metadata = claim["metadata"]
    reference = {"apiVersion": "v1", "kind": "PersistentVolumeClaim"}
    reference |= {k: metadata[k] for k in ("name", "namespace", "uid", "resourceVersion")}
    annotations = {} if volume["spec"].get("claimRef") else {BOUND_BY_CONTROLLER: "yes"}
    return {
        "metadata": {"annotations": annotations, "resourceVersion": resource_version_of(volume)},
        "spec": {"claimRef": reference},
    }
