from ipaddress import ip_network

import pytest
import yaml

from moorings_core.config import load_text
from moorings_core.operations.clusters import host_facts
from moorings_core.operations.clusters.host_checks import packages_for
from moorings_core.operations.clusters.hosts import Target
from moorings_core.operations.clusters.inventory import Entry
from moorings_core.operations.clusters.membership import Membership
from moorings_core.operations.clusters.nodes import node_patch
from moorings_core.operations.clusters.preflight import cluster_uid, preflight

from .hosts import CLEAN, host, links

SERVER = ("server",)


def config_of(hosts, **sections):
    entries = [{"address": entry.target.address, "roles": list(entry.target.roles)} for entry in hosts]
    return load_text(yaml.safe_dump({"metadata": {"name": "shop"}, "machines": {"hosts": entries}, **sections}))


def findings(*hosts, **sections):
    config = config_of(hosts, **sections)
    results = preflight(config, hosts, cluster_uid(config, hosts))
    return "\n".join(f"{'error' if result.is_error else 'warning'}: {result.text}" for result in results)


def member(number, servers=(1,), cluster="shop", uid="u"):
    return Membership(cluster, uid, f"host-{number}", [f"192.0.2.{number}"], {f"host-{n}": f"192.0.2.{n}" for n in servers})


@pytest.mark.parametrize(
    ("facts", "message"),
    [
        ({"architecture": "armv7l"}, "error: host-2: its architecture is armv7l"),
        ({"glibc": 0}, "error: host-2: it needs glibc 2.28"),
        ({"pythons": {"3.10": "python3"}, "system": "ubuntu 22.04"}, "error: host-2: it has Python 3.10, and moorings needs 3.11"),
        ({"programs": CLEAN.programs - {"systemd"}}, "error: host-2: systemd does not run"),
        ({"programs": CLEAN.programs - {"apt-get", "nft"}}, "error: host-2: it has no apt-get: install what Debian calls nftables"),
        ({"programs": CLEAN.programs | {"dockerd"}}, "warning: host-2: Docker is installed"),
        ({"clock_offset": 7200}, "error: host-2: its clock is 7200 s ahead"),
        ({"clock_offset": -20}, "warning: host-2: its clock is 20 s behind"),
        ({"ports": {"TCP 10250", "TCP 6443"}}, "error: host-2: ports that moorings needs are in use (TCP 10250)"),
        ({"has_swap": True}, "warning: host-2: swap is on"),
        ({"free_bytes": 1 << 20}, "error: host-2: /opt has 1 MiB free"),
        ({"hostname": "localhost.localdomain"}, "error: host-2: its host name"),
        ({"hostname": "HOST-1"}, "error: host-1, host-2 have the same name, host-1"),
        ({"routes": {"tun0": [ip_network("10.96.4.0/24")]}}, "error: host-2: 10.96.0.0/16 of services.CIDRs contains its route"),
        ({"routes": {"tun0": [ip_network("10.0.0.0/8")]}}, "warning: host-2: 10.64.0.0/16 of network.podCIDRs hides a part"),
        ({"membership": member(2, cluster="other")}, "error: host-2: it belongs to another cluster, other"),
        ({"data": {"server"}}, "error: host-2: it has an installation or data of moorings"),
    ],
)
def test_each_obstacle_is_named(facts, message):
    assert findings(host(1, SERVER), host(2, **facts)).startswith(message)


def test_clean_hosts_pass_and_a_bare_debian_gets_its_packages():
    bare = host(2, pythons={}, programs={"apt-get", "systemd", "ip", "tar"})
    assert findings(host(1, SERVER), bare, host(3, cni_files=("87-podman.conflist",))) == ""
    config = config_of([bare], gateway={"backend": "haproxy"})
    expected = ["ca-certificates", "conntrack", "containerd", "e2fsprogs", "haproxy", "nftables", "python3-venv", "runc"]
    assert packages_for(config, bare) == expected


def test_the_one_shared_network_is_chosen_and_local_bridges_are_not():
    hosts = [
        host(1, SERVER, addresses=links(eth0="198.51.100.7/32", eth1="10.0.0.1/24 10.0.0.99/24", docker0="172.17.0.1/16")),
        host(2, addresses=links(eth0="203.0.113.9/32", eth1="10.0.0.2/24", docker0="172.17.0.1/16")),
    ]
    assert findings(*hosts) == ""
    assert [entry.addresses for entry in hosts] == [("10.0.0.1",), ("10.0.0.2",)]
    assert "no IPv6 address" in findings(*hosts, network={"podCIDRs": ["10.64.0.0/16", "fd00::/48"]})
    assert "nodeIP 192.0.2.9 is not one of its addresses (192.0.2.1)" in findings(host(1, SERVER, ("192.0.2.9",)))


def test_a_server_that_has_lost_its_data_is_not_started_empty_but_a_restored_one_is_taken():
    node = host(2, membership=member(2), data={"agent"}, units={"agent": "r"})
    assert "host-1 does not have the cluster's data: restore a backup" in findings(host(1, SERVER), node)
    assert findings(host(7, SERVER, data={"server"}, stored_cluster="u"), node) == ""
    assert "did not make" in findings(host(7, SERVER, data={"server"}, stored_cluster="another"), node)


def test_a_wiped_member_of_etcd_is_not_started_empty():
    members = [host(number, SERVER, membership=member(number, (1, 2, 3)), data={"etcd"}) for number in (1, 2, 3)]
    assert findings(*members) == ""
    assert "the members of the cluster's etcd are" in findings(*members[:2], host(3, SERVER))


def test_a_slow_connection_is_not_taken_for_a_wrong_clock():
    sections = [line.split()[1].rstrip(";") for line in host_facts.SCRIPT.splitlines() if line.startswith("section ")]
    output = "".join(f"@@ {name}\n{'1000' * (name == 'clock')}\n" for name in sections)
    assert [host_facts.parse(output, *times).clock_offset for times in ((970, 1030), (900, 910), (1101, 1110))] == [0, 90, -100]


def test_labels_and_taints_of_others_stay():
    taints = [{"key": "old", "effect": "NoSchedule"}, {"key": "theirs", "effect": "NoExecute"}]
    node = {"metadata": {"resourceVersion": "7"}, "spec": {"taints": taints}}
    patch = node_patch(node, Entry("a", "", {"old": "1"}, ["old:NoSchedule"]), Target("a", labels={"new": "2"}, taints=("n=1:NoSchedule",)))
    assert patch["metadata"] == {"resourceVersion": "7", "labels": {"old": None, "new": "2"}}
    assert [taint["key"] for taint in patch["spec"]["taints"]] == ["theirs", "n"]
