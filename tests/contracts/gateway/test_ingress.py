"""Ingresses as networking.k8s.io/v1 describes them, by real requests."""

import asyncio

import pytest

from .world import ingress, rule

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.netns]


async def test_hosts_and_wildcards_of_one_label(world):
    await world.apply(ingress("hosts", rule("one.hosts.test"), rule("*.hosts.test", ("Prefix", "/", "b"))))
    wanted = {"one.hosts.test": "a", "ONE.hosts.test:8080": "a", "two.hosts.test": "b", "x.two.hosts.test": 404, "hosts.test": 404}
    assert {host: await world.who(f"http://{host}/") for host in wanted} == wanted


async def test_a_timeout_holds_only_for_its_route(world):
    await world.apply(ingress("hasty", annotations={"proxy-read-timeout": "1"}), ingress("patient"))
    asked = (world.who(f"http://{name}.test/", headers={"x-delay": "1.5"}) for name in ("hasty", "patient"))
    assert await asyncio.gather(*asked) == [504, "a"]
