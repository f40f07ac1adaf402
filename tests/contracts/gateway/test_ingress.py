"""Ingresses as networking.k8s.io/v1 describes them, by real requests."""

import pytest

from .world import ingress, rule

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.netns]


async def test_hosts_and_wildcards_of_one_label(world):
    await world.apply(ingress("hosts", rule("one.hosts.test"), rule("*.hosts.test", ("Prefix", "/", "b"))))
    wanted = {"one.hosts.test": "a", "ONE.hosts.test:8080": "a", "two.hosts.test": "b", "x.two.hosts.test": 404, "hosts.test": 404}
    assert {host: await world.who(f"http://{host}/") for host in wanted} == wanted
