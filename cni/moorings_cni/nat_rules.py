"""nftables rules for a node's pods: masquerade, host ports, source checks; and the elements of their sets and maps. Pure.

Masquerade to the outside, or `egress_rules`; host ports; a pod may only send packets from the pod's
own addresses, that is those which the node routes back to that link, so that nothing has to be kept for each pod. Only a pod with
several links has elements (`other`), as it may answer by any of them. With a source of 127.0.0.1 translated for host ports,
nothing from a pod may name that address as its destination: this is what CVE-2020-8558 was about.
"""

import socket
import struct
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv6Address, ip_address

from moorings_core.base.addresses import Network, parse_network
from moorings_core.kernel.nftables import SetSpec
from moorings_core.kernel.rtnetlink.monitor import IS_POD_LINK, POD_LINKS
from moorings_core.ports.network import Attachment, NetworkError, PortMapping
from moorings_core.ports.proxy import IPVS_MARK, SNAT_MARK

from . import egress_rules
from .cleartext_guard import LINKS, Guard

TABLE = "moorings_net"
INET = 1
PROTOCOLS = {"tcp": socket.IPPROTO_TCP, "udp": socket.IPPROTO_UDP, "sctp": 132}
FORWARD_MARK = 0x1000
"""Set on packets of Services only while they pass iptables' FORWARD chain: see `forward_chain`"""
NODE_SETS = ("nodes4", "nodes6")

