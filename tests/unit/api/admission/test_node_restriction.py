"""NodeRestriction for volumes, snapshots and network: valid writes of an agent pass, one changed field is refused."""

from __future__ import annotations

import copy
import json

import pytest

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.kubernetes.api.access.node_view import SELECTED_NODE, NodeIndexes
from moorings_core.kubernetes.api.admission.node_restriction.plugin import NodeRestriction
from moorings_core.kubernetes.csi_sidecars.create_volume import persistent_volume
from moorings_core.kubernetes.csi_sidecars.external_snapshotter import _content_of
from moorings_core.kubernetes.csi_sidecars.group_snapshot_objects import content_of, member_content, member_snapshot
from moorings_core.ports.dns import endpoint_slice, service
from moorings_core.ports.errors import Forbidden
from moorings_core.ports.network import CLAIMS, RANGES, WIREGUARD_KEY
from moorings_core.ports.objects import Resource
from moorings_core.swaps.choice import Choice
from moorings_core.swaps.directives import Directive, Stage, annotation, encode
from tests.unit.access.world import GROUPS, PLURALS, World, obj

DRIVER, LABEL = "image.csi.moorings.dev", "topology.image.csi.moorings.dev/node"
SECRETS = {
    f"csi.storage.k8s.io/{kind}-secret-{part}": value
    for kind in ("provisioner", "node-publish", "snapshotter", "group-snapshotter")
    for part, value in (("name", "of-driver"), ("namespace", "keys"))
}


class Driver:
    """What objects say of a driver that is registered on node one."""

    name, topology = DRIVER, {LABEL: "one"}
    is_central = False


def node(name):
    status = {"addresses": [{"type": "InternalIP", "address": f"192.0.2.{len(name)}"}]}
    return {**obj("Node", name), "status": status, "spec": {}}


def claim(name, chosen="one", **spec):
    made = obj("PersistentVolumeClaim", name, "team", spec={"accessModes": ["ReadWriteOnce"], "storageClassName": "local", **spec})
    made["metadata"] |= {"annotations": {SELECTED_NODE: chosen} if chosen else {}, "resourceVersion": "1"}
    return made


def volume_of(of, handle="vol-1"):
    """Return the PersistentVolume that an agent of node one makes for a claim."""
    answer = csi.Volume(volume_id=handle, capacity_bytes=1 << 20, accessible_topology=[csi.Topology(segments=Driver.topology)])
    return persistent_volume(of, CLASS, Driver, answer)


CLASS = obj("StorageClass", "local", provisioner=DRIVER, parameters=SECRETS, reclaimPolicy="Delete", volumeBindingMode="Immediate")
SNAPSHOT_CLASS = obj("VolumeSnapshotClass", "quick", driver=DRIVER, parameters=SECRETS, deletionPolicy="Delete")
GROUP_CLASS = obj("VolumeGroupSnapshotClass", "quick", driver=DRIVER, parameters=SECRETS, deletionPolicy="Delete")
WANTED, BOUND, FAR = claim("wanted"), claim("bound", volumeName="pvc-uid-bound"), claim("far", "two")
OWN = volume_of(BOUND, "vol-bound")
ELSEWHERE = volume_of({**FAR, "metadata": {**FAR["metadata"], "uid": "uid-far"}}, "vol-far")
ELSEWHERE["spec"]["nodeAffinity"]["required"]["nodeSelectorTerms"][0]["matchExpressions"][0]["values"] = ["three"]
SNAPSHOT = obj("VolumeSnapshot", "s", "team", spec={"volumeSnapshotClassName": "quick", "source": {"persistentVolumeClaimName": "bound"}})
GROUP = obj("VolumeGroupSnapshot", "g", "team", spec={"volumeGroupSnapshotClassName": "quick", "source": {"selector": {}}})
PLACE = {"storage.moorings.dev/topology": json.dumps(Driver.topology)}
CONTENT = _content_of(SNAPSHOT, OWN, SNAPSHOT_CLASS, Driver)
GROUP_CONTENT = content_of(GROUP, [OWN], GROUP_CLASS, PLACE)
MEMBER = {"volumeHandle": "vol-bound", "snapshotHandle": "snap-1"}
TAKEN = {**GROUP_CONTENT, "status": {"volumeGroupSnapshotHandle": "group-1", "volumeSnapshotInfoList": [MEMBER]}}
LEASE = obj("Lease", "metal-uid-web", "kube-system", spec={"holderIdentity": "one"})
LEASE["metadata"]["annotations"] = {"moorings.dev/service": "team/web"}
BLOCKS = obj("ConfigMap", CLAIMS, "kube-system", data={"one": "10.64.0.0/26", "three": "10.64.0.64/26"})


