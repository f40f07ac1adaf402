"""The controller against the API: what a restart and a change cost, what it cleans up, and what it leaves alone."""

import asyncio
from contextlib import asynccontextmanager, suppress
from datetime import UTC, datetime, timedelta

import pytest

from moorings_core.client.resources import EVENTS, SECRETS, SERVICES
from moorings_core.ports.gateway import CONTROLLER, NAMESPACE
from moorings_gateway import model
from moorings_gateway.controller import gateways, main, writer
from moorings_gateway.controller.ownership import OWNER
from moorings_gateway.resources import FRAGMENT, GATEWAY_CLASSES, GATEWAYS, GROUP, INGRESSES, ROUTES
from moorings_testing.waiting import until

pytestmark = pytest.mark.slow
HTTP_ROUTES = ROUTES[0]


def of_api(kind, name, **spec):
    return {"apiVersion": f"{GROUP}/v1", "kind": kind, "metadata": {"name": name}, "spec": spec}


def gateway(name="public", port=80):
    return of_api("Gateway", name, gatewayClassName="moorings", listeners=[{"name": "http", "port": port, "protocol": "HTTP"}])


def route(name, **rule):
    rules = [{"backendRefs": [{"name": name, "port": 80}], **rule}]
    return of_api("HTTPRoute", name, parentRefs=[{"name": "public"}], hostnames=[f"{name}.test"], rules=rules)


def service(name):
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": {"ports": [{"port": 80}]}}


@asynccontextmanager
async def running(api, **parameters):
    controller = main.GatewayController(api.client, parameters)
    task = asyncio.create_task(controller.run())

    async def is_idle():
        with suppress(Exception):
            status = (await api.client.get(GATEWAY_CLASSES, "moorings")).get("status", {})
            queue = controller._queue
            return "supportedFeatures" in status and controller._cache.counters and not (queue._queue or queue._running)

    try:
        await until(is_idle)
        yield is_idle
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)


async def fragments(api):
    found = (await api.client.list(SECRETS, NAMESPACE, fields=f"type={FRAGMENT}")).items
    return {each["metadata"]["annotations"][OWNER]: model.decode(each) for each in found}


async def attached(api, count):
    async def holds():
        listeners = (await api.client.get(GATEWAYS, "public", "default")).get("status", {}).get("listeners", ())
        return [each["attachedRoutes"] for each in listeners] == [count]

    await until(holds)


async def condition(api, resource, name, kind):
    async def found():
        status = (await api.client.get(resource, name, "default")).get("status", {})
        owners = [each for each in status.get("parents", ()) if each["controllerName"] == CONTROLLER] + status.get("listeners", [])
        return next((each for owner in owners for each in owner["conditions"] if each["type"] == kind), None)

    return await until(found)


async def test_a_restart_changes_no_fragment_and_removes_those_of_deleted_routes(api, monkeypatch):
    async with running(api) as is_idle:
        await api.create(gateway("other", 81), gateway(), *(make(name) for name in ("a", "b") for make in (service, route)))
        await attached(api, 2)
        await until(is_idle)
        before = await fragments(api)
    await api.client.delete(HTTP_ROUTES, "b", "default")
    writes, apply = [], writer.apply
    monkeypatch.setattr(writer, "apply", lambda client, write: writes.append(write) or apply(client, write))
    async with running(api) as is_idle:
        await attached(api, 1)
        await until(is_idle)
    assert await fragments(api) == {owner: each for owner, each in before.items() if owner != "HTTPRoute/default/b"}
    assert {(type(each).__name__, each.resource.kind) for each in writes} == {("Delete", "Secret"), ("Patch", "Gateway")}


async def test_a_change_of_a_service_or_a_new_route_translates_no_other_route(api, monkeypatch):
    translated, reconcile = set(), main.RECONCILERS["HTTPRoute"]
    monkeypatch.setitem(main.RECONCILERS, "HTTPRoute", lambda view, key: translated.add(key.name) or reconcile(view, key))
    async with running(api) as is_idle:
        await api.create(gateway(), *(route(f"r{number}") for number in range(20)))
        await attached(api, 20)
        await until(is_idle)
        translated.clear()
        await api.create(service("r3"), route("new"))
        await attached(api, 21)
        await until(is_idle)
    assert translated == {"r3", "new"}