RULES = (
    """
add table inet TABLE
flush table inet TABLE
table inet TABLE {
    set own4 { type ipv4_addr; flags interval; }
    set own6 { type ipv6_addr; flags interval; }
    set inside4 { type ipv4_addr; flags interval; }
    set inside6 { type ipv6_addr; flags interval; }
    set peers4 { type ipv4_addr; }
    set peers6 { type ipv6_addr; }
    set tunnel_ends4 { type ipv4_addr; }
    set tunnel_ends6 { type ipv6_addr; }
    set nodes4 { type ipv4_addr; }
    set nodes6 { type ipv6_addr; }
    set hairpin4 { type ipv4_addr . ipv4_addr; }
    set hairpin6 { type ipv6_addr . ipv6_addr; }
    set other4 { type iface_index . ipv4_addr; }
    set other6 { type iface_index . ipv6_addr; }
    set barred4 { type ipv4_addr; flags interval; }
    set barred6 { type ipv6_addr; flags interval; }
    EGRESS_SETS
    map port4 { type inet_proto . inet_service : ipv4_addr . inet_service; }
    map port6 { type inet_proto . inet_service : ipv6_addr . inet_service; }
    map address4 { type ipv4_addr . inet_proto . inet_service : ipv4_addr . inet_service; }
    map address6 { type ipv6_addr . inet_proto . inet_service : ipv6_addr . inet_service; }
    chain pods {
        ip daddr != 127.0.0.0/8 fib saddr . iif oif exists accept
        ip daddr 127.0.0.0/8 drop
        icmpv6 type { nd-router-advert, nd-redirect } drop
        ip6 saddr { ::, fe80::/10 } ip6 daddr { fe80::/10, ff00::/8 } accept
        ip6 saddr fe80::/10 drop
        meta nfproto ipv6 fib saddr . iif oif exists accept
        iif . ip saddr @other4 accept
        iif . ip6 saddr @other6 accept
        drop
    }
    chain arriving {
        type filter hook prerouting priority raw; policy accept;
        iif IS_POD_LINK goto pods
    }
    chain forward {
        type filter hook forward priority filter; policy accept;
        ct state established accept
        oif IS_POD_LINK accept
        ct state invalid jump invalid
        iif IS_POD_LINK ip daddr @barred4 tcp dport != 53 reject with icmpx admin-prohibited
        iif IS_POD_LINK ip6 daddr @barred6 tcp dport != 53 reject with icmpx admin-prohibited
    }
    chain invalid {
        ip saddr @own4 ip daddr != @inside4 ip daddr != @peers4 drop
        ip6 saddr @own6 ip6 daddr != @inside6 ip6 daddr != @peers6 drop
    }
    chain ports {
        dnat ip to ip daddr . meta l4proto . th dport map @address4
        dnat ip6 to ip6 daddr . meta l4proto . th dport map @address6
        meta nfproto ipv4 dnat ip to meta l4proto . th dport map @port4
        meta nfproto ipv6 dnat ip6 to meta l4proto . th dport map @port6
    }
    chain prerouting {
        type nat hook prerouting priority dstnat; policy accept;
        fib daddr type local jump ports
    }
    chain output {
        type nat hook output priority -100; policy accept;
        ip6 daddr ::1 accept
        fib daddr type local jump ports
    }
    chain untunnelled {
        meta oifkind "vxlan" return
        oifname "moorings.wg*" return
        masquerade fully-random
    }
    chain source_nat {
        type nat hook postrouting priority srcnat - 1; policy accept;
        oif IS_POD_LINK ct status & dnat == 0 accept
        oif IS_POD_LINK goto to_host_port
        iif IS_POD_LINK meta mark 0 goto from_pod
        RELAYS
        ct status dnat jump hairpin
        goto from_pod
    }
    chain to_host_port {
        ip saddr 127.0.0.0/8 masquerade fully-random
        goto hairpin
    }
    chain hairpin {
        ip saddr . ip daddr @hairpin4 masquerade fully-random
        ip6 saddr . ip6 daddr @hairpin6 masquerade fully-random
    }
    chain from_pod {
        ip daddr @tunnel_ends4 ip saddr @own4 goto untunnelled
        ip daddr @inside4 accept
        ip6 daddr @tunnel_ends6 ip6 saddr @own6 goto untunnelled
        ip6 daddr @inside6 accept
        ip saddr @own4 ip daddr != @peers4 ip daddr != 224.0.0.0/4 masquerade fully-random
        ip6 saddr @own6 ip6 daddr != @peers6 ip6 daddr != { ff00::/8, fe80::/10 } masquerade fully-random
    }
}
""".replace("TABLE", TABLE)
    .replace("EGRESS_SETS", egress_rules.DECLARATIONS)
    .replace("IS_POD_LINK", IS_POD_LINK)
)
SERVICE_MARKS = """
table inet TABLE {
    chain mark_service {
        ct reply ip saddr @inside4 meta mark set meta mark | FORWARD_MARK return
        ct reply ip6 saddr @inside6 meta mark set meta mark | FORWARD_MARK return
        ct reply ip saddr @nodes4 meta mark set meta mark | FORWARD_MARK return
        ct reply ip6 saddr @nodes6 meta mark set meta mark | FORWARD_MARK return
    }
    chain before_forward {
        type filter hook forward priority filter - 1; policy accept;
        ct status dnat jump mark_service
    }
    chain after_forward {
        type filter hook forward priority filter + 1; policy accept;
        ct status dnat meta mark & FORWARD_MARK != 0 meta mark set meta mark ^ FORWARD_MARK
    }
}
""".replace("TABLE", TABLE).replace("FORWARD_MARK", str(FORWARD_MARK))
"""Every packet of a Service pays for these, so they are written only where `forward_chain` needs them"""
TUNNEL_CHAINS = """
table inet TABLE {
    chain from_node {
        ip saddr @nodes4 accept
        ip6 saddr @nodes6 accept
        drop
    }
    chain passed_on {
        ip saddr @own4 goto not_as_node
        ip6 saddr @own6 goto not_as_node
        ct status dnat goto not_as_node
    }
    chain not_as_node {
        ip daddr @inside4 ip daddr != @nodes4 return
        ip6 daddr @inside6 ip6 daddr != @nodes6 return
        drop
    }
}
""".replace("TABLE", TABLE)
TUNNEL_RULES = """
table inet TABLE {
    chain tunnel_input {
        type filter hook input priority filter - 10; policy accept;
        TUNNEL goto from_node
    }
    chain tunnel_output {
        type filter hook output priority raw; policy accept;
        TUNNEL ip saddr @nodes4 notrack accept
        TUNNEL jump passed_on
        TUNNEL fib saddr type local notrack accept
        TUNNEL goto not_as_node
    }
}
insert rule inet TABLE forward TUNNEL jump passed_on
add rule inet TABLE arriving TUNNEL fib daddr type local notrack
""".replace("TABLE", TABLE)
"""Policies trust the source inside the tunnel, so only nodes may send to it, and nothing else may get a node's address by masquerade.

On output, a packet with a foreign source is one that IPVS sends on.
"""
KUBE_PROXY_MARK = 0x4000
"""What kube-proxy is about to masquerade. Source: KubeProxyConfiguration, masqueradeBit"""
NOT_FROM_POD = f"iif < {POD_LINKS} oif < {POD_LINKS} oif != 1 {{ip}} saddr != @own{{version}} {{ip}} daddr != @own{{version}}"
FROM_POD = f"iif >= {POD_LINKS} oif < {POD_LINKS}"
BY_IPVS = "ct original {ip} daddr != {pods}"
"""IPVS rewrites the destination without setting the status dnat. Source: Linux net/netfilter/ipvs/ip_vs_nfct.c"""
RELAYED = (
    f"ct status dnat {NOT_FROM_POD}",
    f"{BY_IPVS} {NOT_FROM_POD}",
    f"ct status dnat {FROM_POD} meta mark & {SNAT_MARK} != 0 meta mark set meta mark ^ {SNAT_MARK}",
    # The next two tell the marks of the ipvs proxy from those of kube-proxy.
    f"{FROM_POD} meta mark == {IPVS_MARK | SNAT_MARK} meta mark set {IPVS_MARK}",
    f"ct status dnat {FROM_POD} meta mark & {IPVS_MARK | KUBE_PROXY_MARK} == {KUBE_PROXY_MARK} meta mark set meta mark ^ {KUBE_PROXY_MARK}",
)
RELAY_RULE = "".join(f"{{ip}} daddr {{pods}} {match} snat {{ip}} to {{node}} fully-random\n" for match in RELAYED)
"""Gives the node's address to Service traffic that it relays to another node's pod, before a proxy would masquerade it.

kube-proxy also masquerades some connections of the node's own pods, and marks those.
The kernel drops a masqueraded connection when its outgoing interface changes, as it does in a swap. It keeps one with plain SNAT.
Source: Linux net/netfilter/nf_nat_core.c, nf_nat_inet_fn (oif_changed).
"""
TO_OTHER_SITE = "oifname {links} {ip} daddr @tunnel_ends{version} {ip} saddr != @own{version} snat {ip} to {first} fully-random\n"
"""A host would answer this node's InternalIP beside the tunnel. It answers the first address of a pod range through it."""
METADATA = ("169.254.0.0/16", "fd00:ec2::254/128", "fd20:ce::254/128")
"""Where clouds serve a machine's credentials to whatever runs on it, by HTTP; the resolvers and clocks there stay open.

Source: Amazon EC2 user guide, Retrieve instance metadata. The last address is Compute Engine's, as public block lists have it.
"""


