"""The pure parts of closing: patterns, sizes, claims, and what earlier nodes make of new fragments."""

import json
import random

import pytest

from moorings_gateway import model, patterns
from moorings_gateway.controller import fragment_size
from moorings_gateway.haproxy.certificates import Certificates
from moorings_gateway.matching import regex_length
from moorings_gateway.node.endpoints import Endpoints
from moorings_gateway.parameters import HAPROXY
from moorings_gateway.routing_table import Changes, RoutingTable
from moorings_gateway.trace import Request, traces


def rule(path, **actions):
    about = {"route": "Ingress/n/r", "field": "", "hosts": [("f", "a.test")], "order": [], "backends": []}
    return about | {"pathType": "Prefix", "path": path, "actions": actions}


def table_of(fragment):
    table = RoutingTable()
    table.update("one", fragment, Changes())
    return table


def test_every_match_begins_with_the_literal_prefix():
    draw = random.Random(1)
    pieces = ["a", "b", "/", "a?", "b*", "a{0,1}", "(a|b)", "|/b", "[|)]", r"\/", "(?i)", "(?:a)", "."]
    for _ in range(200):
        pattern = f"^(?:/{''.join(draw.choices(pieces, k=3))})"
        paths = ["/" + "".join(draw.choices("abA/", k=3)) for _ in range(20)]
        assert all(path.lower().startswith(patterns.literal_prefix(pattern)) for path in filter(patterns.searcher(pattern), paths)), pattern


def test_a_covering_pattern_keeps_the_rank():
    text = "/admin/([a-z]+/settings"
    search = patterns.searcher(patterns.covering(text))
    assert (bool(search("/Admin/x")), bool(search("/other")), regex_length(patterns.covering(text))) == (True, False, len(text))


def test_a_node_that_does_not_know_shared_actions_refuses_their_requests():
    fragment = {"rules": [rule(f"/{number}", allow=["192.0.2.100/32"] * 1000) for number in range(70)]}
    stored = json.loads(model.serialize(fragment))
    assert (stored["format"], [item["actions"] for item in stored["rules"]]) == (1, [{"status": 503}] * 70)
    assert model.decode({"metadata": {"name": "one"}, "data": model.encode(fragment)}) == json.loads(json.dumps(fragment))


def test_too_many_paths_close_their_common_prefix():
    fragment = {"rules": [rule(f"/admin/{number:01000}") for number in range(1000)]}
    assert not fragment_size.fits(fragment)
    assert [(item["path"], item["actions"]) for item in fragment_size.closed_fragment(fragment)["rules"]] == [("/admin", {"status": 503})]


def test_no_line_of_a_certificate_list_is_too_long_for_haproxy():
    hosts = ["", *(f"{number:0240}.test" for number in range(5000))]
    table = table_of({"certificates": [{"frontend": "ingress:443", "hostname": host, "pems": ["pem"], "order": []} for host in hosts]})
    text = Certificates(table, table.everything().certificates).files()["tls/ingress443.list"]
    assert max(map(len, text.splitlines())) < 65536 and set(hosts[1:]) <= set(text.split())


def test_a_trace_fails_while_no_node_serves_the_port():
    listener = {"name": "l", "hostname": "", "protocol": "HTTP", "valid": True}
    frontend = {"name": "f", "port": 80, "nodePort": 28000, "listeners": [listener]}
    table = table_of({"frontends": [frontend], "rules": [rule("/", redirect={"url": "/x"})]})
    assert [traces(table, Endpoints(), Request.parse("a.test."), ports)[0].served for ports in ({28000}, {28001})] == [True, False]


@pytest.mark.parametrize(
    ("name", "valid", "invalid"),
    [
        ("trustedProxies", ["10.0.0.0/8", "::1"], ["10.0.0.0/8", ["fe80::1%eth0"], [1], ["::1"] * 1001]),
        ("hsts", "max-age=1; includeSubDomains", [True, "max-age=1\n", "max-age=1' %[src]"]),
    ],
)
def test_parameters(name, valid, invalid):
    (check,) = (parameter.check for parameter in HAPROXY.parameters if parameter.name == name)
    assert not check(valid) and all(map(check, invalid))