@pytest.fixture
def world():
    made = World()
    made.put(*map(node, ("one", "three")))
    made.put(obj("CSIDriver", DRIVER, spec={}), obj("CSINode", "one", spec={"drivers": [{"name": DRIVER}]}))
    made.put(CLASS, SNAPSHOT_CLASS, GROUP_CLASS, WANTED, BOUND, FAR, OWN, ELSEWHERE, SNAPSHOT, GROUP, BLOCKS)
    made.put(obj("Service", "web", "team"))
    return made


def written(world, operation, new, old=None, subresource=""):
    """Return why node one may not write something, "" where it may."""
    about = new or old
    plural = {"Lease": "leases", "EndpointSlice": "endpointslices"}.get(about["kind"]) or PLURALS[about["kind"]]
    group = {"Lease": "coordination.k8s.io", "EndpointSlice": "discovery.k8s.io"}.get(about["kind"]) or GROUPS.get(about["kind"], "")
    try:
        guard = NodeRestriction(world.cache, "one", NodeIndexes(world.cache))
        guard(operation, Resource(group, "v1", plural, about["kind"], True), subresource, new, old)
    except Forbidden as error:
        return str(error)
    return ""


def changed(original, path, value):
    """Return an object with one field of another value; path: its place, names joined by "|"."""
    made = copy.deepcopy(original)
    *parts, last = path.split("|")
    place = made
    for part in parts:
        place = place[int(part)] if isinstance(place, list) else place.setdefault(part, {})
    place[last] = value
    return made


SECRET = {"namespace": "vault", "name": "crown"}
DELETION = "provisioner-deletion-secret-"
VOLUME_LIES = [
    ("spec|csi|nodePublishSecretRef", SECRET, "csi.nodePublishSecretRef"),
    ("spec|csi|controllerExpandSecretRef", SECRET, "csi.controllerExpandSecretRef"),
    (f"metadata|annotations|volume.kubernetes.io/{DELETION}name", "crown", f"annotation volume.kubernetes.io/{DELETION}name"),
    ("spec|csi", None, "by its CSI driver"),
    ("spec|csi|driver", "other.example.com", "by its CSI driver"),
    ("spec|csi|volumeHandle", "vol-far", "is that of another PersistentVolume"),
    ("spec|claimRef|uid", "uid-other", "of an existing claim"),
    ("spec|claimRef", {"namespace": "team", "name": "far", "uid": "uid-far"}, "of an existing claim"),
    ("spec|nodeAffinity|required|nodeSelectorTerms|0|matchExpressions|0|values", ["three"], "that the node can reach"),
    ("spec|persistentVolumeReclaimPolicy", "Retain", "persistentVolumeReclaimPolicy"),
    ("spec|mountOptions", ["suid"], "mountOptions"),
    ("metadata|ownerReferences", [{"kind": "Node"}], "ownerReferences"),
]


def test_a_node_creates_volumes_for_claims_that_selected_it(world):
    assert written(world, "CREATE", volume_of(WANTED)) == ""
    assert f"{SELECTED_NODE} names the node" in written(world, "CREATE", volume_of(FAR))
    assert f"{SELECTED_NODE} names the node" in written(world, "CREATE", volume_of(BOUND))
    world.put(obj("CSINode", "one", spec={"drivers": []}))
    assert "registered on the node" in written(world, "CREATE", volume_of(WANTED))


