"""Claims and volumes bind step by step, whatever is lost in between."""

import copy
import dataclasses

import pytest

from moorings_core.base.component_helpers.storage_class import allows_topology
from moorings_core.base.component_helpers.volume_matching import find_volume
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES
from moorings_core.kubernetes.controllers.volumes.pv_claim_binder import (
    BIND_COMPLETED,
    PROVISIONER,
    SELECTED_NODE,
    VolumesView,
    claim_step,
    volume_step,
)
from moorings_core.kubernetes.controllers.volumes.pv_controller_base import PersistentVolumeController
from tests.unit.controllers.simulator import Api
from tests.unit.controllers.simulator import World as Simulated

WAITING = {"metadata": {"name": "wait"}, "provisioner": "x", "volumeBindingMode": "WaitForFirstConsumer"}
IMMEDIATE = {"metadata": {"name": "now"}, "provisioner": "x", "volumeBindingMode": "Immediate"}
BY_HAND = {"metadata": {"name": "hand"}, "provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "Immediate"}


def claim(storage_class="hand", size="1Gi", **spec):
    metadata = {"name": "data", "namespace": "a", "uid": "u1", "resourceVersion": "1"}
    requests = {"resources": {"requests": {"storage": size}}, "accessModes": ["ReadWriteOnce"], "storageClassName": storage_class}
    return {"metadata": metadata, "spec": {**requests, **spec}}


def volume(name="v", size="1Gi", storage_class="hand", phase="Available", **spec):
    body = {"capacity": {"storage": size}, "accessModes": ["ReadWriteOnce"], "storageClassName": storage_class}
    return {"metadata": {"name": name, "resourceVersion": "1"}, "spec": {**body, **spec}, "status": {"phase": phase}}


def merge(target, patch):
    for key, value in patch.items():
        if isinstance(value, dict):
            merge(target.setdefault(key, {}), value)
        else:
            target[key] = value


class World:
    """Claims and volumes with the writes applied to them."""

    def __init__(self, claims=(), volumes=(), default=""):
        self.claims = {(c["metadata"]["name"], c["metadata"]["namespace"]): copy.deepcopy(c) for c in claims}
        self.volumes = {v["metadata"]["name"]: copy.deepcopy(v) for v in volumes}
        classes = {c["metadata"]["name"]: c for c in (WAITING, IMMEDIATE, BY_HAND)}
        self.view = VolumesView(
            self.volumes.get,
            lambda: list(self.volumes.values()),
            lambda n, ns: self.claims.get((n, ns)),
            classes.get,
            lambda: default,
        )

    @property
    def claim(self):
        return self.claims["data", "a"]

    def settle(self, one_write_at_a_time=True):
        """Apply writes until nothing is left to do; return how many there were."""
        count = 0
        while writes := [
            *(w for c in self.claims.values() for w in claim_step(c, self.view).writes),
            *(w for v in self.volumes.values() for w in volume_step(v, self.view).writes),
        ]:
            for write in writes[:1] if one_write_at_a_time else writes:
                target = self.volumes[write.name] if write.resource.plural == "persistentvolumes" else self.claim
                merge(target, copy.deepcopy(write.patch))
                count += 1
            assert count < 50, "the writes never come to an end"
        return count


@pytest.mark.parametrize("stepwise", [True, False])
def test_a_claim_binds_to_the_smallest_volume_that_fits(stepwise):
    world = World([claim(size="2Gi")], [volume("big", "10Gi"), volume("fits", "3Gi"), volume("small", "1Gi")])
    world.settle(stepwise)
    assert world.claim["spec"]["volumeName"] == "fits"
    assert BIND_COMPLETED in world.claim["metadata"]["annotations"]
    assert (world.claim["status"]["phase"], world.claim["status"]["capacity"]) == ("Bound", {"storage": "3Gi"})
    assert {n: v["status"]["phase"] for n, v in world.volumes.items()} == {
        "big": "Available",
        "fits": "Bound",
        "small": "Available",
    }
    assert world.settle() == 0


@pytest.mark.parametrize(
    "other",
    [
        pytest.param(volume(size="500Mi"), id="too small"),
        pytest.param(volume(storage_class="else"), id="other class"),
        pytest.param(volume(volumeMode="Block"), id="other mode"),
        pytest.param(volume(accessModes=["ReadOnlyMany"]), id="other access"),
        pytest.param(volume(phase="Released", claimRef={"name": "data", "namespace": "a", "uid": "old"}), id="of an earlier claim"),
        pytest.param(volume(claimRef={"name": "other", "namespace": "a"}), id="reserved for another"),
    ],
)
def test_a_volume_that_does_not_fit_is_left_alone(other):
    assert find_volume(claim(), [other]) is None


def test_a_reserved_volume_wins_over_a_smaller_one():
    reserved = volume("reserved", "5Gi", claimRef={"name": "data", "namespace": "a"})
    world = World([claim()], [volume("small"), reserved])
    world.settle()
    assert world.claim["spec"]["volumeName"] == "reserved"


def test_a_claim_that_names_its_volume_gets_it():
    world = World([claim(volumeName="v")], [volume("v"), volume("w")])
    world.settle()
    assert world.volumes["v"]["spec"]["claimRef"]["uid"] == "u1"
    assert world.claim["status"]["phase"] == "Bound"


def test_a_class_that_waits_names_its_provisioner_only_after_a_node_was_chosen():
    world = World([claim("wait")])
    world.settle()
    assert "annotations" not in world.claim["metadata"]
    world.claim["metadata"]["annotations"] = {SELECTED_NODE: "n"}
    world.settle()
    assert world.claim["metadata"]["annotations"][PROVISIONER] == "x"


def test_an_immediate_class_names_its_provisioner_at_once():
    world = World([claim("now")])
    world.settle()
    assert world.claim["metadata"]["annotations"] == {PROVISIONER: "x", "volume.beta.kubernetes.io/storage-provisioner": "x"}
    assert world.claim["status"]["phase"] == "Pending"


def test_a_provisioned_volume_is_bound():
    made = volume("pvc-u1", storage_class="wait", phase="", claimRef={"name": "data", "namespace": "a", "uid": "u1"})
    world = World([claim("wait")], [made])
    world.settle()
    assert (world.claim["spec"]["volumeName"], world.volumes["pvc-u1"]["status"]["phase"]) == ("pvc-u1", "Bound")


@pytest.mark.parametrize(("before", "told"), [("1Gi", "1Gi"), ("much", "6Gi")])
def test_a_claim_has_what_the_file_system_of_its_volume_has(before, told):
    """A volume that grew and was not mounted since. Source: upstream's updateClaimStatus (AnnPreResizeCapacity)."""
    grown = volume(size="6Gi")
    grown["metadata"]["annotations"] = {"volume.alpha.kubernetes.io/pre-resize-capacity": before}
    world = World([claim(size="6Gi", volumeName="v")], [grown])
    world.settle()
    assert (world.claim["status"]["phase"], world.claim["status"]["capacity"]) == ("Bound", {"storage": told})


def test_a_volume_whose_claim_is_gone_is_released_and_never_rebound():
    world = World([], [volume(phase="Bound", claimRef={"name": "data", "namespace": "a", "uid": "gone"})])
    world.settle()
    assert world.volumes["v"]["status"]["phase"] == "Released"
    again = World([claim()], world.volumes.values())
    again.settle()
    assert "volumeName" not in again.claim["spec"]


@pytest.mark.parametrize(
    ("spec", "annotations", "phase"),
    [
        ({"persistentVolumeReclaimPolicy": "Delete", "hostPath": {"path": "/srv/a"}}, {}, "Failed"),
        ({"persistentVolumeReclaimPolicy": "Recycle", "hostPath": {"path": "/srv/a"}}, {}, "Failed"),
        ({"persistentVolumeReclaimPolicy": "Delete", "csi": {"driver": "d", "volumeHandle": "h"}}, {}, "Released"),
        ({"persistentVolumeReclaimPolicy": "Delete", "hostPath": {"path": "/srv/a"}}, {"pv.kubernetes.io/provisioned-by": "x"}, "Released"),
        ({"persistentVolumeReclaimPolicy": "Retain", "hostPath": {"path": "/srv/a"}}, {}, "Released"),
    ],
)
def test_a_released_volume_that_nothing_deletes_is_failed(spec, annotations, phase):
    left = volume(phase="Bound", claimRef={"name": "data", "namespace": "a", "uid": "gone"}, **spec)
    left["metadata"]["annotations"] = annotations
    world = World([], [left])
    world.settle()
    assert world.volumes["v"]["status"]["phase"] == phase
    del world.volumes["v"]["spec"]["claimRef"]
    world.settle()
    assert world.volumes["v"]["status"]["phase"] == "Available", "who frees it has looked after it"


def test_a_bound_claim_whose_volume_vanished_is_lost():
    world = World([claim(volumeName="gone")])
    world.claim["metadata"]["annotations"] = {BIND_COMPLETED: "yes"}
    world.settle()
    assert world.claim["status"]["phase"] == "Lost"


def test_a_claim_without_a_class_gets_the_default_when_there_is_one():
    world = World([claim(None)], default="now")
    world.settle()
    assert world.claim["spec"]["storageClassName"] == "now"


def test_a_class_that_waits_is_bound_only_to_what_is_reserved():
    """The scheduler chooses, for it knows the node."""
    world = World([claim("wait")], [volume(storage_class="wait")])
    world.settle()
    assert "volumeName" not in world.claim["spec"]
    world.volumes["v"]["spec"]["claimRef"] = {"name": "data", "namespace": "a"}
    world.settle()
    assert world.claim["spec"]["volumeName"] == "v"


def test_a_volume_that_lost_its_reference_is_bound_again():
    world = World([claim()], [volume()])
    world.settle()
    del world.volumes["v"]["spec"]["claimRef"]
    world.settle()
    assert (world.claim["status"]["phase"], world.volumes["v"]["spec"]["claimRef"]["uid"]) == ("Bound", "u1")


@pytest.mark.parametrize(
    ("policy", "by", "left"),
    [
        pytest.param("Delete", {"pv.kubernetes.io/provisioned-by": "x"}, ("Released", {"uid": "u1"}), id="made for the claim"),
        pytest.param("Retain", {"pv.kubernetes.io/bound-by-controller": "yes"}, ("Available", None), id="chosen by the controller"),
        pytest.param("Retain", {}, ("Available", {"uid": None}), id="reserved by its maker"),
    ],
)
def test_a_volume_whose_claim_has_another_one_is_free_again(policy, by, left):
    reference = {"name": "data", "namespace": "a", "uid": "u1"}
    other = volume("other", phase="Bound", persistentVolumeReclaimPolicy=policy, claimRef=reference)
    other["metadata"]["annotations"] = by
    world = World([claim(volumeName="v")], [volume(), other])
    world.settle()
    wanted, found = left[1], world.volumes["other"]
    assert found["status"]["phase"] == left[0]
    assert found["spec"]["claimRef"] == (None if wanted is None else reference | wanted)


def said(of, *volumes, default="", unscheduled=()):
    world = World([of], volumes, default)
    world.settle()
    view = dataclasses.replace(world.view, unscheduled=lambda claim: unscheduled)
    return [(note.type, note.reason, note.message) for note in claim_step(world.claim, view).events]


MISMATCH = 'Cannot bind to requested volume "v": '


@pytest.mark.parametrize(
    ("of", "volumes", "reason", "message"),
    [
        (claim("wait"), (), "WaitForFirstConsumer", "waiting for first consumer to be created before binding"),
        (claim(""), (), "FailedBinding", "no persistent volumes available for this claim and no storage class is set"),
        (claim("typo"), (), "ProvisioningFailed", 'storageclass.storage.k8s.io "typo" not found'),
        (claim("hand"), (), "ProvisioningFailed", "no volume plugin matched name: kubernetes.io/no-provisioner"),
        (claim("now", selector={"matchLabels": {"a": "b"}}), (), "ProvisioningFailed", "claim Selector is not supported"),
        (claim("now"), (), "ExternalProvisioning", "Waiting for a volume to be created either by the external provisioner 'x' or"),
        (claim(volumeName="v"), [volume(storage_class="")], "VolumeMismatch", f"{MISMATCH}storageClassName does not match"),
        (claim(volumeName="v", size="5Gi"), [volume()], "VolumeMismatch", f"{MISMATCH}requested PV is too small"),
        (claim(volumeName="v", accessModes=["ReadWriteMany"]), [volume()], "VolumeMismatch", f"{MISMATCH}incompatible accessMode"),
        (claim(volumeName="v", volumeMode="Block"), [volume()], "VolumeMismatch", f"{MISMATCH}incompatible volumeMode"),
        (
            claim(volumeName="v"),
            [volume(claimRef={"name": "other", "namespace": "a"})],
            "FailedBinding",
            'volume "v" already bound to a different claim.',
        ),
    ],
)
def test_a_pending_claim_says_what_it_waits_for(of, volumes, reason, message):
    ((_, found, text),) = said(of, *volumes)
    assert found == reason
    assert text.startswith(message)


def test_a_claim_names_the_pods_that_find_no_node():
    assert said(claim("wait"), unscheduled=["p"]) == [("Normal", "WaitForPodScheduled", "waiting for pod p to be scheduled")]
    assert said(claim("wait"), unscheduled=["p", "q"])[0][2] == "waiting for pods p,q to be scheduled"


def test_the_old_annotation_of_a_class_wins_over_the_field():
    old = claim(None)
    old["metadata"]["annotations"] = {"volume.beta.kubernetes.io/storage-class": "hand"}
    world = World([old], [volume("other", storage_class="now"), volume("v")], default="now")
    world.settle()
    assert world.claim["spec"]["volumeName"] == "v"
    assert world.claim["spec"]["storageClassName"] is None


async def test_a_claim_made_before_the_volume_that_it_names_is_bound():
    api = Api()
    sim = Simulated(api, [PersistentVolumeController()])
    api.create(PERSISTENT_VOLUME_CLAIMS, claim(volumeName="v"))
    await sim.settle()
    api.create(PERSISTENT_VOLUMES, volume())
    await sim.settle()
    assert api.read(PERSISTENT_VOLUME_CLAIMS, "data", "a")["status"]["phase"] == "Bound"


@pytest.mark.parametrize(
    ("topologies", "admitted"),
    [
        ([], True),
        ([{"matchLabelExpressions": [{"key": "place", "values": ["here", "there"]}]}], True),
        ([{"matchLabelExpressions": [{"key": "place", "values": ["there"]}]}], False),
        ([{"matchLabelExpressions": [{"key": "other", "values": ["here"]}]}], False),
        ([{"matchLabelExpressions": [{"key": "place", "values": ["there"]}]}, {"matchLabelExpressions": []}], True),
    ],
)
def test_allowed_topologies_select_drivers(topologies, admitted):
    assert allows_topology(topologies, {"place": "here"}) is admitted


def test_a_local_volume_is_bound_once_it_is_available():
    """Upstream's spec recycles local volumes: it deletes one that changes before it is available."""
    new, other = (volume(phase="Pending", **source) for source in ({"local": {"path": "/a"}}, {"nfs": {"server": "s", "path": "/a"}}))
    assert find_volume(claim(), [new]) is None
    assert find_volume(claim(), [other]) == other, "else a provisioner might make one meanwhile"
    assert find_volume(claim(), [volume(local={"path": "/a"})])
