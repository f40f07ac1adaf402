"""The tunnel between a pod's node and the node that holds its egress address. Source: RFC 7348.

It is a VXLAN device between the first addresses of the nodes' pod ranges, which no pod has. To a transport its packets are ordinary
pod traffic: they survive swaps, WireGuard encrypts them without any further allowed address, and a cloud's source check passes them.
A frame's destination MAC names the egress address, so a gateway need not have heard of a pod before the pod's first packet.
"""

from collections.abc import Iterable, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address, ip_interface, ip_network
from itertools import count

from moorings_core.kernel import nftables, rtnetlink, sysctl
from moorings_core.kernel.rtnetlink import Connection, Forwarding, Link, Neighbour, Request, Route, Rule
from moorings_core.kernel.rtnetlink.objects import SCOPE_LINK
from moorings_core.ports.network import NetworkError, Peer

from . import routes, uplink
from .egress_rules import DEVICE, MARK, PORT, VNI, mac_of
from .pod_mtu import IPV6_MINIMUM
from .routes import State

PROTOCOL = 80
POD_PRIORITY = 20070
REPLY_PRIORITY = 20071
REPLY_TABLE = 7700
ADDRESS_TABLES = range(REPLY_TABLE + 1, REPLY_TABLE + 1025)
"""One routing table for each egress address that this node's pods use"""
HOPS: Mapping[int, IPv4Address | IPv6Address] = {4: IPv4Address("169.254.128.0") - REPLY_TABLE, 6: IPv6Address("fe80::e:0") - REPLY_TABLE}
"""Plus the number of a table: its next hop, which only stands for a permanent neighbour entry"""
EVERYWHERE = {4: ip_network("0.0.0.0/0"), 6: ip_network("::/0")}
OVERHEAD = {4: 50, 6: 70}
NETDEV = 5
TABLE = "moorings_egress"
INGRESS = f"""
add table netdev {TABLE}
delete table netdev {TABLE}
table netdev {TABLE} {{
    chain ingress {{
        type filter hook ingress device "{DEVICE}" priority 0; policy accept;
        meta pkttype set host
    }}
}}
"""
"""The kernel would drop frames for a MAC other than the device's. Source: Linux net/ipv4/ip_input.c, ip_rcv_core"""


@dataclass(frozen=True, slots=True)
class Tunnel:
    """What a node needs of the tunnel.

    end: its own. pods: the egress address of each pod address that leaves through another node. gateways: the tunnel end of each of
    these egress addresses. clients: the nodes whose pods may leave through this one.
    """

    end: str
    pod_mtu: int
    pods: Mapping[str, str]
    gateways: Mapping[str, str]
    clients: Sequence[Peer]


def end_of(node: Peer) -> str:
    """Return a node's tunnel end, IPv4 if it has such a range; "" without pod ranges."""
    cidr = min(node.pod_cidrs, key=lambda cidr: ":" in cidr, default="")
    return cidr and str(ip_network(cidr).network_address)


def ensure(tunnel: Tunnel) -> None:
    """Make the device and what leads into it. Blocks. Raises NetworkError, RtnetlinkError, NftablesError, OSError."""
    with rtnetlink.connect() as node:
        link = _ensure_device(node, tunnel)
        actual = _actual(node, link.index)
        tables = _tables(tunnel.gateways, actual)
        desired = desired_state(link.index, tunnel, tables)
        # Old rules go first: a table that is free again may get another address's route.
        node.apply([rtnetlink.delete_rule(rule) for rule in set(actual.rules) - set(desired.rules)])
        node.apply(routes.plan(desired, actual))


def desired_state(link: int, tunnel: Tunnel, tables: Mapping[str, int]) -> State:
    """Return rules, routes, neighbours and forwarding entries. tables: by egress address. Pure."""
    rules = [Rule(ip_network(pod), tables[address], POD_PRIORITY, PROTOCOL, MARK) for pod, address in tunnel.pods.items()]
    ways: list[tuple[IPv4Network | IPv6Network, IPv4Address | IPv6Address, int, str, str]] = []
    for address, end in tunnel.gateways.items():
        version = ip_address(address).version
        ways.append((EVERYWHERE[version], HOPS[version] + tables[address], tables[address], mac_of(address), end))
    for peer, cidr in routes.ranges(tunnel.clients):
        network = ip_network(cidr)
        mac = mac_of(end_of(peer))
        hop = network.network_address if network.version == 4 else IPv6Address("fe80::1:0:0:0") + int(mac.replace(":", ""), 16)
        ways.append((network, hop, REPLY_TABLE, mac, end_of(peer)))
    versions = sorted({network.version for network, _, table, _, _ in ways if table == REPLY_TABLE})
    rules += [Rule(EVERYWHERE[version], REPLY_TABLE, REPLY_PRIORITY, PROTOCOL, MARK) for version in versions]
    return State(
        tuple(Route(network, link, hop, None, PROTOCOL, onlink=True, table=table, metric=1024) for network, hop, table, _, _ in ways),
        tuple({Neighbour(link, hop, mac): None for _, hop, _, mac, _ in ways}),
        tuple({Forwarding(link, mac, ip_address(end)): None for _, _, _, mac, end in ways}),
        tuple(rules),
    )


