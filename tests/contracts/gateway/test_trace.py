"""`moorings gateway trace` and HAProxy choose the same rule, by maps or by Lua, for random rules and requests."""

import random

import pytest

from moorings_core.client.resources import SECRETS
from moorings_core.ports.gateway import NAMESPACE
from moorings_gateway import model
from moorings_gateway.node.endpoints import Endpoints
from moorings_gateway.resources import FRAGMENT, INGRESSES
from moorings_gateway.routing_table import Changes, RoutingTable
from moorings_gateway.trace import Request, traces

from .world import ingress, rule

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.netns]
HOSTS = ["", "x.test", "y.x.test", "*.x.test", "z.test"]
ASKED = ["x.test", "y.x.test", "w.x.test", "v.w.x.test", "z.test", "other.test"]
PATHS = ["/", "/p", "/p/", "/p/q", "/pq", "/p;x", "/q/%C3%A4"]
EXPRESSIONS = ["/p(/|$)", "/[pq]/q.*", "/P"]
SPELLINGS = [*PATHS, "/p/q/r", "//p", "/q/../p/q", "/%70", "/p%2Fq", "/p/.", "/P", "/q/%c3%a4/x", "/p/q/"]
SERVICES = [f"s{number}" for number in range(8)]


async def table_of(world):
    table = RoutingTable()
    for each in (await world.api.client.list(SECRETS, NAMESPACE, fields=f"type={FRAGMENT}")).items:
        table.update(each["metadata"]["name"], model.decode(each), Changes())
    return table


def drawn(draw, service):
    if draw.random() < 0.15:
        path, annotations = ("ImplementationSpecific", draw.choice(EXPRESSIONS), service), {"use-regex": "true"}
    else:
        path, annotations = (draw.choice(["Exact", "Prefix", "Prefix"]), draw.choice(PATHS), service), {}
    return ingress(service, rule(draw.choice(HOSTS), path), annotations=annotations)


async def test_trace_names_the_service_that_answers(world):
    draw, seen = random.Random(1), set()
    for service in SERVICES:
        await world.service(service)
    for _ in range(8):
        await world.apply(*(drawn(draw, service) for service in SERVICES))
        table = await table_of(world)
        for url in (f"http://{draw.choice(ASKED)}{draw.choice(SPELLINGS)}" for _ in range(40)):
            (trace,) = traces(table, Endpoints(), Request("http", *_host_and_path(url)))
            expected = trace.rule["route"].rpartition("/")[2] if trace.rule else 404
            assert await world.who(url) == expected, (url, trace.steps)
            seen.add(expected)
        for service in SERVICES:
            await world.api.client.delete(INGRESSES, service, "default")
    assert seen == {*SERVICES, 404}


def _host_and_path(url):
    host, _, path = url.removeprefix("http://").partition("/")
    return host, 80, f"/{path}"
