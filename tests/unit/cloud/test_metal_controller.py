"""The controller of the metal backend on an API in memory: pools that are objects, and what one change of a Service costs."""

import asyncio
import contextlib
import sys
from functools import partial
from pathlib import Path

import pytest
from tests.support.bare_metal_cluster import configure

import moorings_cloud.metal
from moorings_cloud.metal.controller import MetalController
from moorings_cloud.metal.lease_records import new_lease
from moorings_cloud.metal.metallb import definitions
from moorings_cloud.metal.pool_definition import POOLS
from moorings_cloud.metal.pools import parse_pools
from moorings_cloud.metal.shared_addresses import sharing_of
from moorings_core.base import problems
from moorings_core.client.resources import CUSTOM_RESOURCE_DEFINITIONS, EVENTS, LEASES, NODES, SERVICES
from moorings_core.ports.errors import Conflict, Invalid, ServiceUnavailable
from moorings_core.ports.objects import Key
from moorings_testing import in_memory_api, until
from moorings_testing.builders import service

PACKAGE = str(Path(moorings_cloud.metal.__file__).parent)


@contextlib.asynccontextmanager
async def controlled(client, *pools: str, metallb: bool = False):
    task = asyncio.create_task(MetalController(client, parse_pools({"pools": list(pools)}), metallb=metallb).run())
    try:
        yield
        assert not task.done()
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)


async def addresses(client, name: str) -> list[str]:
    found = await client.get(SERVICES, name, "default")
    return [each["ip"] for each in found["status"].get("loadBalancer", {}).get("ingress") or ()]


async def given(client, name: str, *wanted: str) -> None:
    async def has() -> bool:
        return await addresses(client, name) == list(wanted)

    await until(has, f"{name} has {wanted}")


async def condition(client, pool: str, kind: str, status: str) -> str:
    """Wait until a condition of a pool has a status, and return its message."""

    async def found():
        conditions = (await client.get(POOLS, pool)).get("status", {}).get("conditions", [])
        return next(([each["message"]] for each in conditions if (each["type"], each["status"]) == (kind, status)), None)

    return (await until(found, f"{kind} {status} of {pool}"))[0]


async def told(client, reason: str) -> list[str]:
    async def found():
        return [event["message"] for event in (await client.list(EVENTS)).items if event["reason"] == reason]

    return await until(found, f"an event {reason}")


@pytest.mark.slow
async def test_pools_change_while_services_have_addresses_of_them() -> None:
    async with in_memory_api() as api:
        client = api.client
        pool = {"metadata": {"name": "outer"}, "spec": {"addresses": ["192.0.2.8-192.0.2.9"]}}
        async with controlled(client, "198.51.100.1/32"):
            await api.create(service("file", type="LoadBalancer"))
            await given(client, "file", "198.51.100.1")
            await api.create(service("web", type="LoadBalancer"))
            assert "no free IPv4 address" in (await told(client, "AllocationFailed"))[0]
            stored = await client.create(POOLS, pool)
            assert stored["spec"]["autoAssign"] is True and stored["spec"]["avoidBuggyIPs"] is False
            await given(client, "web", "192.0.2.8")
            stored = await client.get(POOLS, "outer")
            await client.update(POOLS, {**stored, "spec": {"addresses": ["192.0.2.9/32"]}})
            message = await condition(client, "outer", "AddressesOutside", "True")
            assert "192.0.2.8 (default/web)" in message
            assert (await told(client, "AddressOutsidePool"))[0].startswith(
                "192.0.2.8 is no longer in the pool outer: the Service keeps it"
            )
            status = (await client.get(POOLS, "outer"))["status"]
            assert (status["assignedIPv4"], status["availableIPv4"]) == (0, 1)
            await client.create(POOLS, {"metadata": {"name": "again"}, "spec": {"addresses": ["192.0.2.0/24"]}})
            assert "overlap those of the pool outer" in await condition(client, "again", "Ready", "False")
            await client.delete(POOLS, "again")
        async with controlled(client, "198.51.100.1/32"):
            await api.create(service("next", type="LoadBalancer"))
            await given(client, "next", "192.0.2.9")
            assert await addresses(client, "web") == ["192.0.2.8"], "after a restart, too"
            note = {"metadata": {"annotations": {"metallb.io/address-pool": "new"}}}
            await client.patch(SERVICES, "web", "default", note)
            await client.create(POOLS, {"metadata": {"name": "new"}, "spec": {"addresses": ["203.0.113.0/30"], "avoidBuggyIPs": True}})
            await given(client, "web", "203.0.113.1")
            await condition(client, "outer", "AddressesOutside", "False")


