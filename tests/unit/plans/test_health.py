"""What counts as worse than before, and what a swap does about it."""

import asyncio
from datetime import UTC, datetime, timedelta

import pytest
from tests.unit.swaps.world import swap_world

from moorings_core.base.component_helpers.workload_health import Baseline, probe_seconds
from moorings_core.client import health
from moorings_core.client.resources import DEPLOYMENTS, ENDPOINT_SLICES, EVENTS, PERSISTENT_VOLUME_CLAIMS, PODS, SERVICES
from moorings_core.client.rollout_health import RolloutHealth
from moorings_core.health.snapshot import Snapshot
from moorings_core.health.swap_findings import failed_swaps
from moorings_core.ports.losses import Waiver
from moorings_core.swaps import phases
from moorings_core.swaps.requests import SwapRefused, run_swap
from moorings_testing import claim, deployment, endpoint_slice, pod, service

ROUTED = {"port": "network", "backend": "routed"}


@pytest.fixture
async def world():
    async with swap_world() as world:
        web = await world.api.create(deployment("web", replicas=2))
        owners = pod(owner=web)["metadata"]["ownerReferences"]
        replicas = await world.api.create(deployment("web-1", replicas=2, metadata={"ownerReferences": owners}) | {"kind": "ReplicaSet"})
        await world.api.create(*(pod(f"web-{name}", node=name, ready=True, owner=replicas) for name in ("n1", "n2")))
        yield world


async def baseline_of(world):
    return Baseline.from_text(Baseline.of((await health.survey(world.client)).readings).to_text())


async def worse(world, baseline, **left_out):
    return [str(reading) for reading in (await health.survey(world.client, **left_out)).readings if baseline.is_missed_by(reading)]


async def set_status(world, resource, name, **status):
    await world.client.patch(resource, name, "default", {"status": status}, subresource="status")


async def fail(world, name):
    await set_status(world, PODS, name, conditions=[{"type": "Ready", "status": "False"}])


async def test_an_evicted_pod_is_missed_at_once_unless_its_owner_was_scaled_down(world):
    baseline = await baseline_of(world)
    await world.client.delete(PODS, "web-n1", "default")
    assert await worse(world, baseline) == ["Deployment default/web has 1 of 2 pods Ready"]
    await world.client.patch(DEPLOYMENTS, "web", "default", {"spec": {"replicas": 1}})
    assert not await worse(world, baseline)


async def test_what_was_broken_or_is_added_later_is_not_awaited(world):
    await fail(world, "web-n1")
    baseline = await baseline_of(world)
    await world.api.create(deployment("new"))
    await world.client.patch(DEPLOYMENTS, "web", "default", {"spec": {"replicas": 5}})
    assert not await worse(world, baseline)
    await fail(world, "web-n2")
    assert await worse(world, baseline) == ["Deployment default/web has 0 of 5 pods Ready"]


async def test_a_leaving_node_takes_its_daemons_along_but_no_replica(world):
    daemons = deployment("logs") | {"kind": "DaemonSet", "status": {"desiredNumberScheduled": 2}}
    del daemons["spec"]["replicas"]
    daemons = await world.api.create(daemons)
    await world.api.create(*(pod(f"logs-{name}", node=name, ready=True, owner=daemons) for name in ("n1", "n2")))
    assert await worse(world, await baseline_of(world), without_nodes=["n1"]) == ["Deployment default/web has 1 of 2 pods Ready"]


