"""Volume binding: which nodes a pod's PersistentVolumeClaims allow, and the writes that must precede the binding of the pod.

A claim whose class waits for the first consumer gets an existing volume that can be reached from the node, if one matches
(scheduler/volumes/find_matching_volumes.py); else it is given the selected node in an annotation, and a provisioner creates its volume.
The PersistentVolume controller does the rest, and only then is the pod bound.
Source: upstream's pkg/scheduler/framework/plugins/volumebinding.
"""

import json
from collections.abc import Callable, Collection, Container, Mapping, Sequence
from dataclasses import dataclass

from moorings_core.base.component_helpers.node_affinity import matches_node_selector
from moorings_core.base.component_helpers.storage_class import allows_topology, class_of
from moorings_core.base.component_helpers.volume_marks import awaits_data
from moorings_core.base.component_helpers.volume_matching import reservation
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES
from moorings_core.ports.client import Patch, Write
from moorings_core.ports.objects import Key, Object, annotation_of, annotations_of, is_deleting, key_of, labels_of, name_of, namespace_of

from .available_volumes import MatchingVolumes, claim_size
from .find_matching_volumes import NO_PROVISIONER, SELECTED_NODE, StaticBindings
from .storage_capacities import ClassCapacities

BOUND = "pv.kubernetes.io/bind-completed"
NOT_AFFINE = "node(s) didn't match PersistentVolume's node affinity"
NOT_TOPOLOGY = "node(s) didn't match the StorageClass's allowed topologies"
NO_VOLUME = "node(s) didn't find available persistent volumes to bind"
UNBOUND_IMMEDIATE = "pod has unbound immediate PersistentVolumeClaims"
NOT_SOURCE = "node(s) can't reach the source of a PersistentVolumeClaim"
NO_ROOM = "node(s) did not have enough free storage"
SOURCE_TOPOLOGY = "storage.moorings.dev/source-topology"
IN_USE = "node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already in-use by another pod"


class Unschedulable(Exception):
    """The pod can't be scheduled before one of its claims changes; the text goes into the event's message.

    awaited: the claim that must be created or bound first.
    """

    def __init__(self, text: str, awaited: Key | None = None) -> None:
        super().__init__(text)
        self.awaited = awaited


@dataclass(frozen=True, slots=True)
class VolumeView:
    """Look-ups into the caches of claims, volumes and classes."""

    claim: Callable[[str, str], Object | None]
    volume: Callable[[str], Object | None]
    choice: Callable[[Object], MatchingVolumes]
    """A claim to the existing volumes that match it"""
    storage_class: Callable[[str], Object | None]
    driver: Callable[[str], Object | None] = lambda name: None
    capacities: Callable[[str], ClassCapacities] = lambda storage_class: ClassCapacities()
    users: Callable[[Key], Collection[Key]] = lambda claim: ()
    """A claim to the pods on nodes that use it"""


@dataclass(frozen=True, slots=True)
class PodClaims:
    """A pod's claims: the volumes of the bound ones, and the unbound ones with WaitForFirstConsumer."""

    bound: Sequence[Object]
    waiting: Sequence[tuple[Object, Object]]
    """(claim, class)"""
    existing: StaticBindings
    """The existing volumes that match the unbound claims"""
    rivals: Collection[Key] = ()
    """Other pods that use one of its ReadWriteOncePod claims"""

    def __bool__(self) -> bool:
        """Whether there are any."""
        return bool(self.bound or self.waiting)

    def in_use(self, leaving: Container[Key] = ()) -> bool:
        """Whether a ReadWriteOncePod claim is in use by a pod that is not in `leaving`."""
        return any(rival not in leaving for rival in self.rivals)


NO_CLAIMS = PodClaims((), (), StaticBindings((), MatchingVolumes))


def claims_of(pod: Object, view: VolumeView) -> PodClaims:
    """Sort the pod's claims. Raises Unschedulable where one is missing, lost or not yet bound and not waiting for a node."""
    if not claim_names(pod):
        return NO_CLAIMS
    namespace, bound, waiting, rivals = namespace_of(pod), [], [], set[Key]()
    for name in claim_names(pod):
        claim = view.claim(name, namespace)
        if claim is None:
            raise Unschedulable(f'persistentvolumeclaim "{name}" not found', Key(namespace, name))
        if is_deleting(claim):
            raise Unschedulable(f'persistentvolumeclaim "{name}" is being deleted')
        if awaits_data(claim):
            raise Unschedulable(f'persistentvolumeclaim "{name}" waits for its data to be restored', Key(namespace, name))
        if "ReadWriteOncePod" in (claim["spec"].get("accessModes") or ()):
            rivals.update(view.users(Key(namespace, name)))
        if is_bound(claim):
            bound.append(_volume_of(claim, view))
            continue
        storage_class = view.storage_class(class_of(claim))
        if claim["spec"].get("volumeName") or storage_class is None or storage_class.get("volumeBindingMode", "Immediate") == "Immediate":
            raise Unschedulable(UNBOUND_IMMEDIATE, Key(namespace, name))
        waiting.append((claim, storage_class))
    return PodClaims(bound, waiting, StaticBindings(waiting, view.choice), rivals - {key_of(pod)})


