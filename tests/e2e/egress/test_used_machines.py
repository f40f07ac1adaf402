"""Labs on machines that have a firewall, a VPN or a proxy, that change networks, and that reboot."""

import json
import re

import pytest

from tests.support.installed import ROOT

from . import images
from .machine import DOCKER_AND_TAILSCALE, LAN_ADDRESS, ROUTER
from .world import REFUSING

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(300)]
UFW = f"""
cp -a {ROOT}/build/ufw/etc/. /etc/; cp {ROOT}/build/ufw/usr/share/ufw/iptables/*.rules /etc/ufw/
printf 'ENABLED=yes\\nLOGLEVEL=off\\n' >/etc/ufw/ufw.conf
sed -i 's/^IPV6=.*/IPV6=no/; s/^IPT_SYSCTL=.*/IPT_SYSCTL=/' /etc/default/ufw
set +e; . $(find {ROOT}/build/ufw/ -name ufw-init-functions -type f); ufw_start
"""


def failed_checks(machine, options=""):
    report = json.loads(machine.run(f"moorings doctor -o json {options}", check=False).stdout)
    return {check["name"]: check["problem"] for check in report["checks"] if check["verdict"] == "FAILED"}


def test_beside_ufw_on_a_subnet_of_the_users_choice(machine, world):
    world.page(machine.netns, ("0.0.0.0", 8000), "machine")
    machine.run(UFW)
    assert failed_checks(machine) == {}
    machine.run("echo 0 2147483647 >/proc/sys/net/ipv4/ping_group_range")  # systemd's default
    machine.up(subnet="172.31.9.0/24", sections={"network": {"backend": "routed", "podCIDRs": ["10.200.0.0/16"]}})
    machine.pod("client")
    assert machine.output("kubectl get pod client -o jsonpath={.status.hostIP}") == "172.31.9.10"
    assert machine.fetch("http://172.31.9.254:8000/", seconds=2) == "", "ufw is active"
    hosts = ("wiki", "host.moorings.internal:8000", f"{LAN_ADDRESS}:8000")
    assert [machine.fetch(f"http://{host}/") for host in hosts] == ["wiki", "machine", "machine"]
    machine.run(f"kubectl exec client -- ping -c 1 {ROUTER}")


@pytest.mark.parametrize("inside", ["ip netns exec inner", "nsenter --net=/run/netns/inner"])
def test_inside_a_network_namespace(machine, world, inside):
    machine.run("ip netns add inner; ip -n inner link set lo up; ip -n inner address add 192.0.2.80 dev lo")
    world.page(str(machine.path("/run/netns/inner")), ("192.0.2.80", 80), "inner")
    before = machine.state()
    machine.up(inside)
    machine.up(inside)
    machine.run(f"""
        {inside} kubectl run client --image=moorings.dev/busybox:1 -- sleep 999
        {inside} kubectl wait --for=condition=Ready --timeout=60s pod/client
    """)
    assert machine.output(f"{inside} kubectl exec client -- wget -qO- http://192.0.2.80/") == "inner"
    assert "moor-" not in machine.output("ip link")
    assert "another network namespace" in machine.run("moorings up $LAB", check=False).stderr
    cgroup = re.search(r"moor-\w+", machine.output("ip netns list"))[0]
    machine.run(f"{inside} moorings down $LAB")
    assert machine.state() == before
    assert cgroup not in machine.output("ip -n inner link; ls /sys/fs/cgroup /sys/fs/cgroup/*")


def test_a_lab_follows_its_machine_to_another_resolver_and_behind_a_proxy_on_loopback(machine, world):
    world.start_registries()
    machine.up()
    machine.pod("client")
    world.resolver("127.0.0.1")
    world.resolver(REFUSING)
    machine.run("rm /run/stub-resolv.conf")
    machine.pod("meanwhile", dnsPolicy="Default")
    machine.run("cat >/run/stub-resolv.conf", stdin=f"nameserver {REFUSING}\nnameserver 127.0.0.1\ndomain corp.example\n")
    assert machine.fetch("http://wiki/", "meanwhile") == "wiki"
    assert machine.wait("moorings exec $LAB/node-1 -- curl http://wiki.corp.example/") == "wiki"
    assert ("127.0.0.1", "wiki.corp.example") in world.questions

    world.require_proxy()
    world.push("library/app", images.busybox(b"app"))
    machine.run(f"https_proxy={world.start_local_proxy()} SSL_CERT_FILE=corp-ca.crt moorings up $LAB")
    assert "proxy laptop:3129" in machine.run("moorings up $LAB").stderr  # from a shell without the variables
    machine.run("moorings node add --name $LAB")
    assert machine.output("moorings exec $LAB/node-2 -- curl http://wiki/") == "wiki"
    assert "UNAUTHORIZED" in machine.output("moorings exec $LAB/node-2 -- curl https://registry-1.docker.io/v2/")
    for node in ("node-1", "node-2"):
        machine.pod(node, "app", nodeName=node)
    assert machine.output("kubectl get pod client -o jsonpath={..restartCount}") == "0"