@dataclass(frozen=True, slots=True, order=True)
class Tunnel:
    """The UDP port and network identifier of a VXLAN device."""

    port: int
    vni: int

    def rules(self) -> str:
        """Return the rules that guard it. The identifier follows 8 bytes of UDP header and 4 of flags. Source: RFC 7348, section 5."""
        return TUNNEL_RULES.replace("TUNNEL", f"udp dport {self.port} @th,96,32 & 0xffffff00 == {self.vni << 8}")


@dataclass(frozen=True, slots=True)
class Zones:
    """own: the node's pod ranges; inside: what pods reach under their own address besides other nodes (all pod ranges, this node).

    egress: the contents of the sets of `egress_rules`; empty while no namespace has an egress address.
    barred: what pods do not reach by TCP, but for DNS.
    relays: each pod CIDR with this node's address of its family.
    guard: set while all pod traffic between nodes has to be encrypted.
    """

    own: tuple[str, ...] = ()
    inside: tuple[str, ...] = ()
    egress: tuple[tuple[str, frozenset[str]], ...] = ()
    barred: tuple[str, ...] = ()
    tunnels: frozenset[Tunnel] = frozenset()
    relays: tuple[tuple[str, str], ...] = ()
    guard: Guard | None = None


Element = tuple[SetSpec, bytes, bytes]
FIELDS = {"other": ("ia", ""), "hairpin": ("aa", ""), "port": ("ps", "as"), "address": ("aps", "as")}
"""Of keys and data: i(nterface), a(ddress), p(rotocol), s(ervice: a port)."""
EGRESS_NAMES = tuple(f"{name}{version}" for name in (*egress_rules.SETS, *egress_rules.MAPS) for version in (4, 6))
MAPS = {*egress_rules.MAPS, *(name for name, (_, data) in FIELDS.items() if data)}
NAMES = EGRESS_NAMES + tuple(
    f"{name}{version}" for name in ("own", "inside", "barred", "peers", "tunnel_ends", "nodes", *FIELDS) for version in (4, 6)
)
READ: Mapping[str, Callable[[bytes], str]] = {
    "i": lambda part: str(struct.unpack("=I", part)[0]),
    "a": lambda part: str(ip_address(part)),
    "p": lambda part: str(part[0]),
    "s": lambda part: str(int.from_bytes(part[:2])),
}
Contents = Mapping[str, frozenset[str]]
"""Set or map -> its elements as nft writes them."""