@pytest.mark.parametrize(("path", "value", "why"), VOLUME_LIES, ids=[path for path, _, _ in VOLUME_LIES])
def test_a_new_volume_has_to_match_its_claim_and_class(world, path, value, why):
    assert why in written(world, "CREATE", changed(volume_of(WANTED), path, value))


def test_a_node_updates_and_deletes_its_own_volumes_only(world):
    grown = changed(OWN, "spec|capacity", {"storage": "1Gi"})
    assert written(world, "UPDATE", changed(grown, "metadata|finalizers", ["external-attacher/image"]), OWN) == ""
    assert "may only update capacity" in written(world, "UPDATE", changed(OWN, "spec|csi|controllerExpandSecretRef", SECRET), OWN)
    assert "may only update capacity" in written(world, "UPDATE", changed(OWN, "spec|claimRef|name", "wanted"), OWN)
    assert "that the node can reach" in written(world, "UPDATE", changed(ELSEWHERE, "spec|capacity", {}), ELSEWHERE)
    hostile = obj("PersistentVolume", "disk", spec={"hostPath": {"path": "/srv"}})
    assert "may only write PersistentVolumes of CSI drivers" in written(world, "UPDATE", hostile, hostile)
    released = {**OWN, "status": {"phase": "Released"}}
    assert written(world, "DELETE", None, released) == ""
    assert "released by their claim" in written(world, "DELETE", None, {**OWN, "status": {"phase": "Bound"}})


def test_a_node_annotates_claims_of_its_drivers_only(world):
    free = claim("free", "")
    assert written(world, "UPDATE", claim("free", "one"), free) == ""
    world.put({**CLASS, "volumeBindingMode": "WaitForFirstConsumer"})
    assert "volumeBindingMode Immediate" in written(world, "UPDATE", claim("free", "one"), free), "pods would follow the claim"
    assert "may only update PVC status" in written(world, "UPDATE", changed(free, "spec|volumeName", "mine"), free)
    where = f"metadata|annotations|{'storage.moorings.dev/source-topology'}"
    sourced = claim("free", "", dataSource={"kind": "PersistentVolumeClaim", "name": "bound"})
    assert written(world, "UPDATE", changed(sourced, where, json.dumps(Driver.topology)), sourced) == ""
    chosen = changed(sourced, f"metadata|annotations|{SELECTED_NODE}", "three")
    assert written(world, "UPDATE", changed(chosen, where, json.dumps(Driver.topology)), chosen) == "", (
        "the scheduler chose without knowing"
    )
    assert "to itself" in written(world, "UPDATE", sourced, chosen)
    assert "source is on the node" in written(world, "UPDATE", changed(sourced, where, json.dumps({LABEL: "three"})), sourced)
    assert "source is on the node" in written(world, "UPDATE", changed(free, where, json.dumps(Driver.topology)), free)
    world.put(claim("far", "two", volumeName=ELSEWHERE["metadata"]["name"]))
    elsewhere = claim("free", "", dataSource={"kind": "PersistentVolumeClaim", "name": "far"})
    assert "source is on the node" in written(world, "UPDATE", changed(elsewhere, where, json.dumps(Driver.topology)), elsewhere)


def test_a_node_updates_the_status_of_claims_with_volumes_on_it(world):
    assert written(world, "UPDATE", changed(BOUND, "status|capacity", {"storage": "1Gi"}), BOUND, "status") == ""
    other = claim("far", "two", volumeName=ELSEWHERE["metadata"]["name"])
    assert "may only update the status" in written(world, "UPDATE", changed(other, "status|capacity", {}), other, "status")
    for volume, why in ((OWN, ""), (ELSEWHERE, "local to the node")):
        local = {field: value for field, value in volume["spec"].items() if field != "csi"} | {"local": {"path": "/mnt"}}
        world.put({**volume, "spec": local})
        bound = claim("bound", volumeName=volume["metadata"]["name"])
        refused = written(world, "UPDATE", changed(bound, "status|capacity", {"storage": "1Gi"}), bound, "status")
        assert why in refused and bool(why) == bool(refused)
    assert "is not allowed to update fields" in written(world, "UPDATE", changed(BOUND, "status|phase", "Lost"), BOUND, "status")


