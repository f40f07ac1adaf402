import subprocess
from ipaddress import ip_network

import pytest
import yaml

from moorings_core.clusters.lifecycle import containerd_config, host_facts
from moorings_core.clusters.lifecycle.host_checks import packages_for
from moorings_core.clusters.lifecycle.hosts import Target
from moorings_core.clusters.lifecycle.inventory import Entry
from moorings_core.clusters.lifecycle.membership import Membership
from moorings_core.clusters.lifecycle.nodes import node_patch
from moorings_core.clusters.lifecycle.packages import install_script
from moorings_core.clusters.lifecycle.preflight import cluster_uid, preflight
from moorings_core.config import load_text
from moorings_core.kubernetes.cri import containerd_settings
from moorings_core.kubernetes.store.active_store import ActiveStore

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
        (
            {"programs": CLEAN.programs - {"apt-get", "nft"}},
            "error: host-2: it has no apt-get: install the equivalents of the Debian packages nftables",
        ),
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
        ({"data": {"agent"}}, "error: host-2: it has a moorings installation or data"),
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


def test_a_restored_server_is_taken_and_no_advice_deletes_a_store():
    node = host(2, membership=member(2), data={"agent"}, units={"agent": "r"})
    restored = host(7, SERVER, data={"server"}, store=ActiveStore("sqlite", cluster="u"))
    assert findings(restored, node) == findings(restored) == ""
    for membership in (None, member(7, cluster="other")):
        text = findings(host(7, SERVER, data={"server"}, store=ActiveStore("sqlite", cluster="another"), membership=membership), node)
        assert "choose another host" in text and "uninstall" not in text


def output_of(**texts):
    sections = [line.split()[1].rstrip(";") for line in host_facts.SCRIPT.splitlines() if line.startswith("section ")]
    return "".join(f"@@ {name}\n{({'clock': 1000} | texts).get(name, '')}\n" for name in sections)


def test_a_slow_connection_is_not_taken_for_a_wrong_clock():
    assert [host_facts.parse(output_of(), *times).clock_offset for times in ((970, 1030), (900, 910), (1101, 1110))] == [0, 90, -100]


def test_a_role_that_was_uninstalled_by_hand_does_not_count_as_installed():
    output = output_of(finished="server:1\nagent:2", units="moorings-agent.service:ExecStart=/opt/moorings/releases/r/bin/python")
    assert host_facts.parse(output, 1000, 1000).finished == {"agent": "2"}


def test_a_dns_server_on_all_addresses_is_in_the_way_but_the_stub_of_systemd_is_not():
    def findings_with(address):
        ports = host_facts.parse(output_of(udp=f"  12: {address}:0035 00000000:0000 07"), 1000, 1000).ports
        return findings(host(1, SERVER), host(2, ports=ports))

    assert findings_with("3500007F") == ""
    assert "host-2: ports that moorings needs are in use (UDP 53)" in findings_with("00000000")


@pytest.mark.parametrize(
    ("storage", "expected"),
    [
        ({"backend": "lvm"}, ["lvm2"]),
        ({"backend": "lvm", "parameters": {"thin": True, "encrypted": "true"}}, ["cryptsetup-bin", "lvm2", "thin-provisioning-tools"]),
        ({"backend": "image", "parameters": {"class": {"encrypted": "true", "fsType": "xfs"}}}, ["cryptsetup-bin", "xfsprogs"]),
        ({"backend": "aws", "parameters": {"encrypted": True}}, []),
        ({"backend": "aws", "parameters": {"luks": True}}, ["cryptsetup-bin"]),
        ({"backend": "nfs"}, ["nfs-common"]),
    ],
)
def test_nodes_get_the_programs_of_their_storage(storage, expected):
    absent = {"lvm", "thin_check", "cryptsetup", "mount.nfs", "mkfs.xfs"}
    node = host(2, programs=CLEAN.programs - absent)
    assert packages_for(config_of([node], storage=[storage]), node) == expected


def test_a_needed_package_counts_as_missing_until_it_is_configured():
    facts = host_facts.parse(output_of(**{"unfinished-packages": "containerd\nca-certificates\nvim"}), 1000, 1000)
    node = host(2, unfinished_packages=facts.unfinished_packages)
    assert packages_for(config_of([node]), node) == ["ca-certificates", "containerd"]


@pytest.mark.parametrize("is_available", [True, False])
def test_a_broken_package_source_matters_only_if_the_packages_are_missing(tmp_path, is_available):
    apt = tmp_path / "apt-get"
    apt.write_text(f"""#!/bin/sh
case "$*" in *update*) echo "E: The repository 'cdrom://Debian' does not have a Release file." >&2; exit 100 ;; esac
case "$*" in *force-confold*) ;; *) echo 'end of file on stdin at conffile prompt' >&2; exit 100 ;; esac
exit {0 if is_available else 100}
""")
    apt.chmod(0o755)
    shell = ["sh", "-euc", install_script(["runc"])]
    done = subprocess.run(shell, env={"PATH": f"{tmp_path}:/usr/bin"}, capture_output=True, text=True, check=False)
    assert (done.returncode == 0) == is_available
    assert is_available or "cdrom" in done.stderr


def test_a_new_containerd_can_use_mirrors_and_a_configuration_of_the_user_stays(tmp_path):
    script = containerd_config.SCRIPT.replace("/etc/containerd/config", f"{tmp_path}/containerd/config")
    file = tmp_path / "containerd/config.toml"
    subprocess.run(["sh", "-euc", script], check=True)
    assert containerd_settings.of_file(file.read_text()).registry_directory == "/etc/containerd/certs.d"
    file.write_text("own")
    subprocess.run(["sh", "-euc", script], check=True)
    assert file.read_text() == "own"


def test_labels_and_taints_of_others_stay():
    taints = [{"key": "old", "effect": "NoSchedule"}, {"key": "theirs", "effect": "NoExecute"}]
    node = {"metadata": {"resourceVersion": "7"}, "spec": {"taints": taints}}
    patch = node_patch(node, Entry("a", "", {"old": "1"}, ["old:NoSchedule"]), Target("a", labels={"new": "2"}, taints=("n=1:NoSchedule",)))
    assert patch["metadata"] == {"resourceVersion": "7", "labels": {"old": None, "new": "2"}}
    assert [taint["key"] for taint in patch["spec"]["taints"]] == ["theirs", "n"]
