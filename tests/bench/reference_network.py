"""Two nodes as an administrator builds them without moorings: the reference plugins, routes or tunnels made by hand, and kube-proxy.

Addresses, MTUs and sysctls are those of `cni_support.Fabric`.
kube-proxy is not in the path of packets, so each node gets the table that it wrote.
"""

from __future__ import annotations

import asyncio
import json
import subprocess
from contextlib import ExitStack
from ipaddress import ip_network
from pathlib import Path

from moorings_cni import wireguard_links
from moorings_cni.transports.wireguard import keys
from moorings_core.client.resources import ENDPOINT_SLICES, NODES, SERVICES
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.wireguard.settings import Endpoint, PeerSettings, Settings
from moorings_testing.netlab import Net
from tests.bench import bench_kube_proxy

PLUGINS = Path("/usr/lib/cni")
SERVER = "10.64.2.2"
"""The first address that host-local gives on the second node"""
MASQUERADE = """table ip cluster { chain postrouting { type nat hook postrouting priority srcnat;
    ip saddr 10.64.0.0/16 ip daddr != 10.64.0.0/16 masquerade fully-random; }; }"""


def kube_proxy_table(directory: Path, service_ip: str, ports: tuple[int, ...]) -> str:
    """Run kube-proxy in a namespace of its own, for a Service that leads to SERVER, and return its table."""

    async def run() -> str:
        async with bench_kube_proxy.api(directory) as (client, kubeconfig):
            await client.create(NODES, {"metadata": {"name": "n1"}})
            addresses = [{"type": "InternalIP", "address": "192.168.77.1"}]
            await client.patch(NODES, "n1", "", {"status": {"addresses": addresses}}, subresource="status")
            named = [{"name": f"p{port}", "port": port, "protocol": "TCP"} for port in ports]
            metadata = {"name": "measured", "namespace": "default", "labels": {"kubernetes.io/service-name": "measured"}}
            await client.create(SERVICES, {"metadata": metadata, "spec": {"clusterIP": service_ip, "ports": named}})
            endpoints = [{"addresses": [SERVER], "nodeName": "n2"}]
            await client.create(ENDPOINT_SLICES, {"metadata": metadata, "addressType": "IPv4", "ports": named, "endpoints": endpoints})
            with bench_kube_proxy.running("kube-proxy", kubeconfig, directory / "log", "") as process:
                await asyncio.to_thread(bench_kube_proxy.first_sync, process, directory / "log")
        return net.run("proxy", "nft", "list table ip kube-proxy")

    net = Net()
    try:
        net.add("proxy")
        return net.call("proxy", lambda: asyncio.run(run()))
    finally:
        net.close()


def build(stack: ExitStack, transport: str, plugin: str, mtu: int, table: str) -> tuple[str, str]:
    """Return the namespaces of a pod on each node. plugin: bridge, as with flannel, or ptp, as with kind."""
    net = Net()
    stack.callback(net.close)
    net.add("switch")
    net.ip("switch", "link add br0 up type bridge")
    rules = net.directory / "rules.nft"
    rules.write_text(f"{table}\n{MASQUERADE}\n")
    for own, other in ((1, 2), (2, 1)):
        node = f"n{own}"
        net.add(node)
        net.ip("switch", f"link add {node} master br0 up type veth peer name eth0 netns {net.prefix}-{node}")
        net.ip(node, f"address add 192.168.77.{own}/24 dev eth0", "link set eth0 up")
        net.sysctl(node, "net.ipv4.ip_forward=1", "net.ipv4.conf.all.rp_filter=1")
        net.run(node, "nft", "-f", str(rules))
        {"vxlan": _vxlan, "wireguard": _wireguard}.get(transport, _routes)(net, own, other)
        _add_pod(net, own, plugin, mtu)
    return net.path("pod1"), net.path("pod2")


def _routes(net: Net, own: int, other: int) -> None:
    net.ip(f"n{own}", f"route add 10.64.{other}.0/24 via 192.168.77.{other}")


def _vxlan(net: Net, own: int, other: int) -> None:
    net.ip(
        f"n{own}",
        f"link add vx0 address 02:00:00:00:00:0{own} mtu 1450 up type vxlan id 1 dstport 8472 local 192.168.77.{own} nolearning",
        f"address add 10.64.{own}.0/32 dev vx0",
        f"neighbour add 10.64.{other}.0 lladdr 02:00:00:00:00:0{other} dev vx0",
        f"route add 10.64.{other}.0/24 via 10.64.{other}.0 dev vx0 onlink",
    )
    net.run(f"n{own}", "bridge", "fdb", "add", f"02:00:00:00:00:0{other}", "dev", "vx0", "dst", f"192.168.77.{other}")


def _wireguard(net: Net, own: int, other: int) -> None:
    """What `wg set` would do, with the same implementation as moorings has on this machine."""
    own_key, other_key = (keys.ensure(net.directory / f"key{number}", "", "") for number in (own, other))
    peer = PeerSettings(other_key.public, frozenset({ip_network(f"10.64.{other}.0/24")}), Endpoint(f"192.168.77.{other}", 51820))

    def configure() -> str:
        with rtnetlink.connect() as connection:
            link = wireguard_links.ensure(connection, "auto")
        with wireguard_links.control(link) as device:
            device.write(Settings(own_key.private, 51820, peers=(peer,)))
        return link.name

    name = net.call(f"n{own}", configure)
    net.ip(
        f"n{own}", f"link set {name} mtu 1440 up", f"address add 10.64.{own}.0/32 dev {name}", f"route add 10.64.{other}.0/24 dev {name}"
    )


def _add_pod(net: Net, own: int, plugin: str, mtu: int) -> None:
    ipam = {"type": "host-local", "subnet": f"10.64.{own}.0/24", "routes": [{"dst": "0.0.0.0/0"}], "dataDir": str(net.directory / str(own))}
    config = {"cniVersion": "1.0.0", "name": "reference", "type": plugin, "isGateway": True, "hairpinMode": True, "mtu": mtu, "ipam": ipam}
    environment = {"CNI_COMMAND": "ADD", "CNI_CONTAINERID": "pod", "CNI_IFNAME": "eth0", "CNI_PATH": str(PLUGINS)}
    environment["CNI_NETNS"] = net.add(f"pod{own}")
    net.call(f"n{own}", lambda: subprocess.check_output([PLUGINS / plugin], input=json.dumps(config), env=environment, text=True))