async def test_the_status_of_another_controller_stays(api):
    holds = {"type": "Accepted", "status": "True", "reason": "Accepted", "message": "", "lastTransitionTime": "2026-01-01T00:00:00Z"}
    other = {"parentRef": {"group": GROUP, "kind": "Gateway", "name": "theirs"}, "controllerName": "example.org/x", "conditions": [holds]}
    async with running(api):
        await api.create({**route("a"), "status": {"parents": [other]}}, gateway())
        assert (await condition(api, HTTP_ROUTES, "a", "ResolvedRefs"))["message"] == "Service default/a does not exist"
    assert other in (await api.client.get(HTTP_ROUTES, "a", "default"))["status"]["parents"]


@pytest.mark.parametrize(
    ("rule", "cause"),
    [
        ({"filters": [{"type": "RequestHeaderModifier", "requestHeaderModifier": {"remove": ["Content-Length"]}}]}, "can't be changed"),
        (
            {"filters": [{"type": "URLRewrite", "urlRewrite": {"path": {"type": "ReplaceFullPath", "replaceFullPath": "/\r\n"}}}]},
            "line break",
        ),
        ({"matches": [{"path": {"type": "RegularExpression", "value": "/a)|(b"}}]}, "no regular expression"),
    ],
)
async def test_a_route_with_an_unusable_value_is_not_accepted_and_not_served(api, rule, cause):
    async with running(api):
        await api.create(gateway(), service("a"), route("a", **rule))
        found = await condition(api, HTTP_ROUTES, "a", "Accepted")
    assert (found["status"], found["reason"]) == ("False", "UnsupportedValue") and cause in found["message"]
    assert "HTTPRoute/default/a" not in await fragments(api)


async def test_a_listener_says_when_the_node_ports_are_used_up(api):
    async with running(api, nodePorts="28000-28001"):
        await api.create(gateway())
        assert (await condition(api, GATEWAYS, "public", "Accepted"))["reason"] == "PortUnavailable"


async def test_a_gateway_gets_the_node_port_that_its_namespace_frees(api, monkeypatch):
    async def is_served():
        return "Gateway/default/second" in await fragments(api)

    monkeypatch.setattr(gateways, "PORT_RETRY_SECONDS", 0.05)
    async with running(api, nodePortsPerNamespace=1):
        await api.create(gateway())
        await attached(api, 0)
        await api.create(gateway("second"))
        assert "nodePortsPerNamespace" in (await condition(api, GATEWAYS, "second", "Accepted"))["message"]
        await api.client.delete(GATEWAYS, "public", "default")
        await until(is_served)


async def test_only_a_host_that_was_added_during_a_restart_is_younger_than_its_ingress(api):
    async def ages(count):
        rules = (await fragments(api)).get("Ingress/default/site", {}).get("rules", ())
        return len(rules) == count and [rule["order"][1] for rule in rules]

    spec = {"rules": [{"host": "a.test"}], "defaultBackend": {"service": {"name": "a", "port": {"number": 80}}}}
    async with running(api):
        await api.create({"apiVersion": INGRESSES.api_version, "kind": "Ingress", "metadata": {"name": "site"}, "spec": spec})
        (created,) = await until(lambda: ages(1))
    await until(lambda: datetime.now(UTC) > datetime.fromisoformat(created) + timedelta(seconds=1))
    await api.client.patch(INGRESSES, "site", "default", {"spec": {"rules": [{"host": "a.test"}, {"host": "b.test"}]}})
    async with running(api):
        first, second = await until(lambda: ages(2))
    assert created == first < second


async def test_a_service_with_the_name_of_a_gateways_is_not_taken_over(api):
    async def reasons():
        return [each["reason"] for each in (await api.client.list(EVENTS, "default")).items]

    async with running(api):
        await api.create(service("gateway-public"), gateway())
        assert await until(reasons) == ["NameTaken"]
    assert (await api.client.get(SERVICES, "gateway-public", "default"))["spec"]["type"] == "ClusterIP"
