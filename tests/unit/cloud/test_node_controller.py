"""Nodes learn about their machines and end with them; their pod ranges get routes."""

from __future__ import annotations

from dataclasses import replace

import pytest

from moorings_cloud.controller.node_plan import Machines, WrongAddress, address_patch, fate, node_patch
from moorings_cloud.engine.errors import InvalidConfiguration, QuotaExceeded
from moorings_cloud.engine.provider import Instance
from moorings_core.client.resources import NODES
from moorings_core.ports.errors import NotFound
from moorings_testing import node, until

from .controlled import FAST, controlled, machine_node, reason
from .memory_cloud import IncrementalCloud, MemoryCloud

TAINT = {"key": "node.cloudprovider.kubernetes.io/uninitialized", "value": "true", "effect": "NoSchedule"}
SHUTDOWN = "node.cloudprovider.kubernetes.io/shutdown"
QUICK = replace(FAST, instances=0.1)


def machine(name, **more):
    addresses = (("InternalIP", "192.0.2.1"), ("ExternalIP", "198.51.100.1"), ("InternalIP", "192.0.2.99"))
    given = {"type": "large", "zone": "z1", "region": "r", "addresses": addresses, "labels": {"rack": "7", "x.k8s.io/no": "1"}}
    return Instance(f"memory://{name}", frozenset([name]), **given | more)


@pytest.fixture(params=[MemoryCloud, IncrementalCloud])
def cloud(request):
    return request.param()


async def read(api, name="n1"):
    return await api.client.get(NODES, name)


def has(node, key):
    return any(taint["key"] == key for taint in node["spec"].get("taints") or ())


async def test_nodes_learn_their_machines_from_one_list(api, cloud):
    annotation = {"alpha.kubernetes.io/provided-node-ip": "192.0.2.1"}
    cloud.machines = [machine(f"n{number}") for number in range(1, 51)]
    async with controlled(api, cloud, replace(FAST, pause=0.5)):
        await until(lambda: ("instances", "", "") in cloud.calls)
        cloud.calls.clear()
        for each in cloud.machines:
            (name,) = each.names
            await api.create(node(name, taints=[TAINT], metadata={"annotations": annotation}))

        async def are_initialized():
            return not any(has(each, TAINT["key"]) for each in (await api.client.list(NODES)).items)

        await until(are_initialized)
        await reason(api, "Synced", "n50")
    found = await read(api)
    assert found["spec"]["providerID"] == "memory://n1"
    labels = found["metadata"]["labels"]
    assert labels == labels | {
        "node.kubernetes.io/instance-type": "large",
        "beta.kubernetes.io/instance-type": "large",
        "topology.kubernetes.io/zone": "z1",
        "failure-domain.beta.kubernetes.io/zone": "z1",
        "topology.kubernetes.io/region": "r",
        "failure-domain.beta.kubernetes.io/region": "r",
        "rack": "7",
    }
    assert "x.k8s.io/no" not in labels
    told = [(each["type"], each["address"]) for each in found["status"]["addresses"]]
    assert told == [("InternalIP", "192.0.2.1"), ("ExternalIP", "198.51.100.1"), ("Hostname", "n1")]
    assert sum(call[0] in ("instances", "lookup") for call in cloud.calls) <= 5, "one for all that come together, not one for each of 50"


async def test_nodes_of_deleted_machines_are_deleted_and_those_of_stopped_ones_are_tainted(api, cloud):
    cloud.machines = [machine("stopped", state="stopped"), machine("there"), machine("well")]
    await api.create(
        machine_node("gone", ready=False),
        machine_node("ready"),
        machine_node("well"),
        machine_node("there", ready=False),
        machine_node("stopped", ready=False),
        machine_node("foreign", "other", ready=False),
        node("plain", ready=False),
    )
    async with controlled(api, cloud, QUICK):

        async def is_deleted():
            try:
                return not await read(api, "gone")
            except NotFound:
                return True

        await until(is_deleted)

        async def is_tainted():
            return has(await read(api, "stopped"), SHUTDOWN)

        await until(is_tainted)
        status = {"conditions": [{"type": "Ready", "status": "True"}]}
        await api.client.patch(NODES, "stopped", "", {"status": status}, type="strategic", subresource="status")

        async def is_clean():
            return not has(await read(api, "stopped"), SHUTDOWN)

        await until(is_clean)
    assert {each["metadata"]["name"] for each in (await api.client.list(NODES)).items} == {
        "ready",
        "well",
        "there",
        "stopped",
        "foreign",
        "plain",
    }


