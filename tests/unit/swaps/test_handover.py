"""A swap to a foreign CNI plugin in a cluster that changes or resists. The test plays the nodes, which end probe pods as it says."""

import asyncio
from contextlib import suppress

import pytest

from moorings_core.base import patience
from moorings_core.client.resources import NODES, PODS
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.losses import Loss
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.network import pod_probes
from moorings_core.swaps.network.dispatch import AnyNetworkSteps
from moorings_core.swaps.network.handover import ALL_NODES, UP_TO
from moorings_core.swaps.network.service_probes import LOOKUP
from moorings_core.swaps.requests import SwapRefused, run_swap
from moorings_core.swaps.run import SwapRun
from moorings_testing import pod, until

from .world import swap_world

EXTERNAL = {"port": "network", "backend": "external", "timeoutSeconds": 10}
ADDRESSES = {"n1": "10.1.0.2", "n2": "10.2.0.2"}


async def run_probe(world, probe):
    name = probe["metadata"]["name"]
    node = probe["spec"]["nodeName"]
    script = probe["spec"]["containers"][0]["command"][-1]
    if "deletionTimestamp" in probe["metadata"]:
        await world.client.delete(PODS, name, "kube-system", grace=0)
    elif probe["status"]["phase"] == "Pending":
        is_lost = any(source == node and ADDRESSES[target] in script for source, target in world.broken_paths)
        is_lost |= script == LOOKUP  # these nodes run no DNS server
        phase = "Running" if script == pod_probes.SERVER else "Failed" if is_lost else "Succeeded"
        status = {"phase": phase, "podIP": ADDRESSES[node], "podIPs": [{"ip": ADDRESSES[node]}]}
        await world.client.patch(PODS, name, "kube-system", {"status": status}, subresource="status")


async def run_probes(world):
    while True:
        for probe in (await world.client.list(PODS, "kube-system")).items:
            with suppress(NotFound):
                await run_probe(world, probe)
        await asyncio.sleep(0.02)


@pytest.fixture
async def world(monkeypatch):
    monkeypatch.setattr(pod_probes, "POLL_SECONDS", 0.02)
    async with swap_world() as world:
        world.steps["network"] = AnyNetworkSteps()
        world.broken_paths = []
        world.tasks["kubelets"] = asyncio.create_task(run_probes(world))
        yield world


async def swap(world, **spec):
    return await patience.wait_for(run_swap(world.client, EXTERNAL | spec), 15)


async def add_workload(world, node, *budgets):
    workload = pod("web")
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "uid": "1", "controller": True}
    workload["metadata"] |= {"labels": {"app": "web"}, "ownerReferences": [owner]}
    workload["spec"] |= {"nodeName": node, "volumes": [{"name": "scratch", "emptyDir": {}}]}
    await world.api.create(workload)
    await world.client.patch(PODS, "web", "default", {"status": {"phase": "Running"}}, subresource="status")
    for name in budgets:
        metadata = {"name": name, "namespace": "default"}
        spec = {"minAvailable": 1, "selector": {"matchLabels": {"app": "web"}}}
        await world.api.create({"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": metadata, "spec": spec})


async def cordoned(world):
    return [node["metadata"]["name"] for node in (await world.client.list(NODES)).items if node["spec"].get("unschedulable")]


async def test_a_pod_with_two_budgets_ends_the_swap(world):
    await add_workload(world, "n1", "one", "two")
    with pytest.raises(SwapRefused, match=r"default/web .*more than one PodDisruptionBudget"):
        await swap(world, options={"drainSeconds": 1})
    assert not await cordoned(world)


async def test_a_webhook_that_is_down_ends_the_swap(world, monkeypatch):
    create = world.client.create

    async def without_pods(resource, *arguments, **options):
        if resource == PODS:
            raise ApiError("failed calling webhook")
        return await create(resource, *arguments, **options)

    monkeypatch.setattr(world.client, "create", without_pods)
    monkeypatch.setattr(pod_probes, "START_SECONDS", 0.1)
    with pytest.raises(SwapRefused, match="failed calling webhook"):
        await swap(world)
    assert not await cordoned(world)


