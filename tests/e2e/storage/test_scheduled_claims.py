"""Scheduler, binder and a real driver together: pods get volumes that exist, and new ones where none fits."""

from __future__ import annotations

import pytest

from moorings_core.client.resources import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, STORAGE_CLASSES
from moorings_core.kubernetes.scheduler.scheduler import Scheduler
from moorings_testing import builders

from .agents import HOSTPATH, cluster

ROOM = {"cpu": "64", "memory": "64Gi", "pods": "110"}
SPEC = {"accessModes": ["ReadWriteOnce"], "storageClassName": "waits", "resources": {"requests": {"storage": "1Mi"}}}


@pytest.fixture
async def agents():
    async with cluster() as found:
        found.hostpath(await found.node("a"), "i-a")
        await found.client.patch(NODES, "a", "", {"status": {"allocatable": ROOM, "capacity": ROOM}}, subresource="status")
        await found.client.patch(NODES, "a", "", {"spec": {"taints": None}})
        await found.registered("a")
        waits = {"metadata": {"name": "waits"}, "provisioner": HOSTPATH, "volumeBindingMode": "WaitForFirstConsumer"}
        await found.client.create(STORAGE_CLASSES, waits)
        found.start(Scheduler(found.client))
        yield found


async def pod(agents, name, source):
    await agents.client.create(PODS, builders.pod(name, "d", image="none", volumes=[{"name": "data", **source}]))


async def free(agents, name):
    """Make a volume by hand."""
    spec = {"capacity": {"storage": "1Mi"}, "accessModes": ["ReadWriteOnce"], "storageClassName": "waits", "hostPath": {"path": "/none"}}
    await agents.client.create(PERSISTENT_VOLUMES, {"metadata": {"name": name}, "spec": spec})


def placed(agents, *names):
    async def look():
        found = [await agents.client.get(PODS, name, "d") for name in names]
        return all(each["spec"].get("nodeName") for each in found)

    return look


async def test_volumes_that_are_made_in_the_same_moment_as_claims_and_pods_are_all_used(agents):
    names = [f"p{number}" for number in range(12)]
    for name in names:
        spec = {
            "capacity": {"storage": "1Mi"},
            "accessModes": ["ReadWriteOnce"],
            "hostPath": {"path": "/srv/none"},
            "storageClassName": "waits",
        }
        await agents.client.create(PERSISTENT_VOLUMES, {"metadata": {"name": f"free-{name}"}, "spec": spec})
        await agents.client.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": {"name": name, "namespace": "d"}, "spec": SPEC})
        await pod(agents, name, {"persistentVolumeClaim": {"claimName": name}})
    await agents.until(placed(agents, *names), 60)
    claims = (await agents.client.list(PERSISTENT_VOLUME_CLAIMS)).items
    assert {claim["spec"]["volumeName"] for claim in claims} == {f"free-{name}" for name in names}
    assert len(await agents.names(PERSISTENT_VOLUMES)) == len(names), "the driver was asked for none"


async def test_a_pod_with_an_ephemeral_volume_gets_a_new_one_where_none_fits(agents):
    large = {**SPEC, "resources": {"requests": {"storage": "8Mi"}}}
    spec = {
        "capacity": {"storage": "1Mi"},
        "accessModes": ["ReadWriteOnce"],
        "hostPath": {"path": "/srv/none"},
        "storageClassName": "waits",
    }
    await agents.client.create(PERSISTENT_VOLUMES, {"metadata": {"name": "small"}, "spec": spec})
    await pod(agents, "p", {"ephemeral": {"volumeClaimTemplate": {"spec": large}}})
    await agents.until(placed(agents, "p"), 60)
    claim = await agents.client.get(PERSISTENT_VOLUME_CLAIMS, "p-data", "d")
    made = await agents.client.get(PERSISTENT_VOLUMES, claim["spec"]["volumeName"])
    assert made["spec"]["csi"]["driver"] == HOSTPATH
