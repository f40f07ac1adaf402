"""Rescheduling of claims whose selected node can't provision their volume any more: the selected-node annotation is removed.

The agent of the chosen node takes a claim that its driver refuses back by itself; this is for agents that are gone. A claim of which
making may have begun keeps the finalizer that says so, and the agent that gets it next ends that.
Source: sig-storage-lib-external-provisioner, provisionClaimOperation (the selected node is not found: rescheduleProvisioning).
"""

from collections.abc import Iterable, Sequence
from datetime import datetime

from moorings_core.base.component_helpers.storage_class import class_of
from moorings_core.client.resources import CSI_NODES, NODES, PERSISTENT_VOLUME_CLAIMS, STORAGE_CLASSES
from moorings_core.kubernetes.controllers.framework import Intent, LiveRead, Result, View, Watch, WorkKey
from moorings_core.ports import conditions
from moorings_core.ports.client import Patch
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object, annotations_of, finalizers_of, labels_of, name_of, namespace_of

from .pv_claim_binder import SELECTED_NODE

BEGUN = "provisioning.moorings.dev/volume"
"""The finalizer of a claim of which CreateVolume may have been called"""


class SelectedNodeController:
    """Works on claims by (namespace, name)."""

    name = "selected-node-controller"

    def watches(self) -> Sequence[Watch]:
        """Reads claims that have a chosen node and no volume yet, nodes and their drivers."""
        return (
            Watch(PERSISTENT_VOLUME_CLAIMS, _itself, {"selected": lambda claim: filter(None, (_selected(claim),))}),
            Watch(NODES, _claims_of),
            Watch(CSI_NODES, _claims_of),
            Watch(STORAGE_CLASSES, lambda view, old, new: ()),
        )

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Remove a selected node that no driver can provision on."""
        claim = view.get(PERSISTENT_VOLUME_CLAIMS, key[1], key[0])
        node = _selected(claim) if claim is not None else ""
        if claim is None or not node:
            return Result()
        if view.get(NODES, node) is None:
            live = LiveRead(NODES, "", node)  # the scheduler may have seen a new node earlier than this cache
            if live not in view.answers:
                return Result(reads=[live])
            if not isinstance(view.answers[live], NotFound):
                return Result()
        elif not _has_substitute(claim, node, view):
            return Result()
        metadata = claim["metadata"]
        guard = {"uid": metadata["uid"], "resourceVersion": metadata["resourceVersion"]}
        patch = {"metadata": {"annotations": {SELECTED_NODE: None}, **guard}}
        return Result([Intent(Patch(PERSISTENT_VOLUME_CLAIMS, key[0], key[1], patch), ignored_errors=(NotFound,))])


def _selected(claim: Object) -> str:
    """Return the node on which a claim's volume is to be made, or its making to be ended; "" where nothing of that is left to do."""
    if claim["spec"].get("volumeName") and BEGUN not in finalizers_of(claim):
        return ""
    return str(annotations_of(claim).get(SELECTED_NODE) or "")


def _has_substitute(claim: Object, name: str, view: View) -> bool:
    """Whether a claim that waits for no pod has a node that can't make its volume now, while another one can."""
    node, storage_class = view.get(NODES, name), view.get(STORAGE_CLASSES, class_of(claim))
    if node is None or storage_class is None or storage_class.get("volumeBindingMode", "Immediate") != "Immediate":
        return False
    driver = storage_class["provisioner"]
    if _topology_keys(driver, view.get(CSI_NODES, name)) is not None and conditions.is_true(node, "Ready"):
        return False
    return any(_is_peer(node, csi_node, driver, view) for csi_node in view.all(CSI_NODES))


def _is_peer(node: Object, csi_node: Object, driver: str, view: View) -> bool:
    """Whether a live node has the driver and is in the same place, so that it finds what was begun under the volume's name."""
    other, keys = view.get(NODES, name_of(csi_node)), _topology_keys(driver, csi_node)
    if other is None or keys is None or not conditions.is_true(other, "Ready"):
        return False
    here, there = (labels_of(each) for each in (node, other))
    return all(here.get(key) == there.get(key) for key in keys)


def _topology_keys(driver: str, csi_node: Object | None) -> Sequence[str] | None:
    """Return by which labels a driver tells places apart, None where the node does not have it."""
    drivers = (csi_node or {"spec": {}})["spec"].get("drivers") or ()
    return next((d.get("topologyKeys") or () for d in drivers if d["name"] == driver), None)


def _itself(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    if new is not None and _selected(new):
        yield namespace_of(new), name_of(new)


def _claims_of(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """A node matters when it goes, when it is ready or not, and by its drivers."""
    if old is not None and new is not None and _of_interest(old) == _of_interest(new):
        return
    for claim in view.by_index(PERSISTENT_VOLUME_CLAIMS, "selected", name_of(new or old or {})):
        yield namespace_of(claim), name_of(claim)


def _of_interest(obj: Object) -> tuple[object, ...]:
    return (obj["spec"].get("drivers"), conditions.is_true(obj, "Ready"))
