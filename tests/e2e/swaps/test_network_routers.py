"""Network swaps that depend on routes outside of the nodes: those of BGP routers, and those of a cloud."""

import subprocess
from contextlib import ExitStack, contextmanager

import pytest

from moorings_core.network.bird.daemon import program
from moorings_core.swaps.requests import SwapRefused
from moorings_labs.pytest_plugin import temporary_lab
from tests.e2e.clouds.platforms import TWO_NODES
from tests.e2e.lab import places

from .network_lab import NetworkLab, inside

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]
CLUSTER = "storage: []\nlab: {profile: fast, nodes: [{name: server, roles: [server]}, {count: 2}]}"
ROUTER = """
router id {address};
protocol device {{}}
protocol kernel {{ ipv4 {{ import none; export where source = RTS_BGP; }}; }}
protocol bgp {{ local {address} as 64513; neighbor range {subnet} as 64512; passive; ipv4 {{ import all; export all; next hop self; }}; }}
"""


@pytest.fixture
def net(request):
    with temporary_lab(CLUSTER, request) as lab:
        yield NetworkLab(lab, 2)


@contextmanager
def router(net, directory):
    with places.outside(net.lab) as host:
        file = directory / f"{host.address}.conf"
        file.write_text(ROUTER.format(address=host.address, subnet=places.layout(net.lab).subnet))
        inside(host, "sysctl", "net.ipv4.ip_forward=1", *(f"net.ipv4.conf.{link}.send_redirects=0" for link in ("all", "eth0")))
        for node in (places.node(net.lab, name) for name in net.nodes):
            inside(node, "ip", "address", "add", node.address, "peer", host.address, "dev", "eth0")
        command = ["nsenter", f"--net={host.netns}", program("bird"), "-f", "-c", file.name, "-s", f"{host.address}.ctl"]
        with subprocess.Popen(command, cwd=directory) as bird:
            try:
                yield host
            finally:
                bird.kill()


def peering(host):
    return {"bgp": {"peers": [{"address": host.address, "asn": 64513, "ebgpMultihop": False}]}}


def test_bgp_peers_are_swapped_and_one_that_does_not_forward_is_refused(net, tmp_path):
    net.use_host_prefixes()
    with ExitStack() as stack:
        new, old = (stack.enter_context(router(net, tmp_path)) for _ in range(2))  # bird would prefer the lower address
        with net.lossless():
            net.swap("routed", parameters=peering(old))
            assert f"via {old.address} " in net.route()
            inside(new, "sysctl", "net.ipv4.ip_forward=0")
            with pytest.raises(SwapRefused, match=r"node-1 -> node-2 \(no answer"):
                net.swap(parameters=peering(new))
            inside(new, "sysctl", "net.ipv4.ip_forward=1")
            net.swap(parameters=peering(new))
            assert f"via {new.address} " in net.route()
            net.lab.wait_for("the old router forgets", lambda: "bird" not in inside(old, "ip", "route"))
            net.swap("vxlan", replace=True)


def test_a_default_cluster_on_gce_gets_the_clouds_own_pod_network():
    with temporary_lab({"network": {"backend": "vxlan"}, "storage": [], "lab": TWO_NODES}, like="gce") as lab:
        net = NetworkLab(lab, 2)
        assert not lab.cloud()["routes"]
        with net.lossless():
            with pytest.raises(SwapRefused, match="outside: true"):
                net.swap("underlay")
            lab.moorings("swap", "network", "underlay", "-p", "outside=true")
            assert len(lab.cloud()["routes"]) == 2
            assert "dev eth0" in net.route() and not net.tunnels("node-1")
            net.swap("vxlan", replace=True)
