"""Topologies in the cluster file: what short forms stand for, and what is refused at which line."""

import pytest

from moorings_core.clusters.apply.change_plan import ApplyMethod, plan
from moorings_core.config import ConfigError, load_text
from moorings_core.config.lab_manifests import with_absolute_manifests
from moorings_labs.lifecycle import preflight

RACKS = "racks: {count: 2, nodes: 1}"
HOME = "sites: [{name: home, nat: true}]"
DMZ = "switches: [{name: dmz}]"


def lab(*lines):
    return "\n  ".join(["lab:", *lines])


def test_racks_number_their_nodes_after_those_of_the_file():
    nodes = load_text(lab("nodes: [{count: 1}]", RACKS, "hosts: [{name: client}]")).lab.nodes
    assert [(node.name, *node.switches, *node.roles) for node in nodes] == [
        ("server", "switch", "server"),
        ("node-1", "switch", "node"),
        ("node-2", "rack-1", "node"),
        ("node-3", "rack-2", "node"),
        ("client", "switch"),
    ]


@pytest.mark.parametrize(
    ("first", "wrong", "cause"),
    [
        (DMZ, "racks: {spines: 2}", "expected a field count"),
        (DMZ, "racks: {count: 17}", "from 1 to 16"),
        (RACKS, "subnet: 10.9.0.0/24", "needs a /22"),
        (RACKS, "hosts: [{name: leaf-1}]", "already used by another device"),
        (RACKS, "hosts: [{name: a, switches: [rack1]}]", "did you mean 'rack-1'"),
        (RACKS, "hosts: [{name: a, switches: []}]", "one switch or more"),
        (RACKS, "links: [{between: [leaf-1, spine-3]}]", "router 'spine-3'"),
        (RACKS, "links: [{between: [leaf-1, leaf-1]}]", "two different devices"),
        (RACKS, "links: [{between: [rack-1, rack-2]}]", "only routers are linked directly"),
        (RACKS, "links: [{between: [leaf-1, leaf-2]}, {between: [leaf-2, leaf-1]}]", "given twice"),
        (RACKS, "routers: [{name: r, asn: 65001, switches: [switch]}]", "already used by leaf-1"),
        (RACKS, "routers: [{name: r, asn: 1, routing: static}]", "has no AS number"),
        (RACKS, f"routers: {[{'name': f'r{n}', 'switches': ['switch']} for n in range(7)]}", "room for 7 routers"),
        (RACKS, f"switches: {[{'name': f's{n}'} for n in range(29)]}", "at most 31 switches"),
        (DMZ, "routers: [{name: r, switches: [dmz]}]", "nothing joins r"),
        (DMZ, "nodes: [{count: 2, switches: [dmz]}]", "no router leads from dmz"),
        (HOME, "nodes: [{name: s, roles: [server], switches: [home]}]", "behind NAT"),
        (HOME, "routers: [{name: r, switches: [switch, home]}]", "second router"),
        (HOME, "switches: [{name: lan, subnet: 10.64.1.0/24}]", "overlaps 10.64.0.0/16"),
        (HOME, "switches: [{name: a, bridge: b}, {name: c, bridge: b}]", "has a port to b already"),
        (HOME, "switches: [{name: lan, bridge: lo}]", "has no bridge 'lo'"),
        ("ipv6: true", "nodes: [{link: {mtu: 1200}}]", "at least 1280"),
    ],
)
def test_wrong_topology_is_refused_with_line_and_cause(first, wrong, cause):
    with pytest.raises(ConfigError, match=f"^f.yaml:3: .*{cause}"):
        preflight.check_topology(lab(first, wrong), "f.yaml")


def test_routed_is_refused_across_static_routers():
    with pytest.raises(ConfigError, match=r"f.yaml:1: .*rack-1 has none"):
        preflight.check_topology("network: {backend: routed}\n" + lab("racks: {count: 2, nodes: 1, routing: static}"), "f.yaml")


def test_manifests_are_found_beside_the_file(tmp_path):
    with pytest.raises(ConfigError, match=r":2: lab.manifests\[0\]: .*does not exist"):
        with_absolute_manifests(lab("manifests: [a.yaml]"), tmp_path / "f.yaml")
    (tmp_path / "a.yaml").touch()
    assert load_text(with_absolute_manifests(lab("manifests: [a.yaml]"), tmp_path / "f.yaml")).lab.manifests == (f"{tmp_path}/a.yaml",)


@pytest.mark.parametrize(
    ("line", "is_possible"),
    [
        ("links: [{between: [spine-1, leaf-1], delay: 1ms}]", True),
        ("links: [{between: [node-1, rack-1], mtu: 1400}]", True),
        ("links: [{between: [leaf-1, leaf-2]}]", False),
        ("ipv6: true", False),
        (DMZ, False),
    ],
)
def test_running_lab_follows_only_changes_that_keep_its_addresses(line, is_possible):
    changes = plan(load_text(lab(RACKS)), load_text(lab(RACKS, line)), "lab", ())
    assert max(change.method for change in changes) is (ApplyMethod.PORTS if is_possible else ApplyMethod.NEVER)