async def test_pods_operators_services_and_claims_are_named(world):
    operator = {"apiVersion": "example.org/v1", "kind": "Database", "metadata": {"name": "db", "uid": "1"}}
    await world.api.create(
        pod("lone", node="n1", ready=True),
        pod("db-1", node="n1", ready=True, owner=operator),
        service("shop", type="LoadBalancer") | {"status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.7"}]}}},
        endpoint_slice("shop"),
        claim("data") | {"status": {"phase": "Bound"}},
    )
    baseline = await baseline_of(world)
    await fail(world, "lone")
    await fail(world, "db-1")
    await set_status(world, SERVICES, "shop", loadBalancer={"ingress": None})
    await set_status(world, PERSISTENT_VOLUME_CLAIMS, "data", phase="Lost")
    await world.client.patch(ENDPOINT_SLICES, "shop-1", "default", {"endpoints": endpoint_slice(ready=False)["endpoints"]})
    assert await worse(world, baseline) == [
        "Database default/db has 0 of 1 pods Ready",
        "Pod default/lone is not Ready",
        "Service default/shop has no ready endpoint",
        "Service default/shop has no load balancer address",
        "PersistentVolumeClaim default/data is not Bound",
    ]


@pytest.mark.parametrize(
    ("probe", "seconds"), [(None, 0), ({"tcpSocket": {}}, 0), ({"httpGet": {}}, 32), ({"exec": {}, "periodSeconds": 600}, 60)]
)
def test_the_time_that_probes_need_to_fail(probe, seconds):
    assert probe_seconds([pod(ready=True, container={"readinessProbe": probe})]) == seconds


@pytest.fixture
def harmful_swap(world, monkeypatch):
    """A swap in whose stage a pod fails and the server restarts."""
    confirm = phases.health.confirm_health
    monkeypatch.setattr(health, "LEAST_SECONDS", 2)
    monkeypatch.setattr(phases.health, "confirm_health", lambda run, change: confirm(run, change, 0))

    async def swap(stage, **options):
        held = world.hold("n1", "network", stage)
        swapping = asyncio.create_task(run_swap(world.client, ROUTED | {"options": options}))
        await world.reached("n1", "network", stage)
        await world.stop("controller")
        await fail(world, "web-n1")
        world.start_controller()
        held.set()
        return await swapping

    return swap


async def test_a_swap_that_costs_a_replica_is_rolled_back(world, harmful_swap):
    with pytest.raises(SwapRefused, match=r"default/web has 1 of 2 pods Ready.*--skip-health-check.*rolled back"):
        await harmful_swap("switch", skipProbes=True)
    assert (await world.config()).network.backend == "vxlan"


async def test_harm_from_retiring_fails_the_swap_and_the_status_says_so(world, harmful_swap):
    with pytest.raises(SwapRefused, match="the new configuration stays"):
        await harmful_swap("retire")
    (finding,) = failed_swaps(await Snapshot.read(world.client))
    assert "default/web has 1 of 2" in finding.text and finding.advice
    assert "already unhealthy: Deployment default/web has 1 of 2 pods Ready" in (await run_swap(world.client, ROUTED))["notes"]
    assert not failed_swaps(await Snapshot.read(world.client))


@pytest.mark.parametrize("option", ["force", "skipHealthCheck"])
async def test_the_check_can_be_skipped(harmful_swap, option):
    assert "the health of the workloads is not checked" in (await harmful_swap("switch", **{option: True}))["notes"]


async def test_the_pods_of_a_node_that_fails_are_missed(world):
    baseline = await baseline_of(world)
    await world.set_status("n1", conditions=[{"type": "Ready", "status": "Unknown"}])
    assert await worse(world, baseline) == ["Deployment default/web has 1 of 2 pods Ready"]


async def test_a_pod_without_an_owner_may_complete_but_not_fail(world):
    await world.api.create(*(pod(name, node="n1", ready=True, restartPolicy="Never") for name in ("succeeded", "failed")))
    baseline = await baseline_of(world)
    for name in ("succeeded", "failed"):
        await fail(world, name)
        await set_status(world, PODS, name, phase=name.title())
    assert await worse(world, baseline) == ["Pod default/failed is not Ready"]


