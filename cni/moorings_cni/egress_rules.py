"""The nftables rules for egress addresses: part of the table of `nat_rules` while any namespace has one. Pure.

A connection is marked at its first packet, on the pod's node and on the gateway. The mark routes it into `egress_tunnel`. After source NAT
a last chain drops what is about to leave with any address but one that this node holds, so a missing route or map element fails closed.
"""

import hashlib
from collections.abc import Collection, Mapping
from ipaddress import ip_address

from moorings_core.kernel.rtnetlink.monitor import POD_LINKS
from moorings_core.ports.proxy import IPVS_MARK

DEVICE = "moorings.eg"
PORT = 7949
VNI = 1
MARK = 0x20000000
"""A bit of the packet's and the connection's mark. The ipvs proxy uses the low 24 bits and those of IPVS_MARK"""
SETS = ("egress", "held", "egress_ends")
MAPS = ("source", "gateway")
DECLARATIONS = "".join(
    f"""
    set egress{version} {{ type ipv{version}_addr; }}
    set held{version} {{ type ipv{version}_addr; }}
    set egress_ends{version} {{ type ipv{version}_addr; }}
    map source{version} {{ type ipv{version}_addr : ipv{version}_addr; }}
    map gateway{version} {{ type ether_addr : ipv{version}_addr; }}"""
    for version in (4, 6)
)
NOT_ROUTED = {4: "169.254.0.0/16, 224.0.0.0/4, 255.255.255.255", 6: "fe80::/10, ff00::/8, fd00:ec2::/32, fd20:ce::254"}
"""Link-local and multicast addresses, and the services that a cloud gives each machine"""
CHAINS = """
    chain egress_new {
        $IP daddr @inside$V return
        $IP daddr @nodes$V return
        $IP daddr { $NOT_ROUTED } return
        fib daddr type { local, broadcast } return
        ct mark set ct mark | $MARK
    }
    chain egress_from_tunnel {
        meta nfproto ipv$V ether daddr @gateway$V ct mark set ct mark | $MARK return
        drop
    }
    chain egress_raw {
        type filter hook prerouting priority raw; policy accept;
        $TUNNEL $IP saddr @egress_ends$V notrack
    }
    chain egress_raw_output {
        type filter hook output priority raw; policy accept;
        $TUNNEL $IP daddr @egress_ends$V notrack
    }
    chain egress_input {
        type filter hook input priority filter - 10; policy accept;
        $TUNNEL $IP saddr != @egress_ends$V drop
        $TUNNEL $IP daddr != @own$V drop
    }
    chain egress_prerouting {
        type filter hook prerouting priority dstnat + 10; policy accept;
        iifname "$DEVICE" ct state { invalid, untracked } drop
        iifname "$DEVICE" $FIRST jump egress_from_tunnel
        $IP saddr @egress$V $FIRST meta mark & 0xff000000 != $IPVS jump egress_new
        ct mark & $MARK != 0 meta mark set meta mark | $MARK
    }
    chain egress_output {
        type route hook output priority -90; policy accept;
        $IP saddr @egress$V $FIRST jump egress_new
        $IP saddr @egress$V ct mark & $MARK != 0 meta mark set meta mark | $MARK
    }
    chain egress_before_forward {
        type filter hook forward priority filter - 1; policy accept;
        $TUNNEL $IP daddr @egress_ends$V drop
        $IP daddr @held$V iif < $POD_LINKS ct state new drop
        oifname "$DEVICE" tcp flags syn tcp option maxseg size set rt mtu
        ct mark & $MARK != 0 meta mark set meta mark | $FORWARD
    }
    chain egress_after_forward {
        type filter hook forward priority filter + 1; policy accept;
        ct mark & $MARK != 0 meta mark & $FORWARD != 0 meta mark set meta mark ^ $FORWARD
    }
    chain egress_snat {
        type nat hook postrouting priority srcnat - 2; policy accept;
        ct mark & $MARK == 0 return
        $IP daddr @inside$V return
        meta nfproto ipv$V oifname "$DEVICE" snat $IP to $IP saddr
        meta nfproto ipv$V iifname "$DEVICE" snat $IP to ether daddr map @gateway$V fully-random
        snat $IP to $IP saddr map @source$V fully-random
    }
    chain egress_guard {
        meta mark & $MARK != 0 meta mark set meta mark ^ $MARK
        ct direction reply accept
        oifname "$DEVICE" accept
        $IP saddr @held$V accept
        $IP daddr @inside$V accept
        counter drop
    }
    chain egress_postrouting {
        type filter hook postrouting priority srcnat + 5; policy accept;
        ct mark & $MARK != 0 goto egress_guard
    }
"""
"""`egress_output` is for IPVS, which sends a pod's packet on as the node's own. Translating a source to itself keeps later chains from
masquerading it. The guard clears the packet's mark because the tunnel would route its outer packet by it (Linux vxlan_xmit_one).
"""


def chains(forward_mark: int) -> str:
    """Return the chains as nft text. forward_mark: lets a packet pass iptables' FORWARD chain."""
    words = {
        "$TUNNEL": f"udp dport {PORT} @th,96,24 {VNI}",
        "$FIRST": "ct status & confirmed == 0",
        "$DEVICE": DEVICE,
        "$MARK": str(MARK),
        "$IPVS": str(IPVS_MARK),
        "$FORWARD": str(forward_mark),
        "$POD_LINKS": str(POD_LINKS),
    }
    text = CHAINS
    for word, value in words.items():
        text = text.replace(word, value)
    return "\n".join(rule for line in text.splitlines() for rule in dict.fromkeys(_for_version(line, version) for version in (4, 6)))


def _for_version(line: str, version: int) -> str:
    return line.replace("$IP", "ip" if version == 4 else "ip6").replace("$V", str(version)).replace("$NOT_ROUTED", NOT_ROUTED[version])


def mac_of(address: str) -> str:
    """Return the MAC that stands for an address in the tunnel. Every node derives the same one."""
    packed = ip_address(address).packed
    return (b"\x06\x04" + packed if len(packed) == 4 else b"\x0a" + hashlib.sha256(packed).digest()[:5]).hex(":")


def contents(pods: Collection[str], sources: Mapping[str, str], held: Collection[str], ends: Collection[str]) -> dict[str, frozenset[str]]:
    """Return the elements by set or map, as nft writes them.

    pods: the addresses of this node's pods that have to use an egress address. sources: that address, where this node holds it.
    held: all that this node holds. ends: the other nodes' tunnel ends.
    """
    elements = {
        "egress": {address: address for address in pods},
        "held": {address: address for address in held},
        "egress_ends": {address: address for address in ends},
        "source": {pod: f"{pod} : {address}" for pod, address in sources.items()},
        "gateway": {address: f"{mac_of(address)} : {address}" for address in held},
    }
    return {
        f"{name}{version}": frozenset(text for address, text in texts.items() if (":" in address) == (version == 6))
        for name, texts in elements.items()
        for version in (4, 6)
    }
