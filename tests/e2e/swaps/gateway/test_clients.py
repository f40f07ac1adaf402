"""What docs/guides/gateway.md promises about clients, tested through a lab's load balancer; with cases from others' bug reports."""

import json
import socket
import ssl
from contextlib import ExitStack

import pytest

from moorings_core.base.pki.authority import Authority
from tests.contracts.gateway.world import attached, gateway, ingress, rule, unverified
from tests.e2e.lab import places
from tests.e2e.lab.load_parts import TCP_SECONDS

from .test_gateway import SERVICE, address, shop  # noqa: F401

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]
HSTS = "strict-transport-security: max-age=60"
REWRITES = (  # the report, the rule's path, rewrite-target, a request, a part of the answer
    ("ingress-nginx-5576", "/admin/(.*)", "/$1", "/admin/a%20b%3Fc%25", "GET /a%20b%3Fc%25 "),
    ("ingress-nginx-13185", "/side(/|$)(.*)", "/$2?module=side", "/side/x?a=1", "GET /x?module=side&a=1 "),
    ("ingress-nginx-11003", "/query", "/api/v2/query?org=a", "/query", "GET /api/v2/query?org=a "),
    ("ingress-nginx-10920", "/something(/|$)(.*)", "/$2", "/something", "GET / "),
    ("traefik-13506", "/files(.*)", "/public/$1", "/files../admin", "HTTP/1.1 400"),
)
PREFIXES = (  # the same with replacePrefixMatch
    ("envoy-gateway-3807", "/service/", "/api/service/", "/service/version", "GET /api/service/version "),
    ("envoy-gateway-4331", "/", "/docs/", "/page", "GET /docs/page "),
    ("envoy-gateway-5256", "/", "/prefix", "/a/b", "GET /prefix/a/b "),
    ("envoy-26024", "/om/test", "/", "/om/test/a", "GET /a "),
)


def ask(ip, host, path="/", *headers, tls=None, port=None, source=""):
    """Return the whole answer, "" if the connection fails. source: the client that a PROXY header names."""
    try:
        with ExitStack() as stack:
            connection = stack.enter_context(socket.create_connection((ip, port or (443 if tls else 80)), timeout=TCP_SECONDS))
            if source:
                connection.sendall(f"PROXY TCP{6 if ':' in source else 4} {source} {source} 1234 80\r\n".encode())
            if tls:
                connection = stack.enter_context(tls.wrap_socket(connection, server_hostname=host.partition(":")[0]))
            connection.sendall("\r\n".join([f"GET {path} HTTP/1.1", f"host: {host}", "connection: close", *headers, "", ""]).encode())
            return stack.enter_context(connection.makefile("rb")).read().decode()
    except OSError:
        return ""


def apply(lab, *objects):
    lab.apply("\n---\n".join(map(json.dumps, objects)))


def site(name, path="/", annotations=None, **spec):
    return ingress(name, rule(f"{name}.test", ("ImplementationSpecific", path, "shop")), annotations=annotations, **spec)


def expect(lab, part, *request, **options):
    lab.wait_for(f"{part!r} for {request}", lambda: part in ask(*request, **options))


def gateway_address(lab, name):
    return lab.wait_for("an address", lambda: lab.get("gateway", name)["status"].get("addresses"))[0]["value"]


def check_rewrites(lab):
    objects = [site(name, path, {"rewrite-target": target}) for name, path, target, *_ in REWRITES]
    for name, path, target, *_ in PREFIXES:
        rewrite = {"type": "URLRewrite", "urlRewrite": {"path": {"type": "ReplacePrefixMatch", "replacePrefixMatch": target}}}
        objects.append(attached(name, "plain", service="shop", matches=[{"path": {"value": path}}], filters=[rewrite]))
        objects[-1]["spec"]["hostnames"] = [f"{name}.test"]
    apply(lab, gateway("plain"), *objects)
    for ip, cases in ((gateway_address(lab, "plain"), PREFIXES), (address(lab), REWRITES)):
        for name, _, _, path, part in cases:
            expect(lab, part, ip, f"{name}.test", path)


