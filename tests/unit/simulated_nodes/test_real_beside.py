"""What controllers and the API do so that simulated nodes harm no real workload."""

from __future__ import annotations

import subprocess
import sys

import pytest

from moorings_core.client.resources import ENDPOINT_SLICES, ENDPOINTS, LEASES, NODES, SERVICES
from moorings_core.kubernetes.api.tunnels.node_relay import NodeRelay
from moorings_core.kubernetes.controllers import topology_hints
from moorings_core.kubernetes.controllers.daemonset_pods import may_run
from moorings_core.kubernetes.controllers.endpoints import EndpointsController
from moorings_core.kubernetes.controllers.endpointslice import EndpointSliceController
from moorings_core.kubernetes.controllers.nodelifecycle import NodeLifecycleController
from moorings_core.kubernetes.simulated_nodes.node_objects import ZONE, declared_nodes, new_node
from moorings_core.ports.cluster import Timing
from moorings_core.ports.errors import BadRequest
from moorings_core.ports.simulation import SIMULATED, WITH_ENDPOINTS
from moorings_testing import node, pod, service, until
from tests.unit.controllers.simulator import Api, World

from .support import config, seen


def simulated(name="sim"):
    (declared,) = declared_nodes(config({"name": name}).lab.simulated)
    return new_node(declared, "moorings", ["240.0.0.0/24"], "2026-01-01T00:00:00Z", ready=True)


@pytest.mark.parametrize(("toleration", "runs"), [({"operator": "Exists"}, False), ({"key": SIMULATED, "operator": "Exists"}, True)])
def test_a_daemon_set_has_to_name_the_taint(toleration, runs):
    assert may_run({"spec": {"template": {"spec": {"tolerations": [toleration]}}}}, simulated()) == (runs, runs)


async def test_simulated_pods_are_endpoints_only_of_a_service_that_asks_for_them(api):
    pods = [pod(name, node=name, labels={"app": "a"}, ready=True, ip=ip) for name, ip in (("real", "10.64.0.2"), ("sim", "240.0.0.2"))]
    await api.create(node("real"), simulated(), *pods, service("a", selector={"app": "a"}))

    async def endpoints():
        return [each["nodeName"] for found in (await api.client.list(ENDPOINT_SLICES)).items for each in found["endpoints"] or ()]

    async with api.running(EndpointSliceController(), EndpointsController()):
        assert await until(endpoints) == ["real"]
        assert len((await seen(api, ENDPOINTS, "a"))["subsets"][0]["addresses"]) == 1
        await api.client.patch(SERVICES, "a", "default", {"metadata": {"annotations": {WITH_ENDPOINTS: "true"}}})
        await seen(api, ENDPOINTS, "a", lambda found: len(found["subsets"][0]["addresses"]) == 2)


def test_zones_have_the_shares_of_their_real_nodes():
    real = [simulated(zone) | {"metadata": {"name": zone, "labels": {ZONE: zone}}} for zone in "ab"]
    assert topology_hints.shares([*real, simulated()]) == {"a": 0.5, "b": 0.5}


async def evicting_after(seconds, beating, silent):
    """Return the nodes whose pods are evicted after some have been silent, under upstream's timers."""
    api = Api()
    world = World(api, [NodeLifecycleController(Timing())])
    for name in (*beating, *silent):
        api.create(NODES, simulated(name) | ({} if name.startswith("sim") else {"metadata": {"name": name}}))
        api.create(LEASES, {"metadata": {"name": name, "namespace": "kube-node-lease"}, "spec": {}})
    await world.settle()
    for turn in range(seconds // 10):
        for name in beating:
            api.update(LEASES, api.read(LEASES, name, "kube-node-lease") | {"spec": {"renewTime": str(turn)}})
        await world.pass_time(10)
    return {each["metadata"]["name"] for each in api.all(NODES) if any(t["effect"] == "NoExecute" for t in each["spec"]["taints"])}


async def test_simulated_nodes_that_are_heard_do_not_hide_that_the_server_is_cut_off():
    assert await evicting_after(90, ["sim-1"], ["a", "b"]) == set()


async def test_simulated_nodes_that_are_down_do_not_hold_back_evictions_from_a_real_one():
    assert await evicting_after(90, ["a", "sim-1"], ["b", "sim-2", "sim-3", "sim-4"]) == {"b"}


def test_the_api_dials_no_simulated_node():
    with pytest.raises(BadRequest) as raised:
        NodeRelay(None).agent(simulated())
    assert "sim is simulated" in str(raised.value)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("imported", "unwanted"),
    [
        ("cli.server, moorings_core.cli.agent, moorings_core.kubernetes.controllers.manager", "moorings_core.kubernetes.simulated_nodes"),
        ("kubernetes.simulated_nodes.simulator", "jq gotpl"),
    ],
)
def test_only_those_who_need_them_import_the_simulator_and_its_libraries(imported, unwanted):
    done = subprocess.run(
        [sys.executable, "-c", f"import sys, moorings_core.{imported}; print(*sys.modules)"], capture_output=True, check=True
    )
    assert not set(unwanted.split()) & set(done.stdout.decode().split())