async def test_the_definition_refuses_pools_without_addresses_and_a_second_start_leaves_it_alone() -> None:
    async with in_memory_api() as api:
        async with controlled(api.client):
            await until(lambda: served(api.client), "the kind is served")
            for spec in ({}, {"addresses": []}, {"addresses": [7]}):
                with contextlib.suppress(Invalid):
                    await api.client.create(POOLS, {"metadata": {"name": "wrong"}, "spec": spec})
                    raise AssertionError(spec)
        (before,) = [each for each in (await api.client.list(CUSTOM_RESOURCE_DEFINITIONS)).items if each["spec"]["group"] == POOLS.group]
        async with controlled(api.client):
            await api.create(service("web", type="LoadBalancer"))
            await told(api.client, "AllocationFailed")
        assert await api.client.get(CUSTOM_RESOURCE_DEFINITIONS, before["metadata"]["name"]) == before


async def served(client) -> bool:
    with contextlib.suppress(Exception):
        await client.list(POOLS)
        return True
    return False


async def test_one_more_service_costs_the_controller_as_many_steps_among_few_as_among_many() -> None:
    """Steps are lines that run in the package, whatever the API does meanwhile."""

    async def steps(services: int) -> int:
        count = 0

        def trace(frame, event, argument):
            nonlocal count
            if not frame.f_code.co_filename.startswith(PACKAGE):
                return None
            count += event == "line"
            return trace

        async with in_memory_api() as api, controlled(api.client, "10.1.0.0/16"):
            for number in range(services):
                await api.create(service(f"s{number}", type="LoadBalancer"))
            for number in range(services):
                await until(partial(addresses, api.client, f"s{number}"), "an address")
            await asyncio.sleep(0.1)  # what is left of these is done
            sys.settrace(trace)
            try:
                await api.create(service("new", type="LoadBalancer"))
                await given(api.client, "new", f"10.1.0.{services + 1}")
                await api.client.delete(SERVICES, "new", "default")
                await api.create(service("newer", type="LoadBalancer"))
                await given(api.client, "newer", f"10.1.0.{services + 1}")
            finally:
                sys.settrace(None)
        return count

    few, many = await steps(5), await steps(200)
    assert few > 100 and many < few * 1.3, (few, many)


class Faulty:
    """A client whose first writes of a Service fail, each in another way."""

    def __init__(self, client) -> None:
        self.client, self.left = client, [OSError("the link is down"), Conflict("changed"), ServiceUnavailable("busy")]

    def __getattr__(self, name: str):
        return getattr(self.client, name)

    async def patch(self, resource, name, namespace, patch, **more):
        if resource == SERVICES and self.left:
            error = self.left.pop()
            if isinstance(error, Conflict):  # somebody else writes the Service at the same time
                await self.client.patch(SERVICES, name, namespace, {"metadata": {"labels": {"a": "b"}}})
            raise error
        return await self.client.patch(resource, name, namespace, patch, **more)


async def test_a_write_that_fails_is_done_again(monkeypatch) -> None:
    monkeypatch.setattr("moorings_cloud.metal.controller.RETRY", 0.05)
    async with in_memory_api() as api:
        faulty = Faulty(api.client)
        async with controlled(faulty, "192.0.2.1/32"):
            await api.create(service("web", type="LoadBalancer"))
            await given(api.client, "web", "192.0.2.1")
        assert faulty.left == []


