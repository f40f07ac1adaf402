"""Static binding: pods get existing volumes before any is provisioned, the smallest that matches and is accessible from their node."""

from __future__ import annotations

import pytest

from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.node_selector_masks import labels_mask
from moorings_core.kubernetes.scheduler.volumes.available_volumes import AvailableVolumes
from moorings_core.kubernetes.scheduler.volumes.node_volume_limits import NodeView
from moorings_core.kubernetes.scheduler.volumes.volume_binding import (
    NO_VOLUME,
    UNBOUND_IMMEDIATE,
    Unschedulable,
    VolumeView,
    claims_of,
    filter_node,
    writes_before_binding,
)
from moorings_core.kubernetes.scheduler.volumes.volume_filter import VolumeFilter

from .objects import node, pod

SELECTED = {"volume.kubernetes.io/selected-node": "n1"}
CLASSES = {
    "made": {"metadata": {"name": "made"}, "provisioner": "d.example.com", "volumeBindingMode": "WaitForFirstConsumer"},
    "local": {"metadata": {"name": "local"}, "provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer"},
}


def claim(name="a", size="1Gi", storage_class="made", annotations=None, **spec):
    metadata = {"name": name, "namespace": "d", "uid": name, "resourceVersion": "1", "annotations": annotations or {}}
    body = {"accessModes": ["ReadWriteOnce"], "storageClassName": storage_class, "resources": {"requests": {"storage": size}}}
    return {"metadata": metadata, "spec": {**body, **spec}}


def volume(name="v", size="1Gi", storage_class="made", on="", labels=None, **spec):
    body = {"capacity": {"storage": size}, "accessModes": ["ReadWriteOnce"], "storageClassName": storage_class}
    if on:
        terms = [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [on]}]}]
        body["nodeAffinity"] = {"required": {"nodeSelectorTerms": terms}}
    metadata = {"name": name, "resourceVersion": "1", "labels": labels or {}}
    return {"metadata": metadata, "spec": {**body, **spec}, "status": {"phase": "Available"}}


def free_volumes(volumes):
    """The volumes as the scheduler's indexes have them."""

    def of(claim):
        references = [(v, v["spec"].get("claimRef") or {}) for v in volumes]
        return [v for v, reference in references if f"{reference.get('namespace')}/{reference.get('name')}" == claim]

    available = AvailableVolumes(of)
    for each in volumes:
        available.changed(None, each)
    return available


def looked_at(claims, volumes):
    known = {c["metadata"]["name"]: c for c in claims}
    view = VolumeView(lambda n, ns: known.get(n), lambda n: None, free_volumes(volumes).choice, CLASSES.get)
    user = pod("p", volumes=[{"name": name, "persistentVolumeClaim": {"claimName": name}} for name in known])
    return claims_of(user, view), view


def given(claims, volumes, where="n1"):
    """Return what the claims get on a node: the reason against it, or what is written: volume to claim, claim to node."""
    wanted, view = looked_at(claims, volumes)
    if reason := filter_node(wanted, node(where), view):
        return reason
    found = {}
    for write in writes_before_binding(wanted, where, wanted.existing.on(node(where))):
        annotations = write.patch["metadata"].get("annotations")
        found[write.name] = write.patch["spec"]["claimRef"]["name"] if "spec" in write.patch else annotations[next(iter(SELECTED))]
    return found


def test_the_smallest_matching_volume_is_preferred_over_provisioning():
    assert given([claim(size="2Gi")], [volume("big", "9Gi"), volume("fits", "3Gi"), volume("small", "1Gi")]) == {"fits": "a"}