def test_after_a_reboot_the_way_out_comes_back_and_the_api_gets_a_free_port(machine, world):
    machine.environment["HTTPS_PROXY"] = f"http://{ROUTER}:9"
    machine.up()
    port = int(machine.output("kubectl config view -o jsonpath={..server}").removeprefix("https://127.0.0.1:"))
    machine.run("""
        moorings node poweroff $LAB/node-1
        for name in .egress .ports; do kill -9 $(cut -d' ' -f1 labs/$LAB/nodes/$name/pid); done
        switch=$(ls /run/netns | grep switch); ip -n $switch link delete access; ip netns delete $switch
    """)
    assert machine.listed()["egress"] == "down"
    assert "egress is down" in machine.run("moorings status $LAB").stderr
    machine.run(f"busybox httpd -p 127.0.0.1:{port}")
    machine.run("moorings up $LAB")
    machine.pod("client")
    assert machine.fetch("http://wiki/") == "wiki"

    machine.run("kill -9 $(ps -o pid= --ppid $(cut -d' ' -f1 labs/$LAB/nodes/.egress/pid))")
    assert machine.wait(f"kubectl exec client -- timeout 3 wget -qO- http://{ROUTER}/") == "wiki", "slirp4netns is restarted"


def test_a_registry_that_starts_after_the_lab_is_found_on_the_machine_or_on_the_node(machine, world):
    machine.up(hostPorts=[5000, 5001])
    world.start_registries()
    for name in ("outside", "inside"):
        world.push(name, images.busybox(name.encode()))
    machine.run("REGISTRY_HTTP_ADDR=127.0.0.1:5001 moorings exec $LAB/node-1 -- docker-registry serve $PWD/local.conf >/dev/null 2>&1 &")
    machine.wait("moorings exec $LAB/node-1 -- curl http://localhost:5001/v2/")
    machine.pod("outside", "laptop:5000/outside")
    machine.pod("inside", "localhost:5001/inside")
    for name in ("outside", "inside"):
        assert machine.output(f"kubectl exec {name} -- /bin/busybox cat /content") == name


def test_under_sudo_the_users_context_passes_a_proxy_that_up_cannot_see(machine):
    machine.up("SUDO_UID=0")
    assert machine.output(f"HTTPS_PROXY=http://{ROUTER}:9 kubectl get nodes -o name") == "node/node-1"


def test_a_vpn_that_takes_all_traffic_is_named_with_a_command_that_helps(machine):
    machine.run(f"ip route add default via {ROUTER} table 52; ip rule add lookup 52 priority 5270")
    machine.run(f"ip route add 0.0.0.0/1 via {ROUTER}; ip route add 128.0.0.0/1 via {ROUTER}")
    machine.cluster_file()
    refusal = machine.run("moorings up -f cluster.yaml --name $LAB", check=False).stderr
    assert failed_checks(machine)["access"] in refusal
    machine.run(re.search(r"`(ip rule add .*)`", refusal)[1])
    assert failed_checks(machine) == {}
    machine.up()
    assert machine.output("kubectl get nodes -o name") == "node/node-1"


def test_a_firewall_that_drops_the_labs_subnet_is_named(machine):
    machine.up(subnet="100.64.7.0/24")
    machine.run(DOCKER_AND_TAILSCALE.split("ip route")[0])
    done = machine.run("moorings up $LAB --wait 2", check=False)
    assert done.returncode == 3
    assert "a firewall or a fault drops 100.64.7.0/24" in done.stderr


@pytest.mark.parametrize("rule", ["OUTPUT -d", "INPUT -s"])
def test_doctor_and_up_name_a_firewall_that_drops_new_labs(machine, rule):
    machine.run(f"iptables -A {rule} 198.19.128.0/17 -j DROP")
    before = machine.state()
    assert "firewall drops connections to 198.19.128.0/17" in failed_checks(machine)["access"]
    assert machine.state() == before

    machine.cluster_file()
    done = machine.run("moorings up -f cluster.yaml --name $LAB", check=False)
    assert "a firewall or a fault drops 198.19." in done.stderr
    assert "logs and objects" not in done.stderr, "reading them would wait for the API"

    machine.cluster_file(subnet="172.31.9.0/24")
    assert failed_checks(machine, "-f cluster.yaml") == {}
    machine.up(subnet="172.31.9.0/24")
    assert failed_checks(machine, "-f cluster.yaml") == {}
    machine.run(f"iptables -A {rule} 172.31.9.0/24 -j DROP")
    assert "drops 172.31.9.0/24" in failed_checks(machine, "-f cluster.yaml")["access"]
    machine.run("iptables -I OUTPUT -o moor-+ -j ACCEPT; iptables -I INPUT -i moor-+ -j ACCEPT")
    assert failed_checks(machine, "-f cluster.yaml") == failed_checks(machine) == {}


def test_doctor_tries_the_subnet_that_up_takes_and_does_not_occupy_it(machine):
    machine.cluster_file(sections={"metadata": {"name": machine.lab}})
    machine.run("moorings up -f cluster.yaml")
    address = machine.output("kubectl get nodes -o jsonpath={..addresses[0].address}")
    machine.run(f"moorings down $LAB; iptables -A OUTPUT -d {address}/24 -j DROP")
    assert list(failed_checks(machine, "-f cluster.yaml")) == ["access"]

    machine.run("ip link add moor-t1 up type veth peer name far; ip link set far up; ip address add 172.31.9.252/31 dev moor-t1")
    machine.up(subnet="172.31.9.0/24")