async def test_a_nodes_address_is_not_given_out_and_a_node_cannot_take_a_services(api) -> None:
    def node(name: str, address: str) -> dict:
        return {"metadata": {"name": name}, "status": {"addresses": [{"type": "InternalIP", "address": address}]}}

    await api.client.create(NODES, node("n1", "192.0.2.1"))
    async with controlled(api.client, "192.0.2.1-192.0.2.2"):
        await api.create(service("web", type="LoadBalancer"))
        await given(api.client, "web", "192.0.2.2")
        await api.create(service("ssh", type="LoadBalancer", loadBalancerIP="192.0.2.1"))
        assert "is the address of the node n1" in (await told(api.client, "AllocationFailed"))[0]
        await api.client.create(NODES, node("n2", "192.0.2.2"))
        assert "node n2" in (await told(api.client, "AddressConflict"))[0]
        await api.client.delete(NODES, "n1")
        await given(api.client, "ssh", "192.0.2.1")
        await given(api.client, "web", "192.0.2.2")


async def test_a_reserved_pool_is_not_called_missing(api) -> None:
    async with controlled(api.client):
        await configure(api.client, POOLS, "res", "", addresses=["192.0.2.0/30"], serviceAllocation={"namespaces": ["shop"]})
        await condition(api.client, "res", "Ready", "True")
        web = service("web", type="LoadBalancer")
        web["metadata"]["annotations"] = {"metallb.io/address-pool": "res"}
        await api.create(web)
        assert "the pool res is reserved for other namespaces" in (await told(api.client, "AllocationFailed"))[0]


async def test_leases_of_other_programs_are_kept(api) -> None:
    async def only_foreign() -> bool:
        names = (lease["metadata"]["name"] for lease in (await api.client.list(LEASES, "kube-system")).items)
        return [name for name in names if name.startswith("metal-")] == ["metal-api"]

    await api.client.create(LEASES, {"metadata": {"name": "metal-api", "namespace": "kube-system"}})
    await api.client.create(LEASES, new_lease("metal-f00d", Key("default", "gone"), {}))
    async with controlled(api.client):
        await until(only_foreign, "only the orphan is deleted")


def test_equal_selectors_of_two_namespaces_do_not_share_a_local_address() -> None:
    spec = {"externalTrafficPolicy": "Local", "selector": {"app": "web"}}
    annotations = {"metallb.io/allow-shared-ip": "key"}
    assert len({sharing_of({"metadata": {"namespace": name, "annotations": annotations}, "spec": spec}) for name in "aab"}) == 2


@pytest.mark.slow
async def test_metallbs_own_definition_is_kept_and_only_its_namespace_counts(api) -> None:
    foreign = definitions.definition(definitions.POOLS)
    foreign["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["description"] = "of MetalLB"
    stored = await api.client.create(CUSTOM_RESOURCE_DEFINITIONS, foreign)
    async with controlled(api.client, metallb=True):
        await configure(api.client, definitions.POOLS, "a", "default", addresses=["198.51.100.1/32"])
        await configure(api.client, definitions.POOLS, "b", addresses=["192.0.2.1/32"])
        await configure(api.client, definitions.L2_ADVERTISEMENTS, "newer", vlanSelectors=[7])
        await api.create(service("web", type="LoadBalancer"))
        await given(api.client, "web", "192.0.2.1")
        assert "spec.vlanSelectors is not supported" in (await told(api.client, "UnsupportedConfiguration"))[0]
        assert "192.0.2.1 is not announced" in (await told(api.client, "NotAdvertised"))[0]
    assert (await api.client.get(CUSTOM_RESOURCE_DEFINITIONS, foreign["metadata"]["name"]))["spec"] == stored["spec"]
    assert "status" not in await api.client.get(definitions.POOLS, "b", definitions.NAMESPACE)


async def test_an_exhausted_or_invalid_pool_is_a_problem_until_it_is_resolved(api) -> None:
    def problem():
        return problems.current().get("addresses", "")

    async with controlled(api.client, "198.51.100.1/32"):
        await api.create(service("first", type="LoadBalancer"))
        await given(api.client, "first", "198.51.100.1")
        assert not problem()
        for deleted in ("second", "first"):
            await api.create(service("second", type="LoadBalancer"))
            await until(lambda: "default/second" in problem() and "no free IPv4 address" in problem())
            await api.client.delete(SERVICES, deleted, "default")
            await until(lambda: not problem())
        await api.client.create(POOLS, {"metadata": {"name": "again"}, "spec": {"addresses": ["198.51.100.0/24"]}})
        await until(lambda: "the pool again is not used" in problem())
    assert not problem()
