"""StatefulSets: pods in order, with their names and claims; updates from the top; bounds under random orders of events."""

from __future__ import annotations

import random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.client.resources import CONTROLLER_REVISIONS, PERSISTENT_VOLUME_CLAIMS, PODS, STATEFUL_SETS
from moorings_core.kubernetes.controllers.statefulset import StatefulSetController

from .simulator import Api, Kubelet, World, finish, phase


def stateful(replicas=3, image="v1", **spec):
    template = {"metadata": {"labels": {"app": "db"}}, "spec": {"containers": [{"name": "c", "image": image}]}}
    rolling = {"type": "RollingUpdate", "rollingUpdate": {"partition": 0}}
    base = {"replicas": replicas, "selector": {"matchLabels": {"app": "db"}}, "template": template, "updateStrategy": rolling}
    base |= {"serviceName": "db", "podManagementPolicy": "OrderedReady", "revisionHistoryLimit": 1}
    return {"metadata": {"name": "db", "namespace": "d"}, "spec": base | spec}


def world(seed=0, **options):
    api = Api(seed)
    return api, Kubelet(api), World(api, [StatefulSetController()], **options)


def change(api, **spec):
    current = api.read(STATEFUL_SETS, "db", "d")
    return api.update(STATEFUL_SETS, {**current, "spec": {**current["spec"], **spec}})


def names(api):
    return sorted(pod["metadata"]["name"] for pod in api.all(PODS))


def images(api):
    return [pod["spec"]["containers"][0]["image"] for pod in sorted(api.all(PODS), key=lambda pod: pod["metadata"]["name"])]


async def test_ordered_ready_starts_pods_one_after_the_other():
    api, kubelet, sim = world()
    api.create(STATEFUL_SETS, stateful())
    for number in range(3):
        await sim.settle()
        assert names(api) == [f"db-{n}" for n in range(number + 1)]
        kubelet.all_ready()
    await finish(sim, kubelet)
    pod = api.read(PODS, "db-2", "d")
    assert (pod["spec"]["hostname"], pod["spec"]["subdomain"]) == ("db-2", "db")
    labels = pod["metadata"]["labels"]
    assert (labels["statefulset.kubernetes.io/pod-name"], labels["apps.kubernetes.io/pod-index"]) == ("db-2", "2")
    status = api.read(STATEFUL_SETS, "db", "d")["status"]
    assert (status["replicas"], status["readyReplicas"], status["currentReplicas"], status["updatedReplicas"]) == (3, 3, 3, 3)
    assert status["currentRevision"] == status["updateRevision"] == labels["controller-revision-hash"]
    written = api.version
    sim.restart()
    await sim.settle()
    assert api.version == written, "what is as it is to be writes nothing, not even after a restart"


async def test_parallel_pod_management_starts_all_pods_at_once():
    api, _, sim = world()
    api.create(STATEFUL_SETS, stateful(podManagementPolicy="Parallel", ordinals={"start": 5}))
    await sim.settle()
    assert names(api) == ["db-5", "db-6", "db-7"]


async def test_scaling_down_deletes_the_highest_ordinals_first():
    api, kubelet, sim = world()
    api.create(STATEFUL_SETS, stateful())
    await finish(sim, kubelet)
    change(api, replicas=1)
    await sim.settle()
    going = [p["metadata"]["name"] for p in api.all(PODS) if p["metadata"].get("deletionTimestamp")]
    assert going == ["db-2"]
    await finish(sim, kubelet)
    assert names(api) == ["db-0"]


async def test_pods_below_the_partition_keep_the_previous_revision():
    api, kubelet, sim = world()
    api.create(STATEFUL_SETS, stateful())
    await finish(sim, kubelet)
    change(api, template=stateful(image="v2")["spec"]["template"], updateStrategy={"rollingUpdate": {"partition": 2}})
    await finish(sim, kubelet)
    assert images(api) == ["v1", "v1", "v2"]
    kubelet.stop(api.read(PODS, "db-0", "d"))
    await finish(sim, kubelet)
    assert images(api) == ["v1", "v1", "v2"]
    change(api, updateStrategy={"rollingUpdate": {"partition": 0}})
    await finish(sim, kubelet)
    assert images(api) == ["v2", "v2", "v2"]
    status = api.read(STATEFUL_SETS, "db", "d")["status"]
    assert status["currentRevision"] == status["updateRevision"]