async def test_a_node_whose_machine_is_where_the_cloud_lists_none_stays(api, cloud, monkeypatch):
    asked = []
    monkeypatch.setattr(cloud, "existing", lambda ids: asked.append(ids) or ids, raising=False)
    cloud.machines = [machine("n1")]
    await api.create(machine_node("n1"), machine_node("far"))
    status = {"conditions": [{"type": "Ready", "status": "False"}]}
    await api.client.patch(NODES, "far", "", {"status": status}, type="strategic", subresource="status")
    async with controlled(api, cloud, QUICK):
        await until(lambda: len(asked) > 1, "it was about to be deleted")
        assert asked[0] == ["memory://far"]
        assert await read(api, "far")


async def test_a_list_without_any_machine_of_nodes_that_are_ready_costs_no_node(api, cloud):
    """A region or a project that is wrong, or a permission that is missing, makes a list empty."""
    await api.create(machine_node("ready"), machine_node("down", ready=False))
    async with controlled(api, cloud, QUICK):
        for machines in ([], [machine("other")]):
            cloud.machines = machines
            cloud.calls.clear()
            await until(lambda: len(cloud.calls) > 3)
    assert len((await api.client.list(NODES)).items) == 2


def known(name="n1", **more):
    made = node(name, **more)
    made["metadata"] |= {"resourceVersion": "1", "uid": name}
    return made


def test_an_initialized_node_needs_nothing_and_keeps_the_labels_that_a_user_has_changed():
    labels = {
        name: "mine" for kind in ("topology", "failure-domain.beta") for name in (f"{kind}.kubernetes.io/{x}" for x in ("zone", "region"))
    }
    labels |= {"node.kubernetes.io/instance-type": "large", "beta.kubernetes.io/instance-type": "large", "rack": "8"}
    one = known(providerID="memory://n1", labels=labels)
    assert node_patch(one, machine("n1")) is None
    assert node_patch(one, machine("n1", type="larger"))["metadata"]["labels"].keys() == {
        "node.kubernetes.io/instance-type",
        "beta.kubernetes.io/instance-type",
    }


def test_a_node_whose_address_its_machine_does_not_have_is_refused():
    one = known(metadata={"annotations": {"alpha.kubernetes.io/provided-node-ip": "192.0.2.5"}})
    with pytest.raises(WrongAddress, match=r"192\.0\.2\.5"):
        address_patch(one, machine("n1"))


def test_of_several_machines_of_one_name_the_one_with_the_nodes_address_counts():
    other = Instance("memory://z2/n1", frozenset(["n1"]), addresses=(("InternalIP", "192.0.2.7"),))
    assert Machines([machine("n1"), other]).of(known()) == machine("n1")
    assert Machines([machine("n1"), other]).of(known(ip="192.0.2.8")) is None
    assert Machines([machine("n1")]).of(known(providerID="memory://n2")) is None
    assert fate(known(providerID="memory://n2"), None, "memory") == "", "a node that is Ready is there"


async def test_pod_ranges_get_routes_and_nodes_say_so(api, cloud):
    cloud.machines = [machine(name) for name in ("n1", "n2")]
    await api.create(*(machine_node(f"n{number}", podCIDRs=[f"10.0.{number}.0/24"], podCIDR=f"10.0.{number}.0/24") for number in (1, 2)))

    def full(verb, name, when):
        if verb == "create" and name == "n2-0":
            raise QuotaExceeded("250 routes")

    async def unavailable(name):
        return [c["status"] for c in (await read(api, name))["status"]["conditions"] if c["type"] == "NetworkUnavailable"]

    async def say(one, two):
        async def do():
            return (await unavailable("n1"), await unavailable("n2")) == ([one], [two])

        await until(do)

    cloud.fail = full
    async with controlled(api, cloud, routes=True):
        await say("False", "True")
        await reason(api, "FailedToCreateRoute", "n2")
        cloud.fail = lambda *_: None
        await say("False", "False")
        await api.client.delete(NODES, "n1")
        await until(lambda: [key.name for key in cloud.resources] == ["n2-0"])
    async with controlled(api, cloud):
        await until(lambda: not cloud.resources, "a network that needs none has none")


async def test_nodes_say_why_no_route_can_be_built(api, cloud, monkeypatch):
    def unclear(nodes, view):
        raise InvalidConfiguration("there are two route tables: tag one")

    monkeypatch.setattr(cloud, "routes", unclear)
    cloud.machines = [machine("n1")]
    await api.create(machine_node("n1", podCIDRs=["10.0.1.0/24"], podCIDR="10.0.1.0/24"))
    async with controlled(api, cloud, routes=True):
        await reason(api, "FailedToCreateRoute", "n1")