def text(now: Contents, tunnels: Collection[Tunnel] = (), relays: Iterable[tuple[str, str]] = ()) -> str:
    """Return the table with all that it holds as nft text: safe to run over itself, one transaction. Pure."""
    emptied = "".join(f"flush {'map' if name[:-1] in MAPS else 'set'} inet {TABLE} {name}\n" for name in NAMES)
    guards = TUNNEL_CHAINS + "".join(tunnel.rules() for tunnel in sorted(tunnels)) if tunnels else ""
    if now.keys() & EGRESS_NAMES:
        guards += f"table inet {TABLE} {{{egress_rules.chains(FORWARD_MARK)}\n}}\n"
    sources = "".join([*(_relay_rule(*relay) for relay in relays), *_other_site_rules(now)])
    return RULES.replace("RELAYS", sources) + guards + emptied + changes({}, now)


def _other_site_rules(now: Contents) -> Iterator[str]:
    for ip, version in (("ip", 4), ("ip6", 6)):
        if own := now.get(f"own{version}"):
            yield TO_OTHER_SITE.format(links=LINKS, ip=ip, version=version, first=_range(min(own)).network_address)


def _relay_rule(pods: str, node: str) -> str:
    address = ip_address(node)
    return RELAY_RULE.format(ip="ip" if address.version == 4 else "ip6", version=address.version, pods=_range(pods), node=address)


def changes(before: Contents, now: Contents) -> str:
    """Return nft text that leads from contents to contents; what is in both is not touched. Pure."""
    lines = []
    for verb, old, new in (("delete", now, before), ("add", before, now)):
        for name in NAMES:
            if more := new.get(name, frozenset()) - old.get(name, frozenset()):
                lines.append(f"{verb} element inet {TABLE} {name} {{ {', '.join(sorted(more))} }}\n")
    return "".join(lines)


def contents(zones: Zones, attachments: Iterable[Attachment] = ()) -> Contents:
    """Return what the sets and maps have to hold. Pure."""
    found = {f"{name}{version}": _outermost(members, version) for name, members in _zone_sets(zones) for version in (4, 6)}
    by_pod: dict[str, list[Attachment]] = {}
    for attachment in attachments:
        by_pod.setdefault(attachment.key.container_id, []).append(attachment)
    for spec, items in grouped(part for pod in by_pod.values() for a in pod for part in elements(a, pod)).items():
        found[spec.name] = frozenset(_literal(spec.name, *item) for item in items.items())
    return found | dict(zones.egress)


def peer_contents(reached: Collection[str], tunnelled: Collection[str] = ()) -> Contents:
    """Return what the sets of other nodes' addresses have to hold. Pure.

    reached: pods reach them under their own address. tunnelled: those of them that pods reach by a tunnel; what goes another way (IP
    virtual servers ask no rule that goes by the source) leaves under the node's address.
    """
    kinds = ("peers", reached), ("tunnel_ends", tunnelled)
    return {f"{name}{version}": frozenset(a for a in some if (":" in a) == (version == 6)) for name, some in kinds for version in (4, 6)}


def node_contents(addresses: Collection[str]) -> Contents:
    """Return what the sets of all Nodes' addresses have to hold. Pure."""
    return {name: frozenset(address for address in addresses if (":" in address) == name.endswith("6")) for name in NODE_SETS}


def address_set(name: str) -> SetSpec:
    """Return one of the sets of `peer_contents`."""
    return _spec(name, 4 if name.endswith("4") else 16)


