"""Volume filters for all nodes at once against those of single nodes; the score; the node that a waiting pod is expected on."""

from random import Random

import pytest

from moorings_core.client.resources import CSI_NODES, NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, STORAGE_CLASSES
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_core.kubernetes.scheduler.profiles.profile import DEFAULT_PROFILE
from moorings_core.kubernetes.scheduler.volumes.volume_binding import BOUND, claims_of
from moorings_testing import until

from .objects import node, pod
from .test_preemption_executor import scheduling

ZONE, OLD_ZONE = "topology.kubernetes.io/zone", "failure-domain.beta.kubernetes.io/zone"
LATE = {"metadata": {"name": "late"}, "provisioner": "example.org", "volumeBindingMode": "WaitForFirstConsumer"}
WANTED = {"storageClassName": "late", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}


def using(claim):
    return [{"name": "v", "persistentVolumeClaim": {"claimName": claim}}]


def near(key, value):
    return {
        "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": key, "operator": "In", "values": [value]}]}]}}
    }


def add_bound(scheduler, name, spec, labels=None):
    scheduler.add(PERSISTENT_VOLUMES, [{"metadata": {"name": name, "labels": labels or {}}, "spec": spec}])
    metadata = {"name": name, "namespace": "d", "annotations": {BOUND: ""}}
    scheduler.add(PERSISTENT_VOLUME_CLAIMS, [{"metadata": metadata, "spec": {"volumeName": name}}])


@pytest.mark.parametrize("where", "ab")
def test_a_member_of_a_gang_leaves_another_the_node_of_its_volume(where):
    scheduler = OfflineScheduler()
    scheduler.add(NODES, [node(name, cpu="1") for name in "ab"])
    add_bound(scheduler, "c", near("kubernetes.io/hostname", where))
    assert scheduler.schedule_gang([pod("free", cpu="1"), pod("tied", cpu="1", volumes=using("c"))], 2).fits


def test_all_nodes_at_once_are_rejected_as_single_ones():
    draw, scheduler, seen = Random(1), OfflineScheduler(), set()
    scheduler.add(NODES, [node(f"n{i}", labels=draw.choice([{}, {ZONE: "a"}, {ZONE: "b"}, {OLD_ZONE: "a"}])) for i in range(8)])
    for name in map(str, range(40)):
        drivers = [{"name": "example.org", "allocatable": {"count": draw.randrange(6)}}]
        scheduler.add(CSI_NODES, [{"metadata": {"name": f"n{draw.randrange(8)}"}, "spec": {"drivers": drivers}}])
        spec = {"csi": {"driver": "example.org", "volumeHandle": name}} | draw.choice([{}, near(ZONE, "a")])
        add_bound(scheduler, name, spec, draw.choice([{}, {ZONE: "b__c"}, {OLD_ZONE: "a"}]))
        wish, volumes = pod(name, volumes=using(name)), scheduler._parts.volumes
        places = volumes.filter(wish, claims_of(wish, volumes.view), DEFAULT_PROFILE)
        rejected = {position: reason for reason, nodes in places.rejected_nodes().items() for position in nodes.nonzero()[0]}
        assert rejected == {position: reason for position in range(8) if (reason := places.reason(position))}
        seen |= set(rejected.values())
        if (decision := scheduler.schedule(wish)).result.node:
            scheduler.assume(decision)
    assert len(seen) == 3


@pytest.mark.parametrize("large", "ab")
def test_the_node_where_the_claim_uses_the_smallest_share_is_preferred(large):
    scheduler = OfflineScheduler()
    scheduler.add(NODES, map(node, "ab"))
    scheduler.add(STORAGE_CLASSES, [LATE])
    for name in "ab":
        spec = WANTED | {"capacity": {"storage": "4Gi" if name == large else "1Gi"}} | near("kubernetes.io/hostname", name)
        scheduler.add(PERSISTENT_VOLUMES, [{"metadata": {"name": name}, "spec": spec, "status": {"phase": "Available"}}])
    scheduler.add(PERSISTENT_VOLUME_CLAIMS, [{"metadata": {"name": "c", "namespace": "d", "uid": "c"}, "spec": WANTED}])
    assert {scheduler.schedule(pod(volumes=using("c"))).result.node for _ in range(8)} == {large}


@pytest.mark.slow
async def test_a_pod_that_waits_for_its_volume_shows_its_node(api):
    async with scheduling(api, "n") as cluster:
        await api.client.create(STORAGE_CLASSES, LATE)
        await api.client.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": {"name": "c", "namespace": "d"}, "spec": WANTED})
        await cluster.pod("p", volumes=using("c"))
        await until(lambda: cluster.nominated("p"))
        assert (cluster.nominated("p"), cluster.node("p")) == ("n", "")
