"""Ingresses as networking.k8s.io/v1 describes them, by real requests."""

import json
import ssl

import httpx
import pytest
from prometheus_client.parser import text_string_to_metric_families

from moorings_core.base.monitoring.metrics import render
from moorings_core.base.pki.authority import Authority
from moorings_core.client.resources import CONFIG_MAPS, SECRETS, SERVICES
from moorings_core.ports.gateway import INGRESS_SERVICE, LOCAL_CA, NAMESPACE
from moorings_gateway.haproxy.access_log import AccessLog
from moorings_gateway.resources import INGRESSES, PREFIX
from moorings_testing.waiting import until
from tests.support.json_lines import written_records

from .world import backend, ingress, rule, secret

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.netns]


async def test_hosts_and_wildcards_of_one_label(world):
    await world.apply(ingress("hosts", rule("one.hosts.test"), rule("*.hosts.test", ("Prefix", "/", "b"))))
    wanted = {"one.hosts.test": "a", "ONE.hosts.test:8080": "a", "two.hosts.test": "b", "x.two.hosts.test": 404, "hosts.test": 404}
    assert {host: await world.who(f"http://{host}/") for host in wanted} == wanted


async def test_path_types(world):
    paths = ("Prefix", "/foo", "a"), ("Exact", "/foo/x", "b"), ("Prefix", "/bar/", "a"), ("ImplementationSpecific", "/foo/own", "b")
    await world.apply(ingress("paths", rule("paths.test", *paths, ("Exact", "/bar", "b"))))
    wanted = {"/foo": "a", "/foo/": "a", "/foobar": 404, "/FOO": 404, "/foo/x": "b", "/foo/x?q": "b", "/foo/x/": "a", "/": 404}
    wanted |= {"/bar": "b", "/bar/": "a", "/bar/y": "a", "/foo/own/y": "b", "/foo/owner": "a"}
    assert {path: await world.who(f"http://paths.test{path}") for path in wanted} == wanted


async def test_the_endpoint_learns_of_the_client(world):
    await world.apply(ingress("forwarded"))
    answer = await world.request("https://forwarded.test/", headers={"x-forwarded-for": "192.0.2.9"}, source="127.0.0.7")
    wanted = {"host": "forwarded.test", "x-forwarded-for": "127.0.0.7", "x-real-ip": "127.0.0.7", "x-forwarded-proto": "https"}
    assert answer.json()["headers"].items() >= wanted.items()


async def test_default_backends(world):
    everything = ingress("everything", defaultBackend=backend("a"))
    del everything["spec"]["rules"]
    await world.apply(ingress("default", rule("default.test", ("Prefix", "/a", "a")), defaultBackend=backend("b")), everything)
    assert [await world.who(f"http://{each}") for each in ("default.test/a", "default.test/x", "unknown.test/")] == ["a", "b", "a"]
    await world.api.client.delete(INGRESSES, "everything", "default")
    await world.settled()
    assert await world.who("http://unknown.test/") == 404


async def test_a_resource_backend_is_refused(world):
    made = ingress("resource")
    made["spec"]["rules"][0]["http"]["paths"][0]["backend"] = {"resource": {"apiGroup": "example.com", "kind": "Bucket", "name": "x"}}
    await world.apply(made)
    assert "resource backends" in await world.event("resource", "UnsupportedBackend")
    assert await world.who("http://resource.test/") == 503


async def test_a_service_may_come_after_its_ingress(world):
    await world.apply(ingress("early", rule("early.test", ("Prefix", "/", "late"))))
    assert "default/late" in await world.event("early", "BackendNotFound")
    await world.service("late")
    await world.settled()
    assert await world.who("http://early.test/") == "late"


async def test_the_oldest_ingress_of_a_host_wins(world):
    younger = ingress("shared2", rule("shared.test", ("Prefix", "/", "b"), ("Prefix", "/own", "b")))
    await world.apply(ingress("shared1", rule("shared.test")), younger)
    assert [await world.who(f"http://shared.test{path}") for path in ("/", "/own")] == ["a", "b"]
    await world.api.client.delete(INGRESSES, "shared1", "default")
    await world.settled()
    assert await world.who("http://shared.test/") == "b"


