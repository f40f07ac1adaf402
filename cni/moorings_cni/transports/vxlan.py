"""Transport `vxlan`: a VXLAN tunnel to other nodes' pods, with static forwarding entries instead of learning. Source: RFC 7348.

Works over any network between nodes that passes UDP, also where it drops packets whose source is not the sending machine's, as clouds
do: what pods send to other nodes' own addresses, answers included, goes through the tunnel too. Parameters: vni (default 1), port
(default 8472), device, checksumOffload (default true): false where a network card corrupts the checksums inside the tunnel (some of
VMware's do: pings work, TCP does not); then packets leave the pods' nodes one by one, not by 64 KiB, which takes most of the throughput.
directRouting (default false): pods of nodes on the same subnet are reached by plain routes.
"""

import asyncio
import errno
import hashlib
import struct
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from ipaddress import IPv6Address, ip_address, ip_network
from typing import Any

from moorings_cni import routes, uplink
from moorings_cni.backend import Backend
from moorings_cni.routes import State
from moorings_cni.transports import tunnels
from moorings_cni.tunnel_device import ALIAS, DEVICE, SPARE_DEVICES, configured, is_ours, tunnel_of
from moorings_core.base.log import get_logger
from moorings_core.kernel import ethtool, rtnetlink
from moorings_core.kernel.namespaces import call_in_new
from moorings_core.kernel.rtnetlink import Connection, Forwarding, Link, Neighbour, Request, Route, RtnetlinkError
from moorings_core.ports.network import VTEP_MAC, NetworkError, Peer, PeerChange, Transport
from moorings_core.ports.node import NodeContext

log = get_logger(__name__)
OVERHEAD4 = 50
OVERHEAD6 = 70
PROBE_MTU = 1280


@dataclass(frozen=True, slots=True)
class Subnet:
    """The link of a node, for direct routing. Another site may use the same private subnet."""

    under: uplink.Uplink
    site: str

    def route(self, peer: Peer, cidr: str) -> Route | None:
        """Return the plain route to a pod range, None if it needs the tunnel. A foreign node is only known to have a tunnel end."""
        hop = routes.same_family(peer.addresses, cidr)
        if not hop or peer.foreign or peer.site != self.site or not self.under.on_link(hop):
            return None
        return routes.to_range(cidr, self.under.link.index, hop, routes.same_family(self.under.local, cidr), onlink=False)


