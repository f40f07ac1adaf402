"""How many calls a load balancer of Compute Engine costs, beside upstream's controllers on the same double."""

from __future__ import annotations

import pytest

from moorings_cloud.gce import create_provider
from moorings_core.client.resources import SERVICES
from moorings_labs.clouds.gce import OWNER, GceDouble
from moorings_testing import in_memory_api, node, until
from tests.differential.peers import Request
from tests.unit.cloud.controlled import balanced, controlled, given, gone

from .test_gce_controllers import LOAD_BALANCER, NODES, controllers, double, get, make, server

__all__ = ["controllers", "double", "server"]

pytestmark = [pytest.mark.clouds, pytest.mark.timeout(300)]
BACKGROUND = ("instances", "routes", "zones")
"""Collections that controllers read now and then, whatever Services do"""
TYPE = "networking.gke.io/load-balancer-type"


def count(calls):
    return sum(not call.method.startswith(BACKGROUND) for call in calls)


def is_empty(cloud):
    return not any(cloud.list(kind) for kind in (*LOAD_BALANCER, "instanceGroups"))


def upstreams(cloud, api, program, kind):
    """Return how many calls upstream's controller makes for a Service that comes and goes."""
    cloud.calls.clear()
    path, name = "/api/v1/namespaces/default/services", f"calls-{kind.lower()}"
    spec = {"type": "LoadBalancer", "selector": {"app": "web"}, "ports": [{"port": 80}]}
    make(api, path, {"metadata": {"name": name, "annotations": {TYPE: kind}}, "spec": spec})
    program.until("it has an address", lambda: get(api, f"{path}/{name}")["status"]["loadBalancer"].get("ingress"))
    assert api.ask(Request("DELETE", f"{path}/{name}")).code == 200
    program.until("it is gone", lambda: get(api, f"{path}/{name}") is None)
    return count(cloud.calls)


async def ours(kind):
    """Return how many calls our controllers make for the same."""
    with GceDouble(caller=OWNER) as cloud:
        for name, zone in NODES.items():
            cloud.add_instance(name, zone)
        provider = create_provider({"project": cloud.project, "region": "europe-west4", "endpoint": cloud.url}, cluster="calls")
        async with in_memory_api() as api:
            await api.create(*(node(name, providerID=f"gce://{cloud.project}/{zone}/{name}") for name, zone in NODES.items()))
            async with controlled(api, provider):
                await until(lambda: any(call.method == "subnetworks.list" for call in cloud.calls), "the controllers have started")
                cloud.calls.clear()
                await api.create(balanced(metadata={"annotations": {TYPE: kind}}))
                await given(api)
                await api.client.delete(SERVICES, "web", "default")
                await gone(api)
                await until(lambda: is_empty(cloud), "nothing is left")
        return count(cloud.calls)


@pytest.mark.parametrize("kind", ["External", "Internal"])
async def test_a_load_balancer_costs_at_most_half_of_upstreams_calls(double, server, controllers, kind):
    controllers.until("the nodes are known", lambda: all(get(server, f"/api/v1/nodes/{name}")["spec"].get("providerID") for name in NODES))
    theirs = upstreams(double, server, controllers, kind)
    own = await ours(kind)
    print(f"calls for one {kind} load balancer: {own}, upstream {theirs}")
    assert own <= theirs / 2