@pytest.mark.parametrize(
    "other",
    [
        pytest.param(volume(size="500Mi"), id="too small"),
        pytest.param(volume(storage_class="local"), id="other class"),
        pytest.param(volume(volumeMode="Block"), id="other mode"),
        pytest.param(volume(accessModes=["ReadOnlyMany"]), id="other access"),
        pytest.param(volume(on="n2"), id="on another node"),
        pytest.param(volume(volumeAttributesClassName="fast"), id="other attributes"),
        pytest.param(volume(claimRef={"name": "b", "namespace": "d"}), id="reserved for another"),
        pytest.param(volume(claimRef={"name": "a", "namespace": "d", "uid": "earlier"}), id="of an earlier claim"),
    ],
)
def test_a_volume_is_provisioned_if_none_matches(other):
    assert given([claim()], [other]) == {"a": "n1"}
    assert given([claim(storage_class="local")], [other] if other["spec"]["storageClassName"] == "made" else []) == NO_VOLUME


def test_a_claim_being_provisioned_gets_no_existing_volume():
    assert given([claim(annotations=SELECTED)], [volume()]) == {}


def test_a_claim_with_a_selector_waits_for_a_volume_with_its_labels():
    picky = claim(selector={"matchLabels": {"tier": "gold"}})
    assert given([picky], [volume("plain"), volume("gold", "5Gi", labels={"tier": "gold"})]) == {"gold": "a"}
    assert given([picky], [volume("plain")]) == NO_VOLUME, "no driver makes volumes with labels"


def test_a_claim_with_a_data_source_gets_no_existing_volume():
    source = {"apiGroup": "snapshot.storage.k8s.io", "kind": "VolumeSnapshot", "name": "s"}
    assert given([claim(dataSource=source)], [volume()]) == {"a": "n1"}


def test_a_reserved_volume_determines_the_node():
    reserved = volume("v", "5Gi", on="n2", claimRef={"name": "a", "namespace": "d"})
    assert given([claim()], [volume("free"), reserved]) == NO_VOLUME
    assert given([claim()], [volume("free"), reserved], "n2") == {"v": "a"}


def test_claims_of_one_pod_get_volumes_of_their_own():
    claims = [claim("large", "4Gi"), claim("small", "1Gi")]
    assert given(claims, [volume("v1", "2Gi"), volume("v5", "5Gi")]) == {"v1": "small", "v5": "large"}
    assert given(claims, [volume("v5", "5Gi")]) == {"v5": "small", "large": "n1"}


def test_a_claim_with_volume_name_waits_for_the_pv_controller():
    with pytest.raises(Unschedulable, match=UNBOUND_IMMEDIATE):
        looked_at([claim(volumeName="v")], [volume()])


def test_an_assumed_volume_is_not_available_to_other_claims():
    volumes = [volume("small"), volume("large", "2Gi", on="n1"), volume("other", "3Gi", on="n2")]
    free = free_volumes(volumes)

    def near(where="n1"):
        return [v["metadata"]["name"] for v in free.choice(claim()).near(node(where))]

    assert near() == ["small", "large"]
    free.assume(volumes[0])
    assert near() == ["large"]
    free.revert_assumed(["small"])
    assert near() == ["small", "large"], "the write was refused"
    free.assume(volumes[1])
    taken = volume("large", "2Gi", on="n1", claimRef={"name": "b", "namespace": "d", "uid": "b"})
    free.changed(volumes[1], taken)
    assert near() == ["small"]
    free.changed(taken, volumes[1])
    assert near() == ["small", "large"]
    free.changed(volumes[0], None)
    assert (near(), near("n2")) == (["large"], ["other"])


def test_nodes_with_matching_volumes_are_preferred_over_provisioning():
    wanted, view = looked_at([claim()], [volume(on="n2")])
    columns = NodeInfoTable()
    for name in ("n1", "n2", "n3"):
        columns.set_node(node(name))
    places = VolumeFilter(pod("p"), wanted, columns, view, NodeView(lambda name: None, lambda name, leaving: (), lambda name: ()))
    assert [columns.name_at(each) for each in places.preferring_matching_volumes({})[NO_VOLUME].nonzero()[0]] == ["n1", "n3"]
    assert places.preferring_matching_volumes({"full": labels_mask(columns, {"kubernetes.io/hostname": "n2"})}) is None
