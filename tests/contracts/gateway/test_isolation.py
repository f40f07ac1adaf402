"""One namespace's objects don't harm another's, and the controller deletes nothing that users need."""

import asyncio
import socket
from contextlib import ExitStack, closing
from datetime import UTC, datetime, timedelta

import pytest
import pytest_asyncio
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, rsa

from moorings_core.base import problems
from moorings_core.client.resources import CONFIG_MAPS, ENDPOINT_SLICES, NODES, SECRETS, SERVICES
from moorings_core.ports.gateway import INGRESS_SERVICE, LOCAL_CA, NAMESPACE
from moorings_gateway.haproxy import maps
from moorings_gateway.resources import GATEWAYS, INGRESSES, PREFIX, served_ports
from moorings_testing.waiting import until

from .test_access import HASHES, basic
from .test_hitless import reload
from .wire import send
from .world import LOOPBACK, PORTS, attached, gateway, ingress, rule, secret, unverified

pytestmark = [pytest.mark.asyncio(loop_scope="module"), pytest.mark.netns]
ELSEWHERE = {"temporal-redirect": "https://other.test"}


@pytest_asyncio.fixture(scope="module", loop_scope="module", autouse=True)
async def namespace(world):
    await world.api.create({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "other"}})


def foreign(obj):
    return {**obj, "metadata": {**obj["metadata"], "namespace": "other"}}


def certificate(name, *hosts, is_rsa=False):
    key = rsa.generate_private_key(65537, 2048) if is_rsa else ec.generate_private_key(ec.SECP256R1())
    subject = x509.Name.from_rfc4514_string(f"CN={name}")
    builder = x509.CertificateBuilder(subject, subject, key.public_key(), 1, datetime.now(UTC), datetime.now(UTC) + timedelta(80))
    signed = builder.add_extension(x509.SubjectAlternativeName(map(x509.DNSName, hosts)), False).sign(key, hashes.SHA256())
    private = key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    return secret(name, {"tls.crt": signed.public_bytes(serialization.Encoding.PEM), "tls.key": private})


def secured(name, host, *listed, path="/"):
    return ingress(name, rule(host, ("Prefix", path, "a")), tls=[{"secretName": name, "hosts": list(listed or [host])}])


async def served(world, *hosts):
    """Return the common names of the hosts' certificates."""
    names = []
    for host in hosts:
        _, writer = await asyncio.open_connection(LOOPBACK, world.https, ssl=unverified(), server_hostname=host)
        with closing(writer):
            der = writer.get_extra_info("ssl_object").getpeercert(True)
            names.append(x509.load_der_x509_certificate(der).subject.rfc4514_string().removeprefix("CN="))
    return names


async def test_a_taken_node_port_affects_only_its_frontend(world):
    async def ports():
        return served_ports(await world.api.client.get(NODES, "node"))

    before = await ports()
    with ExitStack() as stack:
        for port in set(range(world.http, world.http + PORTS)) - before:
            stack.enter_context(socket.create_server((LOOPBACK, port)))
            stack.enter_context(socket.socket(type=socket.SOCK_DGRAM)).bind((LOOPBACK, port))
        await world.apply(gateway("tcp"), attached("tcp", "tcp"), gateway("udp", {"protocol": "UDP"}), ingress("bystander"))
        assert {await world.who("http://bystander.test/") for _ in range(20)} == {"a"}
        assert await ports() == before
        assert all(f"default/{name}:80" in problems.current()["gateway"] for name in ("tcp", "udp"))
    await until(lambda: "gateway" not in problems.current())
    assert (await send(await world.node_port("tcp"), "any.test")).status == 200


async def test_a_hosts_own_certificate_beats_a_wildcard_of_any_key_type(world):
    reloads = world.haproxy.reloads
    await world.apply(certificate("shop", "shop.corp.test", is_rsa=True), secured("shop", "shop.corp.test"))
    await world.apply(foreign(certificate("previews", "*.corp.test")), foreign(secured("previews", "*.corp.test")))
    await world.apply(certificate("wiki", "wiki.corp.test", is_rsa=True), secured("wiki", "wiki.corp.test"))
    hosts = "shop.corp.test", "wiki.corp.test", "x.corp.test"
    assert (await served(world, *hosts), world.haproxy.reloads) == (["shop", "wiki", "previews"], reloads)
    await reload(world, "again")
    await world.api.client.delete(INGRESSES, "wiki", "default")
    await world.settled()
    assert await served(world, *hosts) == ["shop", "previews", "previews"]


async def test_another_namespace_cannot_replace_a_certificate(world):
    await world.apply(certificate("owner", "*.a.test"), secured("owner", "app.a.test", "*.a.test"))
    rivals = secured("unruled", "own.test", "app.a.test"), secured("ruled", "app.a.test", path="/x")
    await world.apply(*map(foreign, (certificate("unruled", "app.a.test"), certificate("ruled", "app.a.test"), *rivals)))
    assert await served(world, "app.a.test") == ["owner"]
    assert "default/owner" in await world.event("unruled", "HostConflict")


