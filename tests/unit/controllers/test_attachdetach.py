"""The attach/detach controller."""

from __future__ import annotations

import pytest

from moorings_core.base.component_helpers.csi_names import attachment_name, unique_name
from moorings_core.client.resources import (
    CSI_DRIVERS,
    CSI_NODES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    VOLUME_ATTACHMENTS,
)
from moorings_core.kubernetes.controllers.pvc_pv_protection import ClaimProtection
from moorings_core.kubernetes.controllers.volumes.attachdetach import OUT_OF_SERVICE, AttachDetachController
from moorings_core.ports.client import Patch
from moorings_testing import pod
from tests.support.pods import claim_volumes

from .simulator import Api, World, stamp

DRIVER = "csi.example.org"
MOUNTED = unique_name(DRIVER, "h")
MADE = [attachment_name(DRIVER, "h", node) for node in "ab"]


class Cluster:
    """Two nodes with a driver, and one volume that one node at a time may have."""

    def __init__(self):
        self.api = Api()
        self.world = World(self.api, [ClaimProtection(), AttachDetachController()])  # both find pods by their claims
        for name in "ab":
            ready = {"conditions": [{"type": "Ready", "status": "True"}]}
            self.api.create(NODES, {"metadata": {"name": name}, "spec": {}, "status": ready})
            self.api.create(CSI_NODES, {"metadata": {"name": name}, "spec": {"drivers": [{"name": DRIVER, "nodeID": name}]}})
        self.volume("c", "v", "h")

    def volume(self, claim, name, handle):
        made = self.api.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": {"name": claim, "namespace": "d"}, "spec": {"volumeName": name}})
        reference = {"name": claim, "namespace": "d", "uid": made["metadata"]["uid"]}
        spec = {"csi": {"driver": DRIVER, "volumeHandle": handle}, "claimRef": reference, "accessModes": ["ReadWriteOnce"]}
        self.api.create(PERSISTENT_VOLUMES, {"metadata": {"name": name}, "spec": spec})

    def pod(self, node, claims=("c",)):
        self.api.create(PODS, pod(f"on-{node}", "d", node=node, volumes=claim_volumes(claims)))

    async def attach_all(self, finalizers=()):
        for name in await self.attached():
            held = self.api.write(Patch(VOLUME_ATTACHMENTS, "", name, {"metadata": {"finalizers": list(finalizers)}}))
            self.api.update(VOLUME_ATTACHMENTS, {**held, "status": {"attached": True}}, "status")

    async def listed(self):
        await self.world.settle()
        return [each["name"] for each in self.api.read(NODES, "a")["status"].get("volumesAttached", ())]

    def node(self, name, **changes):
        self.api.update(NODES, {**self.api.read(NODES, name), **changes})
        self.api.update(NODES, {**self.api.read(NODES, name), **changes}, "status")

    async def attached(self):
        await self.world.settle()
        return sorted(a["metadata"]["name"] for a in self.api.all(VOLUME_ATTACHMENTS))


@pytest.fixture
async def cluster():
    return Cluster()


async def test_a_volume_is_attached_for_its_pod_and_detached_after_unmount(cluster):
    cluster.pod("a")
    assert await cluster.attached() == MADE[:1]
    cluster.node("a", status={"conditions": [{"type": "Ready", "status": "True"}], "volumesInUse": [MOUNTED]})
    cluster.api.delete(PODS, "on-a", "d", grace=0)
    cluster.pod("b")
    assert await cluster.attached() == MADE[:1], "the node has not let go of it"
    cluster.node("a", status={"conditions": [{"type": "Ready", "status": "True"}]})
    assert await cluster.attached() == MADE[1:]


async def test_unscheduled_and_finished_pods_attach_no_volumes(cluster):
    cluster.pod("")
    cluster.pod("b")
    done = cluster.api.read(PODS, "on-b", "d")
    cluster.api.update(PODS, {**done, "status": {"phase": "Succeeded"}}, "status")
    cluster.pod("a")
    assert await cluster.attached() == MADE[:1]


async def test_volumes_in_use_are_detached_from_an_out_of_service_node(cluster):
    cluster.pod("a")
    await cluster.attached()
    silent = {"type": "Ready", "status": "False", "lastTransitionTime": stamp(cluster.api.now)}
    cluster.node("a", status={"conditions": [silent], "volumesInUse": [MOUNTED]})
    cluster.api.delete(PODS, "on-a", "d", grace=0)
    assert await cluster.attached() == MADE[:1]
    cluster.node("a", spec={"taints": [{"key": OUT_OF_SERVICE, "effect": "NoExecute"}]})
    assert await cluster.attached() == []


async def test_attachments_of_other_controllers_are_not_touched(cluster):
    source = {"persistentVolumeName": "elsewhere"}
    cluster.api.create(VOLUME_ATTACHMENTS, {"metadata": {"name": "mine"}, "spec": {"attacher": "x", "nodeName": "a", "source": source}})
    assert await cluster.attached() == ["mine"]