async def test_a_returning_template_is_a_rollback_and_history_is_limited():
    api, kubelet, sim = world()
    api.create(STATEFUL_SETS, stateful())
    for image in ("v2", "v3", "v2"):
        await finish(sim, kubelet)
        change(api, template=stateful(image=image)["spec"]["template"])
    await finish(sim, kubelet)
    revisions = {r["data"]["spec"]["template"]["spec"]["containers"][0]["image"]: r["revision"] for r in api.all(CONTROLLER_REVISIONS)}
    assert revisions == {"v3": 3, "v2": 4}


@pytest.mark.parametrize(("deleted", "scaled"), [("Retain", "Retain"), ("Delete", "Retain"), ("Retain", "Delete"), ("Delete", "Delete")])
async def test_claims_are_deleted_by_the_retention_policy(deleted, scaled):
    api, kubelet, sim = world()
    claim = {"metadata": {"name": "data"}, "spec": {"accessModes": ["ReadWriteOnce"]}}
    policy = {"whenDeleted": deleted, "whenScaled": scaled}
    api.create(STATEFUL_SETS, stateful(volumeClaimTemplates=[claim], persistentVolumeClaimRetentionPolicy=policy))
    await finish(sim, kubelet)
    assert {c["metadata"]["name"] for c in api.all(PERSISTENT_VOLUME_CLAIMS)} == {"data-db-0", "data-db-1", "data-db-2"}
    volume = {"name": "data", "persistentVolumeClaim": {"claimName": "data-db-1"}}
    assert volume in api.read(PODS, "db-1", "d")["spec"]["volumes"]
    change(api, replicas=2)
    await sim.settle()

    def owner(number):
        references = api.read(PERSISTENT_VOLUME_CLAIMS, f"data-db-{number}", "d")["metadata"].get("ownerReferences") or ()
        return [reference["kind"] for reference in references]

    of_set = ["StatefulSet"] if deleted == "Delete" else []
    assert owner(0) == of_set
    assert owner(2) == (["Pod"] if scaled == "Delete" else of_set)


async def test_a_failed_pod_is_recreated():
    api, kubelet, sim = world()
    api.create(STATEFUL_SETS, stateful(replicas=1))
    await finish(sim, kubelet)
    before = api.read(PODS, "db-0", "d")["metadata"]["uid"]
    kubelet.report(api.read(PODS, "db-0", "d"), "Failed")
    await finish(sim, kubelet)
    assert api.read(PODS, "db-0", "d")["metadata"]["uid"] != before


async def test_pods_with_other_names_are_not_adopted():
    api, kubelet, sim = world()
    api.create(PODS, {"metadata": {"name": "stranger", "namespace": "d", "labels": {"app": "db"}}, "spec": {}})
    api.create(STATEFUL_SETS, stateful(replicas=1))
    await finish(sim, kubelet)
    assert names(api) == ["db-0", "stranger"]
    assert "ownerReferences" not in api.read(PODS, "stranger", "d")["metadata"]


@given(st.integers(0, 10**9))
async def test_ordinal_order_holds_under_random_events(seed):
    rng = random.Random(seed)
    api, kubelet, sim = world(seed)
    api.create(STATEFUL_SETS, stateful())
    started = set()

    def look():
        """Nobody starts for the first time before those below have been ready."""
        for pod in api.all(PODS):
            name = pod["metadata"]["name"]
            if name not in started:
                assert all(f"db-{number}" in started for number in range(int(name[3:]))), name
                started.add(name)

    api.observer = look
    await sim.storm(rng, 150, lambda: kubelet.some_deed(rng))
    change(api, template=stateful(image="v2")["spec"]["template"])
    await sim.storm(rng, 100, lambda: kubelet.some_deed(rng, ("Failed",)))
    for pod in api.all(PODS):
        if phase(pod) == "Running":
            kubelet.report(pod, "Running", ready=True)
    await finish(sim, kubelet)
    assert names(api) == ["db-0", "db-1", "db-2"] and images(api) == ["v2"] * 3


async def test_a_parallel_set_beyond_one_burst_is_created_and_deleted_whole(monkeypatch):
    monkeypatch.setattr("moorings_core.kubernetes.controllers.statefulset.BURST", 2)
    api, kubelet, sim = world()
    api.create(STATEFUL_SETS, stateful(7, podManagementPolicy="Parallel"))
    await sim.settle()
    assert len(names(api)) == 7
    change(api, replicas=1)
    await finish(sim, kubelet)
    assert names(api) == ["db-0"]