async def test_routes_of_nodes_that_are_gone_make_room_for_new_ones(api, cloud):
    """A network has room for a number of routes, and autoscaled nodes come and go at once."""

    def full(verb, name, when):
        if verb == "create" and when == "before" and cloud.count("route"):
            raise QuotaExceeded("1 of 1 routes")

    def ranged(name, cidr):
        return machine_node(name, podCIDRs=[cidr], podCIDR=cidr)

    cloud.machines = [machine(name) for name in ("n1", "n2")]
    await api.create(ranged("n1", "10.0.1.0/24"))
    async with controlled(api, cloud, replace(FAST, pause=0.3), routes=True):
        await until(lambda: cloud.count("route") == 1)
        cloud.fail = full
        await api.client.delete(NODES, "n1")
        await api.create(ranged("n2", "10.0.2.0/24"))
        await until(lambda: [key.name for key in cloud.resources] == ["n2-0"])


OUT_OF_SERVICE = "node.kubernetes.io/out-of-service"
SPOT = {"moorings.dev/spot": "true"}


async def taints(api, name):
    return {taint["key"] for taint in (await read(api, name))["spec"].get("taints") or ()} & {SHUTDOWN, OUT_OF_SERVICE}


async def has_taints(api, name, *keys):
    return await taints(api, name) == set(keys)


async def set_ready(api, name):
    status = {"conditions": [{"type": "Ready", "status": "True"}]}
    await api.client.patch(NODES, name, "", {"status": status}, type="strategic", subresource="status")


async def test_pods_are_released_only_from_machines_that_are_off_and_an_administrators_taint_stays(api, cloud):
    own = {"key": OUT_OF_SERVICE, "value": "nodeshutdown", "effect": "NoExecute"}
    cloud.machines = [machine("cut-off"), machine("asleep", state="stopped", suspended=True)]
    cloud.machines += [machine(name, state="stopped") for name in ("off", "declared")]
    await api.create(*(machine_node(name, ready=False) for name in ("cut-off", "asleep", "off")))
    await api.create(machine_node("declared", ready=False, taints=[own]))
    async with controlled(api, cloud, QUICK):
        await until(lambda: has_taints(api, "off", SHUTDOWN, OUT_OF_SERVICE))
        await until(lambda: has_taints(api, "asleep", SHUTDOWN))
        await until(lambda: has_taints(api, "declared", SHUTDOWN, OUT_OF_SERVICE))
        assert await has_taints(api, "cut-off")
        for name in ("off", "declared"):
            await set_ready(api, name)
        await until(lambda: has_taints(api, "off"))
        await until(lambda: has_taints(api, "declared", OUT_OF_SERVICE))


async def test_a_spot_machine_is_started_until_there_is_capacity(api, cloud, monkeypatch):
    attempts = []

    def start_machine(provider_id):
        attempts.append(provider_id)
        if len(attempts) < 2:
            raise QuotaExceeded("no capacity")
        cloud.machines[0] = machine("spot")

    monkeypatch.setattr(cloud, "start_machine", start_machine, raising=False)
    cloud.machines = [machine(name, state="stopped") for name in ("spot", "plain", "cordoned")]
    await api.create(machine_node("spot", ready=False, labels=SPOT), machine_node("plain", ready=False))
    await api.create(machine_node("cordoned", ready=False, labels=SPOT, unschedulable=True))
    async with controlled(api, cloud, QUICK):
        await reason(api, "MachineNotStarted", "spot")
        assert await has_taints(api, "spot", SHUTDOWN, OUT_OF_SERVICE)
        await reason(api, "MachineStarted", "spot")
    assert set(attempts) == {"memory://spot"}


async def test_a_node_of_another_name_is_found_by_its_address_or_told_why_it_waits(api, cloud):
    cloud.machines = [machine("i-123")]
    await api.create(node("node-1", taints=[TAINT]), node("lost", ip="192.0.2.77", taints=[TAINT]), node("elsewhere"))
    async with controlled(api, cloud, QUICK):
        await reason(api, "Synced", "node-1")
        await reason(api, "MachineNotFound", "lost")
    assert (await read(api, "node-1"))["spec"]["providerID"] == "memory://i-123"
    assert "providerID" not in (await read(api, "elsewhere"))["spec"]


def test_the_machine_of_another_node_is_not_found_by_its_address():
    waiting = known("copy", taints=[TAINT])
    assert Machines([machine("n1")], [waiting]).of(waiting) == machine("n1")
    for owner in (known("n1"), known("other", providerID="memory://n1")):
        assert Machines([machine("n1")], [waiting, owner]).of(waiting) is None