async def test_an_event_reports_an_attached_volume(cluster):
    cluster.pod("a")
    (name,) = await cluster.attached()
    attachment = cluster.api.read(VOLUME_ATTACHMENTS, name)
    cluster.api.update(VOLUME_ATTACHMENTS, {**attachment, "status": {"attached": True}}, "status")
    await cluster.world.settle()
    assert cluster.world.recorder.told == [("Normal", "SuccessfulAttachVolume", 'AttachVolume.Attach succeeded for volume "v" ')]


async def test_attachments_go_when_their_driver_comes_to_attach_nothing(cluster):
    """Upstream's spec "When CSIDriver AttachRequired changes from true to false should cleanup VolumeAttachment properly".

    It wants the pod to start, too, and hostpathplugin stages only attached volumes: upstream's populator takes a minute to notice.
    """
    cluster.api.create(CSI_DRIVERS, {"metadata": {"name": DRIVER}, "spec": {"attachRequired": True}})
    cluster.pod("a")
    cluster.node("a", status={"conditions": [{"type": "Ready", "status": "True"}], "volumesInUse": [MOUNTED]})
    assert await cluster.attached() == MADE[:1]
    cluster.api.delete(CSI_DRIVERS, DRIVER)
    assert await cluster.attached() == MADE[:1]
    cluster.api.create(CSI_DRIVERS, {"metadata": {"name": DRIVER}, "spec": {"attachRequired": False}})
    assert await cluster.attached() == MADE[:1], "the pod has had no time to mount"
    await cluster.world.pass_time(61)
    assert await cluster.attached() == []


async def test_a_pod_says_why_its_volume_is_not_attached(cluster):
    """Source: upstream's GenerateAttachVolumeFunc, and waitForVolumeAttachmentInternal (after two minutes)."""
    cluster.pod("a")
    (name,) = await cluster.attached()
    await cluster.world.pass_time(100)
    assert not cluster.world.recorder.told
    await cluster.world.pass_time(30)
    waited = f"timed out waiting for external-attacher of {DRIVER} CSI driver to attach volume h"
    begin = 'AttachVolume.Attach failed for volume "v" : '
    assert cluster.world.recorder.told == [("Warning", "FailedAttachVolume", begin + waited)]
    attachment = cluster.api.read(VOLUME_ATTACHMENTS, name)
    cluster.api.update(VOLUME_ATTACHMENTS, {**attachment, "status": {"attached": False, "attachError": {"message": "no room"}}}, "status")
    await cluster.world.settle()
    assert cluster.world.recorder.told[-1] == ("Warning", "FailedAttachVolume", f"{begin}no room")


@pytest.mark.parametrize("finalizers", [[], ["attacher"]], ids=["gone", "being detached"])
async def test_a_volume_leaves_the_nodes_status_with_its_attachment(cluster, finalizers):
    cluster.pod("a")
    await cluster.attach_all(finalizers)
    assert await cluster.listed() == [MOUNTED]
    cluster.api.delete(PODS, "on-a", "d", grace=0)
    assert await cluster.listed() == []


async def test_volumes_that_are_attached_together_are_all_in_the_nodes_status(cluster):
    cluster.volume("c2", "v2", "h2")
    cluster.pod("a", ["c", "c2"])
    await cluster.attach_all()
    assert await cluster.listed() == [MOUNTED, unique_name(DRIVER, "h2")]


@pytest.mark.parametrize("restarts", [False, True])
async def test_a_wrong_list_is_corrected_and_keeps_the_entries_of_other_plugins(cluster, restarts):
    cluster.pod("a")
    await cluster.attach_all()
    await cluster.world.settle()
    cluster.node("a", status={"volumesAttached": [{"name": unique_name(DRIVER, "deleted")}, {"name": "kubernetes.io/iscsi/x"}]})
    if restarts:
        cluster.world.restart()
    assert await cluster.listed() == [MOUNTED, "kubernetes.io/iscsi/x"]


async def test_a_volume_for_one_node_goes_to_one_of_two_pods_that_come_together(cluster):
    cluster.pod("a")
    cluster.pod("b")
    assert await cluster.attached() == MADE[:1]
    cluster.api.delete(PODS, "on-a", "d", grace=0)
    assert await cluster.attached() == MADE[1:]


async def test_a_shared_volume_follows_the_pods_of_each_node(cluster):
    cluster.api.write(Patch(PERSISTENT_VOLUMES, "", "v", {"spec": {"accessModes": ["ReadWriteMany"]}}))
    cluster.api.create(PODS, pod("without", "d", node="a"))
    assert await cluster.attached() == []
    cluster.pod("a")
    cluster.pod("b")
    cluster.node("a", status={"volumesInUse": [MOUNTED]})
    assert await cluster.attached() == sorted(MADE)
    cluster.api.delete(PODS, "on-a", "d", grace=0)
    assert await cluster.attached() == sorted(MADE)
    cluster.node("a", status={})
    assert await cluster.attached() == MADE[1:]