class Vxlan(Transport):
    """The transport on one node."""

    name = "vxlan"
    own_annotations = (VTEP_MAC,)

    def __init__(self, parameters: Mapping[str, Any], cluster: Sequence[str] = (), node: str = "") -> None:
        """cluster: the ranges of all pods; node: the name of this node."""
        self._node = node
        self._cluster = cluster
        self._tunnel = configured(parameters)
        self._standby: Vxlan | None = None
        self._device = str(parameters.get("device", DEVICE))
        self._offload = bool(parameters.get("checksumOffload", True))
        self._is_direct = bool(parameters.get("directRouting"))
        self._carried: _Carried | None = None
        self._asked = ""
        """The MAC that this node asks for: any peer may be the one that it is derived for"""

    def overhead(self, addresses: Sequence[str]) -> int:
        """Outer Ethernet-less IP, UDP and VXLAN headers and the inner Ethernet header."""
        return OVERHEAD6 if addresses and ":" in addresses[0] else OVERHEAD4

    def tunnelled(self, own: Peer, peers: Sequence[Peer]) -> frozenset[str]:
        """Return the nodes' own addresses that pods reach through the tunnel."""
        ends = (_end(peer, ":" in own.addresses[0]) for peer in peers if not peer.foreign)
        return frozenset(filter(None, ends)) if own.addresses else frozenset()

    def accept_also(self, parameters: Mapping[str, Any]) -> None:
        """Another port or VNI takes a second device: neither can be changed on an existing one."""
        if configured(parameters) != self._tunnel:
            self._standby = Vxlan(parameters, node=self._node)

    async def route_probes(self, own: Peer, targets: Mapping[str, Peer]) -> None:
        """Route single addresses into the device."""
        await asyncio.to_thread(self._route_probes, own, targets)

    async def accept(self, own: Peer, peers: Sequence[Peer]) -> None:
        """Create the device. It accepts frames from any sender: `nat_rules` lets only those of Nodes reach it."""
        self._asked = own.annotations.get(VTEP_MAC, "")
        await asyncio.to_thread(lambda: self._accept(*_split(own, peers)))
        if self._standby:
            await self._standby.accept(own, peers)

    async def carry(self, own: Peer, peers: Sequence[Peer]) -> None:
        """Route the peers' ranges into the device."""
        await asyncio.to_thread(self._carry, own, peers)

    async def change_peers(self, change: PeerChange, *, carries: bool) -> bool:
        """Change the routes and entries of some peers, unless that gives this node another MAC."""
        if not carries:
            return self._asked not in _derived_macs(change.before) ^ _derived_macs(change.after)
        return self._carried is not None and await asyncio.to_thread(self._carried.change, change)

    def probe(self) -> None:
        """Make the device with a loopback address, in the calling thread's namespace. Raises what the kernel refuses."""
        with rtnetlink.connect() as connection:
            connection.apply([self._creation(self._device, "127.0.0.1", _derived("probe"), PROBE_MTU)])

    async def withdraw(self) -> None:
        """Delete the rules and the devices; their routes and entries go with them."""
        await asyncio.to_thread(self._withdraw)

    def _creation(self, name: str, local: str, mac: str, mtu: int) -> Request:
        return rtnetlink.add_vxlan(name, vni=self._tunnel.vni, local=ip_address(local), port=self._tunnel.port, mac=mac, mtu=mtu)

    def _route_probes(self, own: Peer, targets: Mapping[str, Peer]) -> None:
        with rtnetlink.connect() as connection:
            link = self._own_device(connection)
            if link is None:
                raise NetworkError(f"no VXLAN device for port {self._tunnel.port} and VNI {self._tunnel.vni}")
            under = uplink.find(own.addresses)
            state = desired_state(link.index, under.local, _split(own, list(targets.values()))[1], self._subnet(under, own))
            connection.apply(routes.plan(replace(state, routes=()), State()))
        routes.put_trials(targets, state.routes)

    def _subnet(self, under: uplink.Uplink, own: Peer) -> Subnet | None:
        return Subnet(under, own.site) if self._is_direct else None

    def _accept(self, own: Peer, peers: Sequence[Peer]) -> Link:
        under = uplink.find(own.addresses)
        local = under.local[0]
        carriers = uplink.links_to(under, (address for peer in peers for address in peer.addresses))
        mtu = uplink.smallest_mtu(carriers) - self.overhead([local])
        with rtnetlink.connect() as connection:
            link = self._device_for(connection, vtep_mac(own), local)
            if link is None:
                name = self._free_name(connection)
                connection.apply([self._creation(name, local, vtep_mac(own), mtu)])
                log.info("vxlan device created", device=name, vni=self._tunnel.vni, local=local, port=self._tunnel.port)
                link = connection.link(name)
                if link is None:
                    raise NetworkError(f"{name} vanished while it was being created")
            if ethtool.transmit_checksum(link.name) != self._offload:
                ethtool.set_transmit_checksum(link.name, self._offload)
            if not link.up or link.mtu != mtu or link.alias != ALIAS:
                connection.apply([rtnetlink.set_link(link.index, up=True, mtu=mtu, alias=ALIAS)])
            connection.apply(tunnels.address_requests(connection, link, own))
        uplink.loosen_reverse_path_filter(link.name)
        for carrier in carriers:
            uplink.loosen_reverse_path_filter(carrier.name)
        return link

    def _device_for(self, connection: Connection, mac: str, local: str) -> Link | None:
        """Return the device if it is as it has to be; a wrong one is deleted, since most of it cannot be changed."""
        link = self._own_device(connection)
        if link is None or (link.mac, link.vxlan.get("local"), link.vxlan.get("learning")) == (mac, ip_address(local), False):
            return link
        connection.apply([rtnetlink.delete_link(link.index)])
        return None

    def _free_name(self, connection: Connection) -> str:
        for name in (self._device, *SPARE_DEVICES):
            link = connection.link(name)
            if link is None:
                return name
            if link.kind != "vxlan":
                raise NetworkError(f"interface {name} already exists and is a {link.kind or 'device'}")
            if not self._is_ours(link):
                raise NetworkError(f"interface {name} belongs to another program: choose another network.parameters.device")
        raise NetworkError(f"the interfaces {self._device}, {', '.join(SPARE_DEVICES)} are all in use: delete the last one")

    def _retire_others(self, connection: Connection, link: Link) -> None:
        """Delete the devices of earlier parameters, and give this one the configured name.

        Before Linux 6.2 a link that is up can't be renamed, so it keeps its name. Source: net/core/dev.c, dev_change_name.
        """
        wanted = {self._tunnel, (self._standby or self)._tunnel}
        connection.apply([rtnetlink.delete_link(other.index) for other in self._own_devices(connection) if tunnel_of(other) not in wanted])
        if link.name != self._device and connection.link(self._device) is None:
            connection.apply([replace(rtnetlink.set_link(link.index, name=self._device), done=frozenset({errno.EBUSY}))])

    def _carry(self, own: Peer, peers: Sequence[Peer]) -> None:
        under, named = uplink.find(own.addresses), (own, peers)
        own, peers = _split(own, peers)
        subnet = self._subnet(under, own)
        with rtnetlink.connect() as connection:
            link = self._own_device(connection) or self._accept(own, peers)
            outside = [entry.address for entry in connection.addresses() if entry.link != link.index]
            state = desired_state(link.index, under.local, peers, subnet)
            desired = replace(state, rules=tunnels.pod_rules(own, self._cluster, outside))
            requests = routes.plan(desired, routes.actual(connection, link.index))
            connection.apply(requests)
            self._retire_others(connection, link)
        self._carried = _Carried(link.index, under.local, *named, subnet)
        if requests:
            log.info("vxlan peers changed", peers=len(peers), requests=len(requests))

    def _withdraw(self) -> None:
        with rtnetlink.connect() as connection:
            connection.apply([rtnetlink.delete_link(link.index) for link in self._own_devices(connection)])
            tunnels.delete_unused_rules(connection)

    def _is_ours(self, link: Link) -> bool:
        return is_ours(link, (self._asked, _derived(self._node)) if link.name == self._device else ())

    def _own_devices(self, connection: Connection) -> list[Link]:
        return list(filter(self._is_ours, connection.links()))

    def _own_device(self, connection: Connection) -> Link | None:
        return next((link for link in self._own_devices(connection) if tunnel_of(link) == self._tunnel), None)