async def test_certificates_are_chosen_by_their_names(world):
    both = ingress("both", rule("one.test"), rule("two.test"), rule("none.test"), tls=[{"secretName": "one"}, {"secretName": "two"}])
    large = certificate("large", "listed.test", "unlisted.test", *(f"name-{number}.padding.test" for number in range(1300)))
    await world.apply(certificate("one", "one.test"), certificate("two", "two.test"), both)
    await world.apply(large, secured("large", "unlisted.test", "listed.test"))
    assert await served(world, "one.test", "two.test", "unlisted.test", "none.test") == ["one", "two", "large", "ingress.invalid"]
    assert "none.test" in await world.event("both", "InvalidCertificate")


async def test_all_ingresses_of_a_host_with_tls_redirect(world):
    await world.apply(ingress("admin", rule("secure.test", ("Prefix", "/admin", "a"))))
    await world.apply(secured("secure", "secure.test"))
    assert await world.who("http://secure.test/admin") == 308


async def test_a_later_namespace_gets_only_free_paths(world):
    async def answers(shared_with):
        await world.api.client.patch(INGRESSES, "site", "default", {"metadata": {"annotations": {f"{PREFIX}shared-with": shared_with}}})
        await world.settled()
        return [await world.who(f"http://site.test{path}") for path in ("/", "/api", "/api/login", "/api/x", "/blog")]

    await world.apply(ingress("site", rule("site.test", ("Exact", "/", "a"), ("Prefix", "/api", "a"))))
    paths = ("Exact", "/api", "a"), ("Prefix", "/api/login", "a"), ("Prefix", "/blog", "a")
    pattern = rule("site.test", ("ImplementationSpecific", "/.pi/x.*", "a"))
    await world.apply(
        foreign(ingress("blog", rule("site.test", *paths), annotations=ELSEWHERE | {"app-root": "/blog"}, tls=[{"secretName": "x"}])),
        foreign(ingress("pattern", pattern, annotations=ELSEWHERE | {"use-regex": "true", "ssl-redirect": "false"})),
        foreign(ingress("mutual", rule("site.test", ("Prefix", "/mutual", "a")), annotations={"auth-tls-secret": "ca"})),
    )
    assert await answers(None) == ["a", "a", "a", "a", 308]
    assert await answers("") == ["a", "a", "a", "a", 404]
    assert await answers("third, other") == ["a", 308, 308, 503, 308]


async def test_a_wildcard_reserves_its_hosts_until_it_shares_them(world):
    rival = ingress("rival", rule("app.wild.test"), rule("own.wild.test"), annotations=ELSEWHERE, tls=[{"secretName": "rival"}])
    await world.apply(certificate("wild", "*.wild.test"), secured("wild", "*.wild.test"))
    await world.apply(foreign(certificate("rival", "app.wild.test")), foreign(rival))
    await world.apply(ingress("own", rule("own.wild.test", ("Exact", "/", "b"))))
    assert [await world.who(f"https://{name}.wild.test/") for name in ("app", "own")] == ["a", "b"]
    assert await served(world, "app.wild.test") == ["wild"]
    assert "default/wild" in await world.event("rival", "HostConflict")
    await world.api.client.patch(INGRESSES, "wild", "default", {"metadata": {"annotations": {f"{PREFIX}shared-with": "other"}}})
    await world.settled()
    assert (await world.who("https://app.wild.test/"), await served(world, "app.wild.test")) == (302, ["rival"])


async def test_a_later_wildcard_gets_no_path_of_an_unshared_host(world):
    await world.apply(ingress("bank", rule("bank.city.test", ("Prefix", "/app", "a")), annotations={f"{PREFIX}shared-with": ""}))
    await world.apply(foreign(ingress("city", rule("*.city.test"), annotations=ELSEWHERE)))
    assert [await world.who(f"http://{url}") for url in ("bank.city.test/app", "bank.city.test/login", "x.city.test/")] == ["a", 404, 302]


async def test_a_restricted_path_in_conflict_does_not_fall_to_an_open_one(world):
    await world.apply(ingress("portal"), foreign(ingress("team", rule("portal.test", ("Prefix", "/team", "a")), annotations=ELSEWHERE)))
    assert await world.who("http://portal.test/team/admin") == 302
    pattern = rule("portal.test", ("ImplementationSpecific", "/.*/admin", "a"))
    await world.apply(foreign(ingress("guard", pattern, annotations={"use-regex": "true", "allowlist-source-range": "192.0.2.1"})))
    assert [await world.who(f"http://portal.test{path}") for path in ("/team/admin", "/x/admin")] == [503, "a"]


