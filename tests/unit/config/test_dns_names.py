"""Stub domains, static hosts and rewrites: how the cluster file is read, and what is answered."""

import json

import dns.message
import dns.rcode
import pytest

from moorings_core.cli.swap import _dns_entry
from moorings_core.config.cluster_file import ConfigError, load_text
from moorings_core.swaps.backend_swap import target_of
from moorings_core.swaps.choice import Section
from moorings_core.swaps.phases import checked_target
from moorings_proxy.dns.custom_names import CustomNames
from moorings_proxy.dns.resolver import Resolver
from moorings_proxy.dns.service_records import Zone

SERVICES = {"web": {"clusterIP": "10.96.0.80"}, "db": {"type": "ExternalName", "externalName": "old.example"}}
SERVICES["loop"] = {"type": "ExternalName", "externalName": "loop.example"}
SETTINGS = """
hosts: {NAS.Example.: [192.0.2.5, "2001:DB8::5"], "*.apps.example": [192.0.2.6], "*.local": [192.0.2.7], x.eu.corp.example: [192.0.2.8]}
rewrites:
  old.example: nas.example
  shop.apps.example: web.default.svc.cluster.local
  "*.svc.example": "*.default.svc.cluster.local"
  "*.corp.example": "*.eu.corp.example"
  loop.example: loop.default.svc.cluster.local
"""


def settings(text):
    return load_text("services:\n  dns:\n" + "".join(f"    {line}\n" for line in text.splitlines())).services.dns


class Cluster:
    def service(self, namespace, name):
        return {"spec": SERVICES[name]} if namespace == "default" and name in SERVICES else None

    def by_address(self, address):
        return ()


@pytest.mark.parametrize(
    ("name", "kind", "code", "records"),
    [
        ("nas.EXAMPLE", "A", "NOERROR", ["192.0.2.5"]),
        ("nas.example", "AAAA", "NOERROR", ["2001:db8::5"]),
        ("nas.example", "MX", "NOERROR", []),
        ("5.2.0.192.in-addr.arpa", "PTR", "NOERROR", ["nas.example."]),
        ("a.b.apps.example", "A", "NOERROR", ["192.0.2.6"]),
        ("web.default.svc.cluster.local", "A", "NOERROR", ["10.96.0.80"]),
        ("shop.apps.example", "A", "NOERROR", ["web.default.svc.cluster.local.", "10.96.0.80"]),
        ("web.svc.example", "AAAA", "NOERROR", ["web.default.svc.cluster.local."]),
        ("no.svc.example", "A", "NXDOMAIN", ["no.default.svc.cluster.local."]),
        ("x.corp.example", "A", "NOERROR", ["x.eu.corp.example.", "192.0.2.8"]),
        ("old.example", "CNAME", "NOERROR", ["nas.example."]),
        ("db.default.svc.cluster.local", "A", "NOERROR", ["old.example.", "nas.example.", "192.0.2.5"]),
        ("loop.example", "A", "SERVFAIL", []),
        (f"{'a' * 60}." * 3 + "b" * 55 + ".svc.example", "A", "NXDOMAIN", []),
    ],
)
def test_answers(name, kind, code, records):
    config = settings(SETTINGS)
    resolver = Resolver(CustomNames(Zone("cluster.local", Cluster()), config.hosts, config.rewrites), None)
    answer = dns.message.from_wire(resolver.answer(dns.message.make_query(name, kind).to_wire()))
    assert (dns.rcode.to_text(answer.rcode()), [str(record) for rrset in answer.answer for record in rrset]) == (code, records)


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("hosts: {a.example: 192.0.2.1}", "write it as a list"),
        ("hosts: {a.example: []}", "expected 1 to 16 addresses"),
        ("hosts: {a.example: [b.example]}", "expected an IP address"),
        ("hosts: {192.0.2.1: [a.example]}", "looks like an address"),
        ("hosts: {bücher.example: [192.0.2.1]}", "xn--"),
        ("hosts: {a.example: [192.0.2.1], A.example.: [192.0.2.2]}", "given twice"),
        ("hosts: {a.*.example: [192.0.2.1]}", "whole first label"),
        ('hosts: {"*.svc.cluster.local": [192.0.2.1]}', "would hide kubernetes.default"),
        ('stubDomains: {"*.corp.example": [192.0.2.1]}', "leave out the *"),
        ("stubDomains: {svc.cluster.local: [192.0.2.1]}", "never forwarded"),
        ('stubDomains: {corp.example: ["192.0.2.1:0"]}', "not a port"),
        ("rewrites: {a.example: b.example, b.example: a.example}", "into a loop"),
        ('rewrites: {"*.a.example": "*.b.example", "*.b.example": "*.a.example"}', "into a loop"),
        ("rewrites: {a.example: A.example}", "to itself"),
        ('rewrites: {a.example: "*.example"}', "needs one too"),
        ("rewrites: {a.example: b.example}\nhosts: {a.example: [192.0.2.1]}", "in hosts too"),
        pytest.param("hosts: " + json.dumps({f"h{n}": ["192.0.2.1"] for n in range(501)}), "at most 500", id="names"),
        pytest.param("hosts: " + json.dumps({f"{'h' * 60}{n}.{'h' * 60}": ["192.0.2.1"] for n in range(250)}), "bytes", id="bytes"),
    ],
)
def test_mistakes_are_named_with_their_line(text, message):
    with pytest.raises(ConfigError) as error:
        settings(text)
    assert message in str(error.value)
    assert "cluster.yaml:3" in str(error.value) and "services.dns" in str(error.value)


def test_a_swap_changes_single_entries():
    section = Section("dns")
    text = "services: {dns: {hosts: {a.example: [192.0.2.1], b.example: [192.0.2.2]}}}"
    patch = dict(_dns_entry(entry, is_list=True) for entry in ("B.example.=", "c.example=192.0.2.3,2001:db8::3"))
    target = target_of({"port": "dns", "settings": {"hosts": patch}}, section.read(text))
    hosts = load_text(section.write(text, checked_target(section, text, target))).services.dns.hosts
    assert hosts == {"a.example": ("192.0.2.1",), "c.example": ("192.0.2.3", "2001:db8::3")}