def check_client_certificates(lab, directory):
    def client(authority):
        issued = authority.issue("alice")
        (directory / "client.pem").write_bytes(issued.cert_pem + issued.key_pem)
        context = unverified()
        context.load_cert_chain(directory / "client.pem")
        return context

    authority = Authority.create("clients")
    bundle = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "clients"}, "data": {"ca.crt": authority.cert_pem.decode()}}
    validation = {"caCertificateRefs": [{"group": "", "kind": "ConfigMap", "name": "clients"}]}
    listener = {"port": 443, "protocol": "HTTPS", "hostname": "mutual.test", "tls": {"certificateRefs": [{"name": "mutual"}]}}
    mutual = gateway("mutual", listener, tls={"frontend": {"default": {"validation": validation}}})
    mutual["metadata"]["annotations"] = {"gateway.moorings.dev/issuer": "local"}
    apply(lab, bundle, mutual, attached("mutual", "mutual", service="shop"))
    ip = gateway_address(lab, "mutual")
    expect(lab, "200 OK", ip, "mutual.test:8443", tls=client(authority))  # Contour 2568
    older = unverified()
    older.maximum_version = ssl.TLSVersion.TLSv1_2
    assert not any(ask(ip, "mutual.test", tls=context) for context in (unverified(), older, client(Authority.create("clients"))))


def check_trusted_proxies(lab, machine):
    ip = address(lab)
    apply(lab, site("office", annotations={"allowlist-source-range": "192.0.2.0/24"}), site("secure", tls=[{"secretName": "secure"}]))
    expect(lab, " 403 ", ip, "office.test", "/", "x-forwarded-for: 192.0.2.1")
    lab.moorings("swap", "gateway", "haproxy", "-p", f"trustedProxies=[{machine}]", "-p", "hsts=max-age=60")
    assert "x-real-ip: 192.0.2.1" in ask(ip, "office.test", "/", "x-forwarded-for: 203.0.113.1, 192.0.2.1")
    assert " 403 " in ask(ip, "office.test", "/", "x-forwarded-for: 192.0.2.1", "x-forwarded-for: 203.0.113.1")
    assert HSTS in (answer := ask(ip, "secure.test", "/", "x-forwarded-proto: https")) and "200 OK" in answer  # haproxy-ingress 38
    assert " 308 " in ask(ip, "secure.test", "/", "x-forwarded-proto: http")  # haproxy-ingress 401
    assert HSTS in ask(ip, "unknown.test", tls=unverified())  # haproxy-ingress 171
    assert HSTS not in (answer := ask(ip, "shop.example")) and "200 OK" in answer  # haproxy-ingress 783


def check_proxy_protocol(lab, machine):
    ip = address(lab)
    lab.moorings("swap", "gateway", "haproxy", "-p", f"proxyProtocolFrom=[{machine}]", "-p", "trustedProxies=[198.51.100.1]")
    assert not ask(ip, "office.test")
    for tls in (None, unverified()):  # ingress-nginx 4305
        assert "x-real-ip: 192.0.2.1" in ask(ip, "office.test", tls=tls, source="192.0.2.1")
        assert " 403 " in ask(ip, "office.test", tls=tls, source="203.0.113.1")
    assert "x-real-ip: 192.0.2.1" in ask(ip, "office.test", "/", "x-forwarded-for: 192.0.2.1", source="::ffff:c633:6401")
    lab.kubectl("patch", *SERVICE, "-p", json.dumps({"spec": {"loadBalancerSourceRanges": ["192.0.2.0/24", f"{machine}/32"]}}))
    port = lab.get(*SERVICE)["spec"]["ports"][0]["targetPort"]
    node = places.node(lab, "node-1").address
    lab.wait_for("source ranges", lambda: not ask(node, "shop.example", port=port, source="203.0.113.1"))
    assert "200 OK" in ask(ip, "shop.example", source="192.0.2.1")


def test_rewrites_certificates_and_proxies(shop, tmp_path):  # noqa: F811
    machine = places.layout(shop).address(254)
    check_rewrites(shop)
    check_client_certificates(shop, tmp_path)
    shop.moorings("swap", "gateway", "haproxy", "-p", "nodePorts=28002-28005")  # overlaps the ports in use
    check_trusted_proxies(shop, machine)
    check_proxy_protocol(shop, machine)