@pytest.mark.parametrize(("name", "taken", "challenge"), [("beside", "/", 302), ("below", "/.well-known", "a")])
async def test_cert_managers_solver_in_a_later_namespace(world, name, taken, challenge):
    host = f"{name}.test"
    token = "/.well-known/acme-challenge/token"
    solver = ingress(
        f"{name}-solver", rule(host, ("Exact", token, "a")), annotations=ELSEWHERE | {"whitelist-source-range": "0.0.0.0/0,::/0"}
    )
    blog = ingress(name, rule(host, ("Prefix", "/blog", "a")), annotations=ELSEWHERE)
    await world.apply(ingress(name, rule(host, ("Prefix", taken, "a"))), foreign(blog), foreign(solver))
    assert [await world.who(f"http://{host}{path}") for path in (token, "/blog")] == [challenge, 302]


async def test_an_old_ingress_does_not_take_over_a_host_by_adding_it(world):
    await world.apply(foreign(ingress("veteran", annotations=ELSEWHERE)), foreign(certificate("veteran", "young.test")))
    created = (await world.api.client.get(INGRESSES, "veteran", "other"))["metadata"]["creationTimestamp"]
    await until(lambda: datetime.now(UTC) > datetime.fromisoformat(created) + timedelta(seconds=1))
    await world.apply(certificate("young", "young.test"), secured("young", "young.test"))
    await world.api.client.patch(INGRESSES, "veteran", "other", {"spec": secured("veteran", "young.test")["spec"]})
    await world.settled()
    assert (await world.who("https://young.test/"), await served(world, "young.test")) == ("a", ["young"])


async def test_costly_password_files_close_only_their_own_paths(world, monkeypatch):
    def protected(name, count, hashed=HASHES["bcrypt"]):
        users = "".join(f"{name}{number}:{hashed}\n" for number in range(count))
        return secret(name, {"auth": users.encode()}), ingress(name, annotations={"auth-type": "basic", "auth-secret": name})

    monkeypatch.setattr(maps, "MAX_NAMESPACE_COST", 3 * 2**4)
    files = *protected("huge", 600, HASHES["bcrypt"].replace("$04$", "$12$")), *protected("first", 2), *protected("second", 2)
    await world.apply(*map(foreign, files), *protected("third", 2))
    assert [await world.who(f"http://{name}.test/") for name in ("huge", "first", "second")] == [503, 401, 503]
    assert await world.who("http://third.test/", headers=basic("third0")) == "a"
    assert "16 at cost 12" in await world.event("huge", "InvalidAnnotation")
    assert problems.current()["gateway"].endswith("other")
    await world.api.client.delete(INGRESSES, "first", "other")
    await world.settled()
    assert (await world.who("http://second.test/"), "gateway" in problems.current()) == (401, False)


async def test_a_gateways_service_lives_as_long_as_the_gateway(world):
    async def identities():
        await world.settled()
        return [item["metadata"]["uid"] for item in (await world.api.client.list(SERVICES, fields="metadata.name=gateway-kept")).items]

    listener = {"protocol": "HTTPS", "tls": {"certificateRefs": [{"name": "kept"}]}}
    await world.api.create(certificate("kept", "kept.test"), gateway("kept", listener))
    (uid,) = await identities()
    await world.api.client.delete(SECRETS, "kept", "default")
    assert await identities() == [uid]
    await world.api.create(certificate("kept", "kept.test"))
    assert await identities() == [uid]
    socket.create_connection((LOOPBACK, await world.node_port("kept"))).close()
    await world.api.client.delete(GATEWAYS, "kept", "default")
    assert await identities() == []


async def test_a_key_that_is_applied_over_an_issued_one_stays(world):
    await world.apply(ingress("mine", annotations={f"{PREFIX}issuer": "local"}, tls=[{"secretName": "mine"}]))
    own = await world.api.client.patch(SECRETS, "mine", "default", {"data": certificate("mine", "mine.test", "more.test")["data"]})
    await world.settled()
    assert await served(world, "mine.test") == ["mine"]
    await world.api.client.delete(INGRESSES, "mine", "default")
    await world.settled()
    assert await world.api.client.get(SECRETS, "mine", "default") == own


async def test_copies_of_the_controllers_objects_are_neither_deleted_nor_served(world):
    for resource, name in ((CONFIG_MAPS, LOCAL_CA), (SECRETS, "default-certificate"), (SERVICES, INGRESS_SERVICE)):
        original = await world.api.client.get(resource, name, NAMESPACE)
        metadata = {"name": name, "namespace": "other", "annotations": original["metadata"]["annotations"]}
        spec = {"spec": {"ports": [{"name": "web", "port": 80, "targetPort": world.http}]}} if resource == SERVICES else {}
        copy = await world.api.client.create(resource, {**original, "metadata": metadata, **spec})
        await world.settled()
        assert await world.api.client.get(resource, name, "other") == copy
    assert not (await world.api.client.list(ENDPOINT_SLICES, "other")).items
