"""Published ports: how they are written, which go together, and where each leads."""

import json

import pytest

from moorings_core.config import ConfigError, load_text
from moorings_core.config.published_ports import parse, written
from moorings_core.ports.cluster import LabNode, PublishedPort
from moorings_labs.access import port_publishing
from moorings_labs.layout import State

NODES = (LabNode("server", ("server",)), LabNode("node-1", ports=(PublishedPort(8443, 443),)), LabNode("node-2"))
STATE = State("demo", 7, (("server", "100.64.7.10"), ("node-1", "100.64.7.11"), ("node-2", "100.64.7.12")))


@pytest.mark.parametrize(
    ("text", "port"),
    [
        ("8080:80", PublishedPort(8080, 80)),
        ("5353:53/udp", PublishedPort(5353, 53, "udp")),
        ("0.0.0.0:80:30080", PublishedPort(80, 30080, "tcp", "0.0.0.0")),
        ("[::1]:80:30080/TCP@node-1", PublishedPort(80, 30080, "tcp", "::1", "node-1")),
    ],
)
def test_they_are_written_as_for_docker_and_k3d(text, port):
    assert parse(text) == port
    assert parse(written(port)) == port


@pytest.mark.parametrize(
    "text", ["", "80", "80:", "a:b", "0:80", "80:65536", "80:80/sctp", "localhost:80:80", "1.2.3:80:80", "80:80@a/b", "80:80 "]
)
def test_invalid_ports_are_reported_with_the_expected_form(text):
    with pytest.raises(ValueError, match=r"expected|appear"):
        parse(text)


def test_a_port_leads_to_its_node_or_to_any_that_pods_run_on():
    text = port_publishing.plan([*port_publishing.of_nodes(NODES), parse("8080:30080")], NODES, STATE)
    assert [(e["port"], e["targets"]) for e in json.loads(text)] == [
        (8443, [["100.64.7.11", 443]]),
        (8080, [["100.64.7.11", 30080], ["100.64.7.12", 30080]]),
    ]


@pytest.mark.parametrize(
    ("texts", "words"), [(["80:1@x"], "no node 'x'"), (["80:1", "80:2"], "same port"), (["8443:1", "8443:443@node-1"], "same")]
)
def test_conflicting_ports_are_refused(texts, words):
    with pytest.raises(port_publishing.BadPort, match=words):
        port_publishing.check(list(map(parse, texts)), [node.name for node in NODES])


def test_the_cluster_file_gives_them_to_named_nodes():
    text = "lab: {nodes: [{name: server, roles: [server]}, {name: web, ports: ['8080:80', '127.0.0.1:53:53/udp']}]}"
    assert port_publishing.of_nodes(load_text(text).lab.nodes) == [
        PublishedPort(8080, 80, node="web"),
        PublishedPort(53, 53, "udp", node="web"),
    ]
    for wrong in ("name: web, ports: [80]", "name: web, ports: ['80:80@web']", "count: 2, ports: ['80:80']", "name: web, ports: [x]"):
        with pytest.raises(ConfigError, match=r"lab\.nodes\[1\]"):
            load_text("lab: {nodes: [{name: server, roles: [server]}, {" + wrong + "}]}")


def test_a_port_without_quotes_is_no_number_of_minutes():
    """YAML 1.1 reads 2222:22 as a number of base 60."""
    nodes = load_text("lab: {nodes: [{name: server, roles: [server]}, {name: web, ports: [2222:22]}]}").lab.nodes
    assert port_publishing.of_nodes(nodes) == [PublishedPort(2222, 22, node="web")]