async def test_a_container_that_crashes_soon_after_its_restart_is_not_healthy(world, monkeypatch):
    monkeypatch.setattr(health, "SETTLE_SECONDS", 600)
    baseline = await baseline_of(world)
    running = {"running": {"startedAt": f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}"}}
    await set_status(world, PODS, "web-n1", containerStatuses=[{"name": "main", "state": running}])
    lines = asyncio.Queue()
    waiting = asyncio.create_task(health.await_health(world.client, baseline, 60, "a move", lines.put, restarts_pods=True))
    assert "default/web has not stayed up" in await lines.get()
    await fail(world, "web-n1")
    while "has 1 of 2 pods Ready" not in await lines.get():
        assert not waiting.done()
    await world.client.patch(DEPLOYMENTS, "web", "default", {"spec": {"replicas": 1}})
    await waiting


async def test_a_repeated_rollout_waits_for_what_the_first_one_began_with(world):
    async def missed_after_resuming(*waivers):
        repeated = RolloutHealth(world.client, "upgrade", 1, waivers, print)
        await repeated.resume()
        await repeated.record()
        return await worse(world, repeated.baseline)

    first = RolloutHealth(world.client, "upgrade", 1, (), print)
    await first.record()
    await fail(world, "web-n1")
    for _ in range(2):
        assert await missed_after_resuming() == ["Deployment default/web has 1 of 2 pods Ready"]
    assert not await missed_after_resuming(Waiver.SKIP_HEALTH_CHECK)
    assert not await missed_after_resuming()


def seconds_ago(seconds):
    return f"{datetime.now(UTC) - timedelta(seconds=seconds):%Y-%m-%dT%H:%M:%SZ}"


def restarted(count, *, up, before=1000):
    previous = {"terminated": {"exitCode": 137, "startedAt": seconds_ago(up + before), "finishedAt": seconds_ago(up)}}
    return [{"name": "main", "restartCount": count, "state": {"running": {"startedAt": seconds_ago(up)}}, "lastState": previous}]


@pytest.fixture
async def lively(world):
    probe = {"livenessProbe": {"exec": {"command": ["true"]}, "periodSeconds": 15}}
    created = await world.api.create(pod("lively", node="n1", ready=True, container=probe))
    await set_status(world, PODS, "lively", containerStatuses=restarted(0, up=500))
    return created


async def test_a_swap_waits_until_liveness_probes_would_have_failed(world, lively):
    assert (await health.survey(world.client)).probe_seconds == 47


async def test_a_container_that_has_failed_its_liveness_probe_is_missed_while_it_is_still_ready(world, lively):
    baseline = await baseline_of(world)
    subject = {"namespace": "default", "uid": lively["metadata"]["uid"], "fieldPath": "spec.containers{main}"}
    event = {"metadata": {"name": "kill", "namespace": "default"}, "involvedObject": subject, "lastTimestamp": seconds_ago(100)}
    await world.client.create(EVENTS, event | {"reason": "Killing", "message": "Container main failed liveness probe, will be restarted"})
    assert await worse(world, baseline) == ["Pod default/lively is not Ready"]
    await set_status(world, PODS, "lively", containerStatuses=restarted(1, up=90))
    assert not await worse(world, baseline)


async def test_a_restarted_container_has_to_outlast_its_liveness_probe(world, lively):
    baseline = await baseline_of(world)
    await set_status(world, PODS, "lively", containerStatuses=restarted(1, up=1))
    lines = asyncio.Queue()
    waiting = asyncio.create_task(health.await_health(world.client, baseline, 60, "a swap", lines.put))
    assert "default/lively has restarted, and has not stayed up for 47 s" in await lines.get()
    await set_status(world, PODS, "lively", containerStatuses=restarted(1, up=50))
    await waiting


async def test_a_restart_loop_is_unhealthy_even_while_the_pod_is_ready(world, lively):
    await set_status(world, PODS, "lively", containerStatuses=restarted(2, up=1, before=60))
    assert (await health.survey(world.client)).notes == ["already unhealthy: Pod default/lively is not Ready"]