def claim_names(pod: Object) -> list[str]:
    """Return the claims that the pod's volumes name, those of generic ephemeral volumes included."""
    names = []
    for volume in pod["spec"].get("volumes", ()):
        if "persistentVolumeClaim" in volume:
            names.append(volume["persistentVolumeClaim"]["claimName"])
        elif "ephemeral" in volume:
            names.append(f"{name_of(pod)}-{volume['name']}")
    return names


def is_bound(claim: Object) -> bool:
    """Whether a claim is bound for good: the volume is named and the binder has finished."""
    return bool(claim["spec"].get("volumeName")) and BOUND in annotations_of(claim)


def filter_node(claims: PodClaims, node: Object, view: VolumeView) -> str:
    """Return the reason why the claims exclude a node, or ""."""
    for volume in claims.bound:
        required = volume["spec"].get("nodeAffinity", {}).get("required")
        if required and not matches_node_selector(required, node):
            return NOT_AFFINE
    for claim, _ in claims.waiting:
        if selected_node(claim) not in ("", name_of(node)):
            return NOT_AFFINE
    given = claims.existing.on(node)
    if given is None:
        return NO_VOLUME
    for claim, storage_class in claims.waiting:
        reason = "" if name_of(claim) in given else _reason_against_making(claim, storage_class, node, view)
        if reason:
            return reason
    return ""


def writes_before_binding(claims: PodClaims, node: str, given: Mapping[str, Object]) -> list[Write]:
    """Return the writes that get the unbound claims their volumes: existing volumes are reserved, for the others the node is selected.

    given: a claim's name to its existing volume.
    """
    writes: list[Write] = []
    for claim, _ in claims.waiting:
        metadata = claim["metadata"]
        volume = given.get(metadata["name"])
        if volume is not None:
            writes.append(Patch(PERSISTENT_VOLUMES, "", name_of(volume), reservation(claim, volume)))
        elif selected_node(claim) != node:
            patch = {"metadata": {"annotations": {SELECTED_NODE: node}, "resourceVersion": metadata["resourceVersion"]}}
            writes.append(Patch(PERSISTENT_VOLUME_CLAIMS, metadata["namespace"], metadata["name"], patch))
    return writes


def selected_node(claim: Object) -> str:
    """Return the node that a claim's volume is being provisioned for, or ""."""
    return annotation_of(claim, SELECTED_NODE)


def can_be_provisioned(claim: Object, storage_class: Object) -> bool:
    """Whether a driver would create a volume for the claim; it creates none with labels."""
    return storage_class["provisioner"] != NO_PROVISIONER and not claim["spec"].get("selector")


def source_topology(claim: Object) -> Mapping[str, str]:
    """Return the labels of the nodes that can reach the claim's data source. Users can write them: invalid ones match no node."""
    try:
        labels = json.loads(annotations_of(claim).get(SOURCE_TOPOLOGY) or "{}")
    except (ValueError, RecursionError):
        labels = None
    if isinstance(labels, dict) and all(isinstance(value, str) for value in labels.values()):
        return labels
    return {SOURCE_TOPOLOGY: "not a label value"}


def publishes_capacity(storage_class: Object, view: VolumeView) -> bool:
    """Whether volumes of the class are provisioned only where a CSIStorageCapacity suffices."""
    declared = view.driver(storage_class["provisioner"])
    return declared is not None and bool(declared["spec"].get("storageCapacity"))


def _reason_against_making(claim: Object, storage_class: Object, node: Object, view: VolumeView) -> str:
    if not can_be_provisioned(claim, storage_class):
        return NO_VOLUME
    labels = labels_of(node)
    if not allows_topology(storage_class.get("allowedTopologies") or (), labels):
        return NOT_TOPOLOGY
    if any(labels.get(key) != value for key, value in source_topology(claim).items()):
        return NOT_SOURCE
    capacities = view.capacities(name_of(storage_class))
    return "" if not publishes_capacity(storage_class, view) or capacities.suffices(claim_size(claim), node) else NO_ROOM


def depends_on_node(claims: PodClaims, view: VolumeView) -> bool:
    """Whether anything but the node affinity of bound volumes can make `filter_node` reject a node."""
    return bool(claims.existing) or any(
        selected_node(claim)
        or not can_be_provisioned(claim, storage_class)
        or source_topology(claim)
        or storage_class.get("allowedTopologies")
        or publishes_capacity(storage_class, view)
        for claim, storage_class in claims.waiting
    )


def _volume_of(claim: Object, view: VolumeView) -> Object:
    name = claim["spec"]["volumeName"]
    volume = view.volume(name)
    if volume is None:
        raise Unschedulable("node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)")
    return volume
