"""The failover controller, together with attach/detach."""

from datetime import timedelta

import pytest

from moorings_core.base.component_helpers.fencing import FENCES, UNREACHABLE
from moorings_core.client.resources import CSI_DRIVERS, LEASES, NODES, PERSISTENT_VOLUMES, PODS, VOLUME_ATTACHMENTS
from moorings_core.kubernetes.controllers.nodelifecycle import LEASE_NAMESPACE
from moorings_core.kubernetes.controllers.volumes.attachdetach import AttachDetachController
from moorings_core.kubernetes.controllers.volumes.failover import FailoverController
from moorings_core.ports.client import Patch
from moorings_core.ports.cluster import Timing
from moorings_core.ports.simulation import SIMULATED
from moorings_testing import pod

from .simulator import World, stamp
from .test_attachdetach import DRIVER, MADE, MOUNTED, Cluster

OWNER = {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "db", "uid": "u", "controller": True}


async def running(*, fences="true", seconds=300, owners=(OWNER,), claims=("c",), second_mode="ReadWriteOnce"):
    """Return a cluster whose node `a` has the volume mounted for the pod `db`."""
    cluster = Cluster()
    cluster.world = World(cluster.api, [AttachDetachController(), FailoverController(Timing())])
    cluster.api.create(CSI_DRIVERS, {"metadata": {"name": DRIVER, "annotations": {FENCES: fences}}, "spec": {}})
    cluster.volume("other", "w", "i")
    cluster.api.write(Patch(PERSISTENT_VOLUMES, "", "w", {"spec": {"csi": None, "nfs": {}, "accessModes": [second_mode]}}))
    made = pod("db", "d", node="a", volumes=[{"name": claim, "persistentVolumeClaim": {"claimName": claim}} for claim in claims])
    made["metadata"]["ownerReferences"] = list(owners)
    made["spec"]["tolerations"] = [{**UNREACHABLE, "operator": "Exists", "tolerationSeconds": seconds}]
    cluster.api.create(PODS, made)
    await cluster.attach_all(["attacher"])
    return cluster


async def lose(cluster, taints=(UNREACHABLE,)):
    silent = {"type": "Ready", "status": "Unknown", "lastTransitionTime": stamp(cluster.api.now)}
    cluster.node("a", spec={"taints": list(taints)}, status={"conditions": [silent], "volumesInUse": [MOUNTED]})
    await cluster.world.settle()


def is_leaving(cluster, resource, *name):
    return "deletionTimestamp" in cluster.api.read(resource, *name)["metadata"]


@pytest.mark.parametrize("claims", [("c",), ("c", "other")])
async def test_the_pod_is_removed_only_after_the_driver_has_fenced(claims):
    cluster = await running(claims=claims, second_mode="ReadWriteMany")
    await lose(cluster)
    assert is_leaving(cluster, PODS, "db", "d")
    assert is_leaving(cluster, VOLUME_ATTACHMENTS, MADE[0])
    cluster.pod("b")
    assert await cluster.attached() == MADE[:1]

    cluster.api.write(Patch(VOLUME_ATTACHMENTS, "", MADE[0], {"metadata": {"finalizers": None}}))
    assert await cluster.attached() == MADE[1:]
    assert [each["metadata"]["name"] for each in cluster.api.all(PODS)] == ["on-b"]


@pytest.mark.parametrize(
    "difference",
    [{"fences": "false"}, {"seconds": 3600}, {"owners": ()}, {"claims": ("c", "other")}],
    ids=["the driver can't fence", "its own toleration", "nothing replaces it", "another volume ties it to the node"],
)
async def test_other_pods_wait_for_their_toleration(difference):
    cluster = await running(**difference)
    await lose(cluster)
    assert not is_leaving(cluster, PODS, "db", "d")
    assert not is_leaving(cluster, VOLUME_ATTACHMENTS, MADE[0])


async def test_a_silent_node_without_the_taint_keeps_its_volume():
    cluster = await running()
    cluster.api.delete(PODS, "db", "d", grace=30)
    await lose(cluster, taints=())
    assert not is_leaving(cluster, VOLUME_ATTACHMENTS, MADE[0])
    await lose(cluster)
    assert is_leaving(cluster, VOLUME_ATTACHMENTS, MADE[0])


def add_node(cluster, name, ready, *, since=3600, renewed=0, labels=None):
    """since, renewed: seconds ago."""
    changed, heartbeat = (stamp(cluster.api.now - timedelta(seconds=seconds)) for seconds in (since, renewed))
    status = {"conditions": [{"type": "Ready", "status": ready, "lastTransitionTime": changed}]}
    cluster.api.create(NODES, {"metadata": {"name": name, "labels": labels or {}}, "spec": {}, "status": status})
    cluster.api.create(LEASES, {"metadata": {"name": name, "namespace": LEASE_NAMESPACE}, "spec": {"renewTime": heartbeat}})


@pytest.mark.parametrize(
    ("third_node", "leaves"),
    [
        ({"ready": "Unknown", "since": 5, "renewed": 55}, False),
        ({"ready": "True", "renewed": 41}, False),
        ({"ready": "True", "since": 1}, False),
        ({"ready": "True", "renewed": 9}, True),
        ({"ready": "Unknown", "renewed": 3650}, True),
        ({"ready": "Unknown", "since": 5, "renewed": 55, "labels": {SIMULATED: "true"}}, True),
    ],
    ids=["lost too", "about to be lost", "just back", "healthy", "lost long ago", "simulated"],
)
async def test_a_server_that_hears_only_the_node_on_its_own_machine_fences_nobody(third_node, leaves):
    cluster = await running()
    add_node(cluster, "c", **third_node)
    await lose(cluster)
    assert is_leaving(cluster, PODS, "db", "d") == leaves
    assert is_leaving(cluster, VOLUME_ATTACHMENTS, MADE[0]) == leaves
    assert any(reason == "FailoverPostponed" for _, reason, _ in cluster.world.recorder.told) != leaves


async def test_a_node_that_stays_silent_after_the_others_have_returned_is_fenced():
    cluster = await running()
    add_node(cluster, "c", "True", since=1)
    await lose(cluster)
    await cluster.world.pass_time(50)
    cluster.api.write(Patch(LEASES, LEASE_NAMESPACE, "c", {"spec": {"renewTime": stamp(cluster.api.now)}}))
    await cluster.world.pass_time(10)
    assert is_leaving(cluster, VOLUME_ATTACHMENTS, MADE[0])