def test_a_node_updates_volume_attachments_of_its_drivers_only(world):
    attachment = obj(
        "VolumeAttachment", "a", spec={"attacher": DRIVER, "nodeName": "three", "source": {"persistentVolumeName": "pvc-uid-bound"}}
    )
    marked = changed(attachment, "metadata|annotations", {"csi.alpha.kubernetes.io/node-id": "i-1"})
    assert written(world, "UPDATE", changed(marked, "metadata|finalizers", ["external-attacher/image"]), attachment) == ""
    assert written(world, "UPDATE", changed(attachment, "status|attached", True), attachment, "status") == ""
    foreign = changed(attachment, "spec|attacher", "other.example.com")
    assert "registered on the node" in written(world, "UPDATE", changed(foreign, "status|attached", True), foreign, "status")
    assert "may only update status" in written(world, "UPDATE", changed(attachment, "spec|nodeName", "one"), attachment)


def test_a_node_writes_storage_capacities_of_its_drivers_only(world):
    room = obj(
        "CSIStorageCapacity", "c", "kube-system", storageClassName="local", capacity="1Gi", nodeTopology={"matchLabels": {LABEL: "one"}}
    )
    room["metadata"]["labels"] = {"csi.storage.k8s.io/drivername": DRIVER}
    assert written(world, "CREATE", room) == written(world, "UPDATE", {**room, "capacity": "2Gi"}, room) == ""
    elsewhere = changed(room, "nodeTopology|matchLabels", {LABEL: "three"})
    for operation, new, old in (("CREATE", elsewhere, None), ("UPDATE", elsewhere, elsewhere), ("DELETE", None, elsewhere)):
        assert "of its own topology" in written(world, operation, new, old)
    assert "may only update the capacity" in written(world, "UPDATE", {**room, "storageClassName": "other"}, room)
    world.put(obj("CSINode", "one", spec={"drivers": []}))
    assert "registered on the node" in written(world, "UPDATE", room, room)
    assert written(world, "DELETE", None, room) == ""


def test_a_node_unselects_itself_if_its_driver_cannot_provision(world):
    for mode in ("Immediate", "WaitForFirstConsumer"):
        world.put({**CLASS, "volumeBindingMode": mode})
        taken = changed(claim("free", "one"), "metadata|finalizers", ["provisioning.moorings.dev/volume"])
        assert written(world, "UPDATE", claim("free", ""), taken) == ""
    orphan = changed(taken, "spec|storageClassName", "gone")
    assert written(world, "UPDATE", changed(orphan, "metadata|finalizers", []), orphan) == ""


CONTENT_LIES = [
    ("metadata|annotations|snapshot.storage.kubernetes.io/deletion-secret-name", "crown", "another secret than the class"),
    ("spec|source|volumeHandle", "vol-far", "source claim"),
    ("spec|source", {"snapshotHandle": "snap-9"}, "source claim"),
    ("spec|volumeSnapshotClassName", "other", "of the requested class"),
    ("spec|driver", "other.example.com", "registered on the node"),
    ("spec|deletionPolicy", "Retain", "deletionPolicy"),
    ("spec|volumeSnapshotRef|uid", "uid-other", "an existing"),
    ("metadata|annotations|storage.moorings.dev/topology", json.dumps({LABEL: "three"}), "of its own topology"),
]


@pytest.mark.parametrize(("path", "value", "why"), CONTENT_LIES, ids=[path for path, _, _ in CONTENT_LIES])
def test_snapshot_contents_have_to_match_snapshot_and_class(world, path, value, why):
    assert written(world, "CREATE", CONTENT) == ""
    assert why in written(world, "CREATE", changed(CONTENT, path, value))


