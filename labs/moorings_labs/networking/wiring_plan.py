"""Turns a topology into the namespaces, interfaces and routes that the kernel is to have. Pure.

Source of the sysctls: Documentation/networking/ip-sysctl.rst. A new namespace inherits the machine's IPv4 settings, so routers set each
one that matters.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping

from moorings_core.kernel.wiring.plan import Interface, Namespace, NextHop, Route
from moorings_labs.layout import Layout
from moorings_labs.topology.model import BRIDGE, Device, Link, Topology
from moorings_labs.topology.routing import DEFAULT, DEFAULT_6, Routing

ADDRESSES_PROTOCOL_PORTS = 0x37
CUSTOM_HASH = 3
"""Policy 1, which kernels before 5.14 are left with, takes the sending socket's hash. That crosses a veth, and changes at a timeout"""


def plan(layout: Layout, topology: Topology, devices: Collection[str], bridge_mtus: Mapping[str, int]) -> list[Namespace]:
    """Return some devices with the links between them. bridge_mtus: of the machine's bridges, which a smaller port would lower."""
    routing = Routing(layout, topology)

    def interface(device: Device, link: Link) -> Interface:
        end = link.end(device.name)
        peer = link.peer(device.name)
        mac = layout.mac(end.ips[0]) if end.addresses else ""
        if device.kind == "machine" and end.bridge:
            mac = "fe:ff" + layout.mac(end.name)[5:]  # a bridge takes the lowest address of its ports
        mtu = bridge_mtus.get(end.bridge, 0) if device.kind == "machine" else end.mtu
        return Interface(
            end.name,
            "veth",
            link.name,
            end.addresses,
            end.bridge,
            mac,
            (topology.device(peer.device).namespace, peer.name),
            mtu,
            end.is_isolated,
        )

    def namespace(device: Device) -> Namespace:
        interfaces = [interface(device, link) for link in topology.links_of(device.name) if link.peer(device.name).device in devices]
        if device.kind == "switch":
            interfaces.insert(0, Interface(BRIDGE, "bridge", device.name, device.addresses, mac=layout.mac(device.name)))
        return Namespace(
            device.namespace, tuple(interfaces), tuple(_routes(layout, topology, routing, device)), tuple(_sysctls(routing, device))
        )

    return [namespace(device) for device in topology.devices if device.name in devices]


def _routes(layout: Layout, topology: Topology, routing: Routing, device: Device) -> Iterator[Route]:
    if device.gateway:
        yield Route(f"{device.gateway}/32", (NextHop("eth0"),))
        yield Route(DEFAULT, (NextHop("eth0", device.gateway),))
        return
    for path in () if device.asn else routing.paths(device):
        # IPv6 does not leave a lab. But without a route to a Service, a process is refused before the service proxy sees its packets.
        is_on_link = path.destination == DEFAULT_6 and path.hops[0].neighbour.kind == "switch"
        yield Route(path.destination, tuple(NextHop(hop.interface, "" if is_on_link else hop.gateway) for hop in path.hops))
    if device.kind == "router":  # or what has lost its route would follow the default route, and come back
        yield Route(topology.block, ())
        if routing.has_ipv6:
            yield Route(layout.prefix6(topology.block), ())


def _sysctls(routing: Routing, device: Device) -> Iterator[tuple[str, int]]:
    if routing.has_ipv6:
        yield "net/ipv6/conf/default/keep_addr_on_down", 1
    if device.kind != "router":
        return
    yield "net/ipv4/ip_forward", 1
    yield "net/ipv6/conf/all/forwarding", 1
    yield "net/ipv4/icmp_errors_use_inbound_ifaddr", 1
    for scope in ("all", "default"):
        for name in ("rp_filter", "send_redirects", "proxy_arp", "arp_ignore"):
            yield f"net/ipv4/conf/{scope}/{name}", 0
        yield f"net/ipv6/conf/{scope}/accept_dad", 0
    for family in ("ipv4", "ipv6"):
        yield f"net/{family}/conf/default/ignore_routes_with_linkdown", 1
        yield f"net/{family}/fib_multipath_hash_policy", 1
        yield f"net/{family}/fib_multipath_hash_fields", ADDRESSES_PROTOCOL_PORTS
        yield f"net/{family}/fib_multipath_hash_policy", CUSTOM_HASH
    # With one seed, each tier would repeat the choice of the one before. Spines share theirs: a flow keeps its leaf when one fails.
    yield "net/ipv4/fib_multipath_hash_seed", routing.depth(device.name) + 1