def _zone_sets(zones: Zones) -> tuple[tuple[str, tuple[str, ...]], ...]:
    return ("own", zones.own), ("inside", zones.inside), ("barred", zones.barred)


def _outermost(members: Iterable[str], version: int) -> frozenset[str]:
    """Return the ranges of an IP version that are in no other one: those of a set may not overlap."""
    found: list[Network] = []
    for network in sorted(n for n in map(_range, members) if n.version == version):
        if not (found and network.network_address in found[-1]):  # one that holds others comes before them
            found.append(network)
    return frozenset(map(str, found))


def _range(text: str) -> Network:
    network = parse_network(text if "/" in text else f"{text}/{128 if ':' in text else 32}")
    if network is None:
        raise NetworkError(f"{text!r} is neither an address nor a range of addresses")
    return network


def elements(attachment: Attachment, pod: Iterable[Attachment] = ()) -> list[Element]:
    """Return what the maps and sets have to hold for an attachment; pod: all of its pod's. Pure.

    Raises NetworkError for an invalid host IP.
    """
    return _ports(attachment) + _others(attachment, pod)


def _others(attachment: Attachment, pod: Iterable[Attachment]) -> list[Element]:
    """Let a pod with several links use the addresses of each on all of them."""
    linked = [other for other in pod if other.key != attachment.key and other.host_link and attachment.host_link]
    pairs = [pair for other in linked for pair in ((attachment, other), (other, attachment))]
    found = [(one.index, ip_address(text)) for one, other in pairs for text in other.addresses]
    return [(_spec(f"other{ip.version}", 4 + len(ip.packed)), struct.pack("=I", index) + ip.packed, b"") for index, ip in found]


def _ports(attachment: Attachment) -> list[Element]:
    found: list[Element] = []
    for address in attachment.addresses if attachment.ports else ():
        ip = ip_address(address)
        length = len(ip.packed)
        found.append((_spec(f"hairpin{ip.version}", 2 * length), ip.packed * 2, b""))
        for port in attachment.ports:
            data = ip.packed + _padded(port.container_port)
            key = struct.pack("B3x", PROTOCOLS[port.protocol]) + _padded(port.host_port)
            if not port.host_ip:
                found.append((_spec(f"port{ip.version}", 8, len(data)), key, data))
            elif (host := _host_ip(port)).version == ip.version:
                found.append((_spec(f"address{ip.version}", 8 + length, len(data)), host.packed + key, data))
    return found


def _literal(name: str, key: bytes, data: bytes) -> str:
    """Return an element as nft writes it."""
    size = 4 if name.endswith("4") else 16
    sides = [_fields(fields, size, packed) for fields, packed in zip(FIELDS[name[:-1]], (key, data), strict=True) if packed]
    return " : ".join(sides)


def _fields(kinds: str, size: int, packed: bytes) -> str:
    words, at = [], 0
    for kind in kinds:
        part = packed[at : at + (size if kind == "a" else 4)]
        words.append(READ[kind](part))
        at += len(part)
    return " . ".join(words)


def _host_ip(port: PortMapping) -> IPv4Address | IPv6Address:
    try:
        return ip_address(port.host_ip)
    except ValueError:
        raise NetworkError(f"hostIP {port.host_ip!r} is not an address") from None


def _spec(name: str, key: int, data: int = 0) -> SetSpec:
    return SetSpec(INET, TABLE, name, key, "map", data) if data else SetSpec(INET, TABLE, name, key)


def _padded(port: int) -> bytes:
    return struct.pack(">H2x", port)


def grouped(parts: Iterable[Element]) -> dict[SetSpec, dict[bytes, bytes]]:
    """Return elements by the set or map that they are in."""
    groups: dict[SetSpec, dict[bytes, bytes]] = {}
    for spec, key, data in parts:
        groups.setdefault(spec, {})[key] = data
    return groups


def zones_of(
    own: Sequence[str],
    cluster: Sequence[str],
    nodes: Iterable[str],
    *,
    barred: Sequence[str] = (),
) -> Zones:
    """Return the zones of a node: its ranges, the cluster's ranges, nodes' addresses; the rest see `Zones`. Pure."""
    inside = tuple(sorted({*cluster, *own, *nodes}))
    return Zones(tuple(own), inside, barred=tuple(barred))
