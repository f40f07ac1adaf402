"""Used and misconfigured hosts are all reported in one run, before any host is changed."""

import pytest

from .metal import metal

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(900)]
USED = """
mkdir -p /etc/cni/net.d; echo '{}' > /etc/cni/net.d/10-flannel.conflist
ip link add flannel.1 type vxlan id 1 dstport 8472; ip address add 10.64.3.0/32 dev flannel.1; ip link set flannel.1 up
sed -i '1i disabled_plugins = ["cri"]' /etc/containerd/config.toml
nft 'add table inet filter; add chain inet filter input { type filter hook input priority 0; policy drop; meta l4proto tcp accept; }'
"""
SECOND_NIC = "ip link add eth1 up type veth peer name eth2; ip link set eth2 up; ip address add 192.168.7.{}/24 dev eth1"


@pytest.fixture(scope="module")
def hosts():
    with metal(7) as hosts:
        yield hosts


def test_one_run_names_every_problem_and_changes_no_host(hosts):
    hosts.on("host-2", USED)
    hosts.on("host-3", "sed -i s/NOPASSWD:// /etc/sudoers.d/lab-*")
    hosts.on("client", "ssh-keygen -R $(ssh -G host-4 | sed -n 's/^hostname //p')")
    hosts.on("client", "echo 'StrictHostKeyChecking no' | cat - /root/.ssh/config > /root/lax.conf")
    hosts.write("/etc/machine-id", hosts.on("host-1", "cat /etc/machine-id").stdout, "host-5")
    hosts.write("/etc/systemd/system/moorings-agent.service", "[Service]\nExecStart=/usr/bin/moorings agent\n", "host-6")
    entries = [{"address": f"host-{number}"} for number in range(2, 7)]
    hosts.describe([{"address": "host-1", "roles": ["server"]}, *entries], {"configFile": "lax.conf"})
    output = hosts.moorings("cluster create", code=2)
    for problem in (
        "host-2: ports that moorings needs are in use (UDP 8472)",
        "host-2: containerd would use another CNI plugin's /etc/cni/net.d/10-flannel.conflist",
        "host-2: containerd's CRI plugin is disabled",
        "host-2: 10.64.0.0/16 of network.podCIDRs contains its address 10.64.3.0 on flannel.1",
        "warning: host-2: it has a firewall (nftables)",
        "host-3: the user needs sudo without a password",
        "host-4: its host key is not known",
        "host-1, host-5 have the same machine ID",
        "host-6: it has a moorings installation or data that `moorings cluster create` did not create",
    ):
        assert problem in output
    assert hosts.leftovers("host-1") == hosts.leftovers("host-5") == ""


def test_two_shared_networks_need_one_choice(hosts):
    for number in (1, 7):
        hosts.on(f"host-{number}", SECOND_NIC.format(number))
    server = {"address": "host-1", "roles": ["server"]}
    hosts.describe([server, {"address": "host-7"}])
    assert "host-7: it is on several networks" in hosts.moorings("cluster create --dry-run", code=2)
    hosts.describe([server | {"nodeIP": "192.168.7.1"}, {"address": "host-7"}])
    assert "host-7  start agent at 192.168.7.7" in hosts.moorings("cluster create --dry-run")
    assert hosts.leftovers("host-7") == ""


def test_a_login_that_prints_and_a_path_with_spaces_do_no_harm(hosts):
    hosts.on("host-1", "sed -i '1i echo Welcome; printf no-newline' ~admin/.bashrc")
    hosts.on("client", "mkdir '/root/100% odd'; cp /root/.ssh/id_ed25519 /root/.ssh/known_hosts '/root/100% odd'")
    ssh = {"identityFile": "100% odd/id_ed25519", "knownHostsFile": "~/100% odd/known_hosts"}
    hosts.describe([{"address": "host-1", "roles": ["server"], "nodeIP": hosts.on("host-1", "hostname -I").stdout.split()[0]}], ssh)
    assert "host-1  start server" in hosts.moorings("cluster create --dry-run")