class _Carried:
    """What a change of peers has to know of the last `carry`: the device, and the MACs that nodes have or ask for."""

    def __init__(self, link: int, local: Sequence[str], own: Peer, peers: Sequence[Peer], subnet: Subnet | None = None) -> None:
        self._link, self._local, self._own_mac = link, local, vtep_mac(own)
        self._subnet = subnet
        self._derived, self._askers = _derived_macs([own, *peers]), self._by_asked_mac(peers)

    def change(self, change: PeerChange) -> bool:
        """Apply a change, also to the peers that gain or lose the MAC they ask for by it; return False if this node does. Blocks."""
        toggled = _derived_macs(change.before) ^ _derived_macs(change.after)
        if self._own_mac in toggled:
            return False
        for mac in self._by_asked_mac(change.before):
            self._askers.pop(mac, None)
        others = {peer.name: peer for mac in toggled for peer in self._askers.get(mac, ())}.values()
        before = self._state([*change.before, *others])
        self._derived ^= toggled
        self._askers |= self._by_asked_mac(change.after)
        routes.change(before, self._state([*change.after, *others]))
        return True

    def _by_asked_mac(self, peers: Sequence[Peer]) -> dict[str, list[Peer]]:
        """Return for each MAC that a peer asks for all peers with its tunnel end: the first of them has the route to that address."""
        six, by_end = ":" in self._local[0], dict[str, list[Peer]]()
        for peer in peers:
            by_end.setdefault(_end(peer, six) or peer.name, []).append(peer)
        return {mac: same for same in by_end.values() for peer in same if (mac := peer.annotations.get(VTEP_MAC))}

    def _state(self, peers: Sequence[Peer]) -> State:
        """Return what leads to some peers, with the MACs that `with_own_macs` leaves them among all."""
        cleared = [replace(peer, annotations={}) if vtep_mac(peer) in self._derived else peer for peer in peers]
        return desired_state(self._link, self._local, cleared, self._subnet)


def _derived_macs(nodes: Sequence[Peer]) -> set[str]:
    return {_derived(node.name) for node in nodes}


