"""DNS configuration of pods: resolv.conf, hosts file and host name."""

import pytest

from moorings_core.config.resolv_conf import read_resolv_conf
from moorings_core.kubernetes.kubelet.dns_config import ClusterDns, hostname, hosts_file, pod_dns

from .builders import pod

CLUSTER = ClusterDns("10.96.0.10", "cluster.local")
NODE = (("192.0.2.53",), ("example.org",), ("timeout:1",))
SEARCHES = ("n.svc.cluster.local", "svc.cluster.local", "cluster.local", "example.org")
FIRST = (("10.96.0.10",), SEARCHES, ("ndots:5",))


@pytest.mark.parametrize(
    ("spec", "expected"),
    [
        ({}, FIRST),
        ({"dnsPolicy": "Default"}, NODE),
        ({"hostNetwork": True}, NODE),
        ({"hostNetwork": True, "dnsPolicy": "ClusterFirstWithHostNet"}, FIRST),
        ({"dnsPolicy": "None", "dnsConfig": {"nameservers": ["1.1.1.1"]}}, (("1.1.1.1",), (), ())),
    ],
)
def test_dns_policy_selects_the_name_servers(spec, expected):
    assert pod_dns(pod(**spec), CLUSTER, NODE) == expected


def test_a_pods_own_configuration_is_added_and_its_options_replace():
    own = {"nameservers": ["1.1.1.1", "10.96.0.10"], "searches": ["x"], "options": [{"name": "ndots", "value": "2"}, {"name": "edns0"}]}
    assert pod_dns(pod(dnsConfig=own), CLUSTER, NODE) == (("10.96.0.10", "1.1.1.1"), (*SEARCHES, "x"), ("ndots:2", "edns0"))


def test_a_resolv_conf_is_read_and_a_missing_one_is_empty(tmp_path):
    file = tmp_path / "resolv.conf"
    lines = [
        "# comment",
        "nameserver 1.1.1.1",
        "nameserver 2.2.2.2",
        "search a b",
        "search c. .",
        "",
        "options ndots:1",
        "options ndots:2 edns0",
    ]
    file.write_text("\n".join(lines))
    assert read_resolv_conf(file) == (("1.1.1.1", "2.2.2.2"), ("c",), ("ndots:2", "edns0"))
    assert read_resolv_conf(tmp_path / "none") == ((), (), ())


def test_the_host_name_is_spec_hostname_or_the_truncated_pod_name():
    assert hostname(pod(hostname="wish")) == "wish"
    long = pod()
    long["metadata"]["name"] = "a" * 62 + ".b"
    assert hostname(long) == "a" * 62


def test_the_hosts_file_names_the_pod_and_its_aliases():
    spec = pod(hostname="h", subdomain="sub", hostAliases=[{"ip": "10.9.9.9", "hostnames": ["x", "y"]}])
    lines = hosts_file(spec, ["10.0.0.1"], "cluster.local").splitlines()
    assert "10.0.0.1\th.sub.n.svc.cluster.local\th" in lines
    assert lines[-1] == "10.9.9.9\tx\ty"


def test_on_the_nodes_network_the_hosts_file_begins_as_the_nodes():
    text = hosts_file(pod(hostAliases=[{"ip": "10.9.9.9", "hostnames": ["x"]}]), ["10.0.0.1"], "cluster.local", "127.0.0.1 node\n")
    assert text == "# Kubernetes-managed hosts file (host network).\n127.0.0.1 node\n10.9.9.9\tx\n"