async def test_the_status_has_the_addresses_of_the_load_balancer(world):
    await world.apply(ingress("status"), ingress("foreign", ingressClassName="other"))
    status = {"loadBalancer": {"ingress": [{"ip": "192.0.2.80"}]}}
    await world.api.client.patch(SERVICES, INGRESS_SERVICE, NAMESPACE, {"status": status}, subresource="status")

    async def has_address(name="status"):
        return (await world.api.client.get(INGRESSES, name, "default"))["status"] == status

    await until(has_address, timeout=5)
    assert not await has_address("foreign")
    assert await world.who("http://foreign.test/") == 404


def trusting(pem: str) -> ssl.SSLContext:
    return ssl.create_default_context(cadata=pem)


async def own_certificate(world, name: str, host: str) -> ssl.SSLContext:
    authority = Authority.create(name)
    pair = authority.issue(name, hosts=[host])
    await world.api.create(secret(name, {"tls.crt": pair.cert_pem, "tls.key": pair.key_pem}))
    return trusting(authority.certificate.cert_pem.decode())


async def test_the_server_name_chooses_the_certificate(world):
    one, any_other = await own_certificate(world, "one", "one.sni.test"), await own_certificate(world, "any", "*.sni.test")
    tls = [{"hosts": ["one.sni.test"], "secretName": "one"}, {"hosts": ["*.sni.test"], "secretName": "any"}]
    await world.apply(ingress("sni", rule("one.sni.test"), rule("two.sni.test", ("Prefix", "/", "b")), tls=tls))
    assert await world.who("https://one.sni.test/", verify=one) == "a"
    assert await world.who("https://two.sni.test/", verify=any_other, http2=True) == "b"


async def test_a_missing_certificate_is_told_of(world):
    await world.apply(ingress("missing", tls=[{"hosts": ["missing.test"], "secretName": "missing"}]))
    assert "default/missing" in await world.event("missing", "InvalidCertificate")
    assert await world.who("https://missing.test/") == "a"


async def test_the_local_issuer_follows_the_hosts(world):
    local = trusting((await world.api.client.get(CONFIG_MAPS, LOCAL_CA, NAMESPACE))["data"]["ca.crt"])

    async def is_trusted(host):
        try:
            return await world.who(f"https://{host}/", verify=local) == "a"
        except httpx.ConnectError:
            return False

    await world.apply(ingress("issued", annotations={f"{PREFIX}issuer": "local"}, tls=[{"secretName": "issued"}]))
    await until(lambda: is_trusted("issued.test"), timeout=5)
    await world.api.client.patch(INGRESSES, "issued", "default", {"spec": {"rules": [rule("issued.test"), rule("more.test")]}})
    await until(lambda: is_trusted("more.test"), timeout=5)
    assert await is_trusted("issued.test")
    await world.api.client.delete(INGRESSES, "issued", "default")

    async def is_deleted():
        return not (await world.api.client.list(SECRETS, "default", fields="metadata.name=issued")).items

    await until(is_deleted, timeout=5)


async def test_the_local_issuer_leaves_a_foreign_secret_alone(world):
    theirs = await own_certificate(world, "theirs", "theirs.test")
    before = await world.api.client.get(SECRETS, "theirs", "default")
    await world.apply(ingress("theirs", annotations={f"{PREFIX}issuer": "local"}, tls=[{"secretName": "theirs"}]))
    assert await world.who("https://theirs.test/", verify=theirs) == "a"
    await world.api.client.delete(INGRESSES, "theirs", "default")
    await world.settled()
    assert await world.api.client.get(SECRETS, "theirs", "default") == before


async def test_a_host_with_one_rule_follows_a_second_one_that_comes_and_goes(world):
    async def answers():
        return [await world.who(f"http://httpbin.test{path}") for path in ("/", "/b", "/x/../b")]

    await world.apply(ingress("httpbin"))
    assert await answers() == ["a", "a", "a"]
    await world.apply(ingress("httpbin-b", rule("httpbin.test", ("Prefix", "/b", "b"))))
    assert await answers() == ["a", "b", "b"]
    await world.api.client.delete(INGRESSES, "httpbin", "default")
    await world.settled()
    assert await world.who("http://httpbin.test/b") == "b" and await world.who("http://httpbin.test/") != "a"