def _split(own: Peer, peers: Sequence[Peer]) -> tuple[Peer, Sequence[Peer]]:
    first, *others = with_own_macs([own, *peers])
    return first, others


def vtep_mac(peer: Peer) -> str:
    """Return the MAC of a node's tunnel end: derived from its name, so that it needs no exchange and never goes stale."""
    return peer.annotations.get(VTEP_MAC) or _derived(peer.name)


def with_own_macs(peers: Sequence[Peer]) -> list[Peer]:
    """Return nodes without annotations that name another node's derived MAC: of a MAC the device knows one place only. Pure."""
    derived = {_derived(peer.name): peer.name for peer in peers}
    clear = [derived.get(peer.annotations.get(VTEP_MAC, ""), peer.name) == peer.name for peer in peers]
    return [p if fine else replace(p, annotations={}) for p, fine in zip(peers, clear, strict=True)]


@lru_cache(maxsize=1 << 14)
def _derived(name: str) -> str:
    return (b"\x02" + hashlib.sha256(name.encode()).digest()[:5]).hex(":")


def desired_state(link: int, local: Sequence[str], peers: Sequence[Peer], subnet: Subnet | None = None) -> State:
    """Return routes, neighbours and forwarding entries for the peers. subnet: where pod ranges are routed directly. Pure."""
    six = bool(local) and ":" in local[0]
    found: tuple[list[Route], dict[Neighbour, None], list[Forwarding]] = ([], {}, [])
    ends: dict[str, Route] = {}
    for peer in peers:
        node = _end(peer, six)
        if not node:
            log.warning("peer has no address of the underlay's family", peer=peer.name, addresses=",".join(peer.addresses))
            continue
        found[2].append(Forwarding(link, vtep_mac(peer), ip_address(node)))
        hops = [_hop(cidr, vtep_mac(peer)) for cidr in peer.pod_cidrs]
        for cidr, hop in zip(peer.pod_cidrs, hops, strict=True):
            found[1][Neighbour(link, ip_address(hop), vtep_mac(peer))] = None
            direct = subnet.route(peer, cidr) if subnet else None
            found[0].append(direct or routes.to_range(cidr, link, hop, routes.same_family(local, cidr), onlink=True))
        if not peer.foreign and (hop := routes.same_family(hops, node)):
            way = routes.to_range(f"{node}/{128 if six else 32}", link, hop, "", onlink=True)
            ends.setdefault(node, replace(way, table=routes.NODES))
    return State((*found[0], *ends.values()), tuple(found[1]), tuple(found[2]))


def _hop(cidr: str, mac: str) -> str:
    """Return the next hop to a range: for IPv4 its first address, which no pod has, for IPv6 the tunnel end's link-local address.

    An IPv6 next hop may not be in a range that a route leads to by another device, as it does while another transport carries; what is
    link-local is never looked up. Source: Linux, net/ipv6/route.c, ip6_validate_gw; RFC 4291, appendix A.
    """
    if ":" not in cidr:
        return str(ip_network(cidr).network_address)
    octets = bytes.fromhex(mac.replace(":", ""))
    identifier = bytes([octets[0] ^ 2]) + octets[1:3] + b"\xff\xfe" + octets[3:]
    return str(IPv6Address(b"\xfe\x80" + bytes(6) + identifier))


def _end(peer: Peer, six: bool) -> str:
    """Return the address of a node's tunnel end.

    No other address of a node is led into the tunnel: packets for this one arrive at the machine that really has it, whatever the
    Node says.
    """
    return next((address for address in peer.addresses if (":" in address) == six), "")


def _transport(context: NodeContext, parameters: Mapping[str, Any]) -> Vxlan:
    return Vxlan(parameters, context.config.network.pod_cidrs, context.name)


def _check(parameters: Mapping[str, Any]) -> None:
    """Raise NetworkError when this kernel makes no such device: it is tried in a network namespace of its own."""
    try:
        call_in_new(lambda: Vxlan(parameters).probe())
    except (OSError, RtnetlinkError, TypeError, ValueError, struct.error) as error:
        given = ", ".join(f"{name}: {value}" for name, value in parameters.items() if name in ("vni", "port", "device"))
        raise NetworkError(f"the network backend vxlan can't work here{f' with {given}' if given else ''}: {error}") from error


backend = Backend(_transport, _check)