def _tables(addresses: Iterable[str], actual: State) -> dict[str, int]:
    """Number the addresses. Each keeps the table that it has in the kernel, or a pod would use another's address for a moment."""
    macs = {neighbour.address: neighbour.mac for neighbour in actual.neighbours}
    known = {macs.get(route.gateway): route.table for route in actual.routes if route.gateway and route.table in ADDRESS_TABLES}
    tables = {address: known.get(mac_of(address), 0) for address in addresses}
    taken = set(tables.values())
    free = (table for table in count(ADDRESS_TABLES.start) if table not in taken)
    if len(tables) > len(ADDRESS_TABLES):
        raise NetworkError(f"the pods of one node can use at most {len(ADDRESS_TABLES)} egress addresses of other nodes")
    return {address: table or next(free) for address, table in tables.items()}


def _actual(node: Connection, link: int) -> State:
    tables = range(REPLY_TABLE, ADDRESS_TABLES.stop)
    return State(
        tuple(route for family in (2, 10) for route in node.routes(family, PROTOCOL, tables)),
        tuple(neighbour for family in (2, 10) for neighbour in node.neighbours(family, link) if neighbour.permanent),
        tuple(node.forwarding(link)),
        tuple(rule for family in (2, 10) for rule in node.rules(family, PROTOCOL)),
    )


def _ensure_device(node: Connection, tunnel: Tunnel) -> Link:
    end = ip_address(tunnel.end)
    mtu = max(tunnel.pod_mtu - OVERHEAD[end.version], min(tunnel.pod_mtu, IPV6_MINIMUM))
    link = node.link(DEVICE)
    if link and link.kind != "vxlan":
        raise NetworkError(f"interface {DEVICE} belongs to another program")
    if link is None or link.vxlan["local"] != end:
        old = [rtnetlink.delete_link(link.index)] if link else []
        node.apply([*old, rtnetlink.add_vxlan(DEVICE, vni=VNI, local=end, port=PORT, mac=mac_of(tunnel.end), mtu=mtu)])
        link = node.link(DEVICE)
        if link is None:
            raise NetworkError(f"{DEVICE} vanished while it was being created")
    with closing(nftables.connect()) as connection:
        if not link.up or not any(connection.rules(NETDEV, TABLE).values()):
            nftables.run_sync(INGRESS)
    if not link.up or link.mtu != mtu:
        node.apply([rtnetlink.set_link(link.index, up=True, mtu=mtu)])
    if not any(entry.link == link.index and entry.address.ip == end for entry in node.addresses()):
        # Link scope and deprecation keep the kernel from choosing it as the source of other traffic.
        node.apply([rtnetlink.add_address(link.index, ip_interface(end), scope=SCOPE_LINK, deprecated=end.version == 6)])
    uplink.loosen_reverse_path_filter(DEVICE)
    sysctl.ensure(f"net/ipv4/conf/{DEVICE}/src_valid_mark", 1)  # a node may have no other route to the sender of a reply
    return link


def link_removals(node: Connection) -> list[Request]:
    """Return what deletes the rules and the device; routes and entries go with it."""
    requests = [rtnetlink.delete_rule(rule) for family in (2, 10) for rule in node.rules(family, PROTOCOL)]
    link = node.link(DEVICE)
    return [*requests, rtnetlink.delete_link(link.index, DEVICE)] if link and link.kind == "vxlan" else requests


def table_removals(connection: nftables.Connection) -> list[str]:
    """Return the nft command that deletes the device's table, if it exists."""
    return [f"delete table netdev {TABLE}"] if TABLE in connection.tables(NETDEV) else []


def remove() -> None:
    """Remove the tunnel, if there is one. Blocks. Raises RtnetlinkError, NftablesError, OSError."""
    with closing(nftables.connect()) as connection, rtnetlink.connect() as node:
        for command in table_removals(connection):
            nftables.run_sync(command)
        node.apply(link_removals(node))