async def test_a_node_that_is_deleted_during_its_drain_is_left_out(world):
    await add_workload(world, "n1", "one")
    swapping = asyncio.create_task(swap(world))
    await until(lambda: cordoned(world), "the drain", timeout=10)
    await world.stop("n1")
    await world.client.delete(NODES, "n1")
    await world.client.delete(PODS, "web", "default", grace=0)
    assert (await swapping)["phase"] == "Completed"


@pytest.fixture
def expiring_timeouts(monkeypatch):
    """A timeout expires before each wait of a step, as one does while a node is slow."""
    waiting_for = SwapRun.waiting_for

    async def after_a_timeout(run, *arguments):
        with suppress(TimeoutError):
            async with asyncio.timeout(0):
                await asyncio.Event().wait()
        await waiting_for(run, *arguments)

    monkeypatch.setattr(SwapRun, "waiting_for", after_a_timeout)


@pytest.mark.usefixtures("expiring_timeouts")
@pytest.mark.parametrize(
    ("victim", "up_to", "note"),
    [
        ("n1", "n1", "n1 was deleted during the swap"),
        ("n2", "n1", "n1 uses external; a new pod there reached one on n1"),
        ("n1", "n2", "n2 uses external; a new pod there reached one on n2"),
        ("n1", ALL_NODES, "new pods reached each other on n2"),
    ],
    ids=["the moved node", "an unmoved node", "its partner", "a node of the ring"],
)
async def test_a_node_that_is_deleted_during_a_probe_is_left_out(world, monkeypatch, victim, up_to, note):
    read_again = pod_probes._read_again

    async def without_victim(run, probe):
        if probe["spec"]["nodeName"] != victim or run.state[UP_TO] != up_to:
            return await read_again(run, probe)
        await world.stop(victim)
        await world.client.delete(NODES, victim)
        await until(lambda: not run.nodes.get(victim), "the swap sees the deletion")
        raise NotFound("the pod went with its node")

    monkeypatch.setattr(pod_probes, "_read_again", without_victim)
    assert note in (await swap(world))["notes"]
    assert victim not in world.tasks


async def test_a_probe_that_fails_while_another_node_is_deleted_ends_the_swap(world, monkeypatch):
    async def failing_once(run, probe):
        monkeypatch.undo()
        await world.stop("n2")
        await world.client.delete(NODES, "n2")
        await until(lambda: not run.nodes.get("n2"), "the swap sees the deletion")
        raise SwapFailed("the network is broken")

    monkeypatch.setattr(pod_probes, "_read_again", failing_once)
    with pytest.raises(SwapRefused, match="the network is broken"):
        await swap(world)


@pytest.mark.usefixtures("expiring_timeouts")
async def test_a_step_whose_probe_could_not_be_read_is_repeated_and_can_still_wait(world, monkeypatch):
    get = world.client.get
    errors = [ApiError("the store is unavailable")]

    async def failing_once(resource, *arguments, **options):
        if resource == PODS and errors:
            raise errors.pop()
        return await get(resource, *arguments, **options)

    monkeypatch.setattr(world.client, "get", failing_once)
    assert (await swap(world))["phase"] == "Completed"
    assert not errors


async def test_the_cluster_is_split_only_by_force(world):
    world.broken_paths.append(("n2", "n1"))
    with pytest.raises(SwapRefused, match=r"both networks: n2 -> n1 .*--allow-partition"):
        await swap(world)
    with pytest.raises(SwapRefused, match="over external: n2 -> n1"):
        await swap(world, options={"force": True})


async def test_a_dry_run_names_the_pods_that_lose_scratch_data(world):
    await add_workload(world, "n1")
    (loss,) = (each for each in (await swap(world, dryRun=True))["losses"] if each["kind"] == "data")
    assert str(Loss.from_json(loss)) == "the emptyDir volumes of default/web"


async def test_a_dns_that_the_first_moved_node_cannot_reach_ends_the_swap(world):
    metadata = {"name": "dns", "namespace": "kube-system", "labels": {"kubernetes.io/service-name": "kube-dns"}}
    contents = {"addressType": "IPv4", "endpoints": [{"addresses": ["10.2.0.9"], "conditions": {"ready": True}}]}
    await world.api.create({"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": metadata, **contents})
    with pytest.raises(SwapRefused, match=r"pods on n1 do not reach cluster DNS.*--skip-probes"):
        await swap(world)
    assert (await swap(world, options={"skipProbes": True}))["phase"] == "Completed"