def test_a_node_updates_snapshot_contents_of_its_drivers_only(world):
    loose = changed(CONTENT, "spec|volumeSnapshotRef|uid", "")
    assert written(world, "UPDATE", CONTENT, loose) == ""
    assert "to that of the object that it names" in written(world, "UPDATE", changed(CONTENT, "spec|volumeSnapshotRef|uid", "u"), loose)
    assert written(world, "UPDATE", changed(CONTENT, "status|readyToUse", True), CONTENT, "status") == ""
    secret = "metadata|annotations|snapshot.storage.kubernetes.io/deletion-secret-name"
    assert "may only update status" in written(world, "UPDATE", changed(CONTENT, secret, "crown"), CONTENT)
    assert "is being deleted" in written(world, "DELETE", None, CONTENT)
    world.put(changed(SNAPSHOT, "metadata|deletionTimestamp", "2026-01-01T00:00:00Z"))
    assert written(world, "DELETE", None, CONTENT) == ""


def test_a_node_creates_member_snapshots_of_its_groups(world):
    assert written(world, "CREATE", GROUP_CONTENT) == ""
    foreign = changed(GROUP_CONTENT, "spec|source|volumeHandles", ["vol-bound", "vol-far"])
    assert "source claim" in written(world, "CREATE", foreign)
    member = member_content(GROUP, TAKEN, MEMBER, OWN)
    assert "an existing group snapshot" in written(world, "CREATE", member)
    world.put(TAKEN)
    assert written(world, "CREATE", member) == ""
    secret = "metadata|annotations|snapshot.storage.kubernetes.io/deletion-secret-name"
    assert "another secret" in written(world, "CREATE", changed(member, secret, "crown"))
    snapshot = member_snapshot(GROUP, MEMBER, OWN)
    assert written(world, "CREATE", snapshot) == ""
    assert "belong to a group snapshot" in written(world, "CREATE", changed(snapshot, "metadata|ownerReferences", []))
    assert "is being deleted" in written(world, "DELETE", None, snapshot)


@pytest.mark.parametrize("known", [SNAPSHOT_CLASS, GROUP_CLASS], ids=lambda known: known["kind"])
def test_a_node_cannot_write_snapshot_classes(world, known):
    for operation, new, old in (("CREATE", known, None), ("UPDATE", known, known), ("DELETE", None, known)):
        assert "may only read" in written(world, operation, new, old)


def test_a_node_creates_kube_dns_and_its_own_endpoint_slice_only(world):
    dns = service("10.96.0.0/16")
    assert written(world, "CREATE", dns) == ""
    for path, value in (("spec|externalIPs", ["203.0.113.77"]), ("spec|selector", {"a": "b"}), ("spec|type", "LoadBalancer")):
        assert path.rpartition("|")[2] in written(world, "CREATE", changed(dns, path, value))
    assert 'may only create the Service "kube-system/kube-dns"' in written(world, "CREATE", changed(dns, "metadata|name", "lure"))
    own = endpoint_slice(node("one"), "192.0.2.3", 53)
    assert written(world, "CREATE", own) == written(world, "DELETE", None, own) == ""
    assert "addresses of the node" in written(world, "CREATE", changed(own, "endpoints|0|addresses", ["192.0.2.5"]))
    assert "addresses of the node" in written(world, "CREATE", changed(own, "endpoints|0|nodeName", "three"))
    assert "may only write endpoints of" in written(world, "CREATE", changed(own, "metadata|labels|kubernetes.io/service-name", "web"))
    other = changed(own, "metadata|name", "kube-dns-three")
    assert 'may only write the EndpointSlice "kube-system/kube-dns-one"' in written(world, "DELETE", None, other)


