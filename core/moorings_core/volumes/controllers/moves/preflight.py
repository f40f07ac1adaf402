"""Preflight of a move: whether it can succeed, said before anything is touched. The command line and the controller share it."""

from collections.abc import Sequence
from typing import NamedTuple

from moorings_core.base.component_helpers.csi_volumes import driver_of
from moorings_core.base.component_helpers.storage_class import class_of
from moorings_core.base.component_helpers.volume_marks import move_of
from moorings_core.base.component_helpers.volume_matching import BOUND_BY_CONTROLLER, size
from moorings_core.client.resources import PERSISTENT_VOLUMES, STORAGE_CLASSES, VOLUME_ATTRIBUTES_CLASSES
from moorings_core.kubernetes.controllers.controller_ref import controller_of
from moorings_core.kubernetes.controllers.framework import View
from moorings_core.kubernetes.controllers.volumes.pv_claim_binder import NO_PROVISIONER
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object, annotation_of, name_of, namespace_of, status_of
from moorings_core.volumes.volume_moves import CLAIM_REQUEST, INCOMPLETE, is_kept_for


class Refused(MooringsError):
    """A move can't succeed as things are; the text says why, and what helps."""


class Wanted(NamedTuple):
    """The volume that a claim is to get: a new one of a class, or a former one."""

    storage_class: Object | None
    volume: Object | None
    size: str
    access_modes: Sequence[str]

    @property
    def driver(self) -> str:
        """Its CSI driver, "" for a former volume of another kind."""
        return str(self.storage_class["provisioner"]) if self.storage_class else driver_of(self.volume or {"spec": {}})


def source_of(claim: Object | None, name: str, view: View) -> Object:
    """Return the volume of a claim that may be moved. Raises Refused."""
    if claim is None or "deletionTimestamp" in claim["metadata"]:
        raise Refused(f"claim {name} does not exist, or is being deleted: `kubectl get pvc -A` lists the claims")
    volume = view.get(PERSISTENT_VOLUMES, claim["spec"].get("volumeName") or "")
    if volume is None or status_of(claim).get("phase") != "Bound":
        raise Refused(f"claim {name} is not bound, so it has no data to move: `{kubectl('describe pvc', claim)}` says why")
    if is_ephemeral(claim):
        raise Refused(
            f"claim {name} is ephemeral and is not moved: it ends with its owner, and the next one gets a new volume of its class"
        )
    if not annotation_of(claim, BOUND_BY_CONTROLLER):
        helps = f"{kubectl('annotate pvc', claim)} {BOUND_BY_CONTROLLER}=yes"
        raise Refused(
            f"the manifest of claim {name} names its volume, and would no longer apply: remove spec.volumeName there, then `{helps}`"
        )
    return volume


def is_ephemeral(claim: Object) -> bool:
    """Whether a claim is that of a pod's ephemeral volume, or of a move."""
    return bool(move_of(claim)) or (controller_of(claim) or {}).get("kind") == "Pod"


def wanted_volume(spec: Object, claim: Object, source: Object, view: View) -> Wanted:
    """Return what a move asks for. Raises Refused."""
    if spec.get("volumeName"):
        return _former(spec, claim, view)
    if spec.get("discardChanges"):
        raise Refused("discardChanges needs the volumeName of a former volume")
    name = spec.get("storageClassName") or class_of(source)
    storage_class = view.get(STORAGE_CLASSES, name)
    if storage_class is None or storage_class["provisioner"] == NO_PROVISIONER:
        known = ", ".join(sorted(name_of(each) for each in view.all(STORAGE_CLASSES) if each["provisioner"] != NO_PROVISIONER))
        raise Refused(f"there is no StorageClass {name!r} with a provisioner: choose one of {known or 'none'} with --class")
    least = least_size(claim, source)
    if size(spec.get("size") or least) < size(least) and source["spec"].get("volumeMode") == "Block":
        raise Refused(f"a raw block volume can only become larger: it has {least}, and --size asks for {spec['size']}")
    modes = spec.get("accessModes") or source["spec"]["accessModes"]
    check_new_volume(claim, modes, storage_class["provisioner"], view)
    return Wanted(storage_class, None, spec.get("size") or least, modes)