async def test_the_access_log_is_json(world):
    await world.apply(ingress("logged"), ingress("refused", annotations={"denylist-source-range": "127.0.0.0/8"}))
    path = '/a"b\\c%0a%[src]'
    for host in ("logged.test", "refused.test", 'no"host.test'):
        await world.request(f"http://{host}{path}?token=secret")

    def lines():
        found = written_records(world.directory / "gateway" / "access.log")
        return len(found := {each["status"]: each for each in found if each["path"] == path}) == 3 and found

    found = await until(lines, timeout=5)
    assert found[200].items() >= {"route": "Ingress/default/logged", "client": "127.0.0.1", "method": "GET", "host": "logged.test"}.items()
    assert (found[403]["route"], found[400]["host"]) == ("Ingress/default/refused", 'no"host.test')


async def test_the_access_log_outlasts_reloads_and_rotation(world):
    path = world.directory / "gateway" / "access.log"

    async def logged(name):
        await world.request(f"http://nobody.test/{name}")
        await until(lambda: name in path.read_text(), timeout=5)
        return [each["path"] for each in map(json.loads, path.read_text().splitlines()) if each["host"] == "nobody.test"]

    await logged("before")
    reloads, users = world.haproxy.reloads, secret("users", {"auth": b"ann:$5$salt$" + b"a" * 43})
    await world.apply(users, ingress("reloading", annotations={"auth-type": "basic", "auth-secret": "users"}))
    assert world.haproxy.reloads > reloads
    assert await logged("after") == ["/before", "/after"]
    AccessLog(path, 1, 2).rotate()
    assert await logged("rotated") == ["/rotated"]


async def test_latency_by_route(world):
    await world.apply(ingress("timed"), ingress("unanswered", annotations={"denylist-source-range": "127.0.0.0/8"}))
    for headers in ({}, {"x-status": "500"}, {"x-delay": "1.1"}):
        await world.request("http://timed.test/", headers=headers)
    await world.request("http://unanswered.test/")
    (family,) = (each for each in text_string_to_metric_families(render(world.haproxy.metrics()).decode()) if each.type == "histogram")
    found = {(each.labels["name"], each.labels["le"]): each.value for each in family.samples}
    assert {each.name for each in family.samples} == {"moorings_gateway_response_seconds_bucket"}
    assert [found["timed", each] for each in ("1.0", "10.0", "+Inf")] == [2, 3, 3]
    assert found["unanswered", "+Inf"] == 0


async def test_metrics_by_route(world):
    empty = {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "empty"}, "spec": {"ports": [{"port": 80}]}}
    await world.api.create(empty, ingress("nowhere", rule("nowhere.test", ("Prefix", "/", "empty"))))
    await world.apply(ingress("counted"), ingress("closed", annotations={"denylist-source-range": "127.0.0.0/8"}))
    for status in ("200", "200", "404", "500"):
        await world.request("http://counted.test/", headers={"x-status": status})
    await world.request("http://closed.test/")
    await world.request("http://nowhere.test/")

    def of(name):
        found = {each.name: each.value for each in world.haproxy.metrics() if ("name", name) in each.labels}
        return [found[f"moorings_gateway_{each}"] for each in ("requests", "client_errors", "server_errors", "sent_bytes")]

    await until(lambda: of("counted")[3], timeout=5)
    assert [of(each)[:3] for each in ("counted", "closed", "nowhere")] == [[4, 1, 1], [1, 1, 0], [1, 0, 1]]


async def test_a_rewrite_does_not_leave_its_target(world):
    files = rule("files.test", ("ImplementationSpecific", "/files(.*)", "a"))
    await world.apply(ingress("files", files, annotations={"rewrite-target": "/public/$1"}))
    paths = "/files../admin", "/files%2e%2e/admin", "/files..", "/files..a/b..", "/files/a/../b"
    assert [await world.who(f"http://files.test{path}") for path in paths] == [400, 400, 400, "a", "a"]


async def test_a_client_cannot_have_the_next_proxy_drop_the_gateways_headers(world):
    await world.apply(ingress("hops"))
    for headers in ({"connection": "x-real-ip"}, {"connection": "Upgrade, x-real-ip", "upgrade": "other"}):
        seen = (await world.request("http://hops.test/", headers=headers)).json()["headers"]
        assert seen.get("connection") == ("upgrade" if "upgrade" in headers else None)