def test_a_node_claims_and_announces_free_pod_cidrs_only(world):
    assert written(world, "UPDATE", changed(BLOCKS, "data|one", "10.64.0.0/26 10.64.0.128/26"), BLOCKS) == ""
    for line, why in (
        ("10.64.0.64/27", "another node"),
        ("10.64.0.0/16", "another node"),
        ("198.51.100.0/26", "podCIDRs"),
        ("x", "podCIDRs"),
    ):
        assert why in written(world, "UPDATE", changed(BLOCKS, "data|one", line), BLOCKS)
    assert "of the node 'three'" in written(world, "UPDATE", changed(BLOCKS, "data|three", ""), BLOCKS)
    gone = changed(BLOCKS, "data|four", "10.64.1.0/26")
    assert written(world, "UPDATE", BLOCKS, gone) == "", "lines of nodes that are gone go with them"
    here = node("one")
    assert written(world, "UPDATE", changed(here, f"metadata|annotations|{RANGES}", "10.64.0.0/26"), here) == ""
    assert "has not claimed" in written(world, "UPDATE", changed(here, f"metadata|annotations|{RANGES}", "10.64.0.64/26"), here)
    assert "spec.podCIDRs" in written(world, "UPDATE", changed(here, "spec|podCIDRs", ["10.64.0.64/26"]), here)


def test_a_node_takes_part_in_leader_election_for_service_addresses(world):
    assert written(world, "CREATE", LEASE) == ""
    assert "for itself" in written(world, "CREATE", changed(LEASE, "spec|holderIdentity", "three"))
    assert "existing Services" in written(world, "CREATE", changed(LEASE, "metadata|name", "metal-other"))
    taken = changed(LEASE, "spec|holderIdentity", "three")
    assert written(world, "UPDATE", LEASE, taken) == written(world, "UPDATE", changed(LEASE, "spec|holderIdentity", ""), LEASE) == ""


def test_a_registered_node_cannot_join_the_gateways_selector(world):
    text = "gateway: {backend: haproxy, parameters: {nodeSelector: {edge: a}}}"
    directive = Directive("id", "swap", Stage.PREPARE, Choice(), Choice("haproxy", {"nodeSelector": {"edge": "b"}}))
    stored = obj("ConfigMap", "moorings", "kube-system", data={"cluster.yaml": text})
    world.put(changed(stored, "metadata|annotations", {annotation("gateway"): encode(directive)}))
    selected, next_selected, other = (changed(node("one"), "metadata|labels|edge", value) for value in "abc")
    assert "kubectl label --overwrite node one edge=a" in written(world, "UPDATE", selected, other)
    assert "edge=b" in written(world, "UPDATE", next_selected, node("one"), "status")
    assert [written(world, "CREATE", selected), *(written(world, "UPDATE", new, selected) for new in (selected, other))] == [""] * 3


def encrypting(name, created, ready="True"):
    made = changed(node(name), "status|conditions", [{"type": "Ready", "status": ready}])
    made["metadata"] |= {"creationTimestamp": created, "annotations": {WIREGUARD_KEY: f"{name:a<42}A="}}
    return made


@pytest.mark.parametrize("last", ["A", "B"])  # both decode to the same bytes
def test_a_node_may_not_announce_the_key_of_another(world, last):
    own = encrypting("one", "2026-01-01T00:00:00Z")
    world.put(own, encrypting("three", "2026-02-01T00:00:00Z"))
    path = f"metadata|annotations|{WIREGUARD_KEY}"
    assert 'key of the node "three"' in written(world, "UPDATE", changed(own, path, f"{'three':a<42}{last}="), own)
    assert written(world, "UPDATE", changed(own, path, f"{'new':a<42}A="), own) == ""


@pytest.mark.parametrize(
    ("created", "ready", "is_refused"),
    [("2026-02-01T00:00:00Z", "True", True), ("2026-02-01T00:00:00Z", "Unknown", False), ("2025-01-01T00:00:00Z", "True", False)],
)
def test_a_node_may_not_take_the_tunnel_address_of_a_live_younger_one(world, created, ready, is_refused):
    own = encrypting("one", "2026-01-01T00:00:00Z")
    other = encrypting("three", created, ready)
    world.put(own, other)
    reason = written(world, "UPDATE", changed(own, "status|addresses", other["status"]["addresses"]), own, "status")
    assert ('InternalIP 192.0.2.5 of the node "three"' in reason) == is_refused