def least_size(claim: Object, source: Object) -> str:
    """Return the size of a claim's new volume, unless a move asks for another."""
    return max(str(source["spec"]["capacity"]["storage"]), requested(claim), key=size)


def check_pods(users: Sequence[Object], *, force: bool, relocates: bool) -> None:
    """Raise Refused where the pods of a claim can't be held together, or not be replaced on another node."""
    nodes = sorted({pod["spec"]["nodeName"] for pod in users})
    if len(nodes) > 1:
        raise Refused(
            f"pods on {len(nodes)} nodes use the claim ({', '.join(nodes[:5])}), and a ReadWriteMany volume can be moved only while "
            "pods on at most one node use it: `kubectl scale --replicas=1` their workload first"
        )
    for pod in users:
        name = name_of(pod)
        if controller_of(pod) is None and relocates:
            raise Refused(f"pod {name} has no owner that would recreate it on the new volume's node: `{kubectl('delete pod', pod)}` first")
        if controller_of(pod) is None and not force:
            raise Refused(
                f"pod {name} has no owner: --allow-unowned-pods restarts its containers on the new volume, "
                f"or `{kubectl('delete pod', pod)}`"
            )


def check_access_modes(users: Sequence[Object], modes: Sequence[str]) -> None:
    """Raise Refused if a volume with these access modes can't be made, or can't serve all pods of the claim."""
    if "ReadWriteOncePod" not in modes:
        return
    if len(set(modes)) > 1:
        raise Refused("ReadWriteOncePod can't be combined with another --access-mode")
    if len(users) > 1:
        raise Refused(f"{len(users)} pods use the claim, and a ReadWriteOncePod volume serves one: `kubectl scale --replicas=1` first")


def must_end_first(pod: Object) -> bool:
    """Whether stopping its containers would end a pod, such as that of a Job."""
    policy = pod["spec"].get("restartPolicy", "Always")
    return policy != "Always" or any((container.get("restartPolicy") or policy) != "Always" for container in pod["spec"]["containers"])


def requested(claim: Object) -> str:
    """Return the size that a claim asks for."""
    return str(claim["spec"]["resources"]["requests"]["storage"])


def is_csi(provisioner: str) -> bool:
    """Whether a provisioner is a CSI driver. Source: the CSI specification, GetPluginInfo; other provisioners are named DOMAIN/NAME."""
    return bool(provisioner) and "/" not in provisioner


def kubectl(verb: str, obj: Object) -> str:
    """Return a command about an object."""
    return f"kubectl -n {namespace_of(obj)} {verb} {name_of(obj)}"


def _former(spec: Object, claim: Object, view: View) -> Wanted:
    name = spec["volumeName"]
    volume = view.get(PERSISTENT_VOLUMES, name)
    if volume is None or not is_kept_for(volume, claim):
        raise Refused(f"{name} is not a former volume of claim {name_of(claim)}: `moorings volume moves -A` lists those that are kept")
    capacity = str(volume["spec"]["capacity"]["storage"])
    if size(capacity) < size(annotation_of(volume, CLAIM_REQUEST) or requested(claim)):
        raise Refused(
            f"the claim has grown to {requested(claim)}, and {name} has {capacity}: `moorings volume move --class {class_of(volume)}`"
        )
    if spec.get("discardChanges") and annotation_of(volume, INCOMPLETE):
        raise Refused(
            f"an earlier return may have overwritten a part of {name}: only a return that copies, without --discard, completes it"
        )
    return Wanted(None, volume, capacity, volume["spec"]["accessModes"])


def check_new_volume(claim: Object, modes: Sequence[str], driver: str, view: View) -> None:
    """Raise Refused if a driver's volume with these access modes can't be made for a claim, or not be filled."""
    if set(modes) == {"ReadOnlyMany"}:
        raise Refused("a ReadOnlyMany volume can't be filled: add --access-mode ReadWriteOnce --access-mode ReadOnlyMany")
    name = claim["spec"].get("volumeAttributesClassName")
    if name and (view.get(VOLUME_ATTRIBUTES_CLASSES, name) or {}).get("driverName") != driver:
        raise Refused(f"the claim's VolumeAttributesClass {name} is not of {driver}: `{kubectl('edit pvc', claim)}`, and name one that is")
