"""nftables rules that drop pod traffic between nodes unless it passes the WireGuard link. Pure.

The transport's blackhole routes cover the peers that it knows. These rules are written before the first pod is wired, so they also
cover the time after a reboot in which there are no such routes. They are part of the table of `nat_rules`, and use its sets.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from ipaddress import ip_address, ip_network

from moorings_core.kernel.rtnetlink.monitor import IS_POD_LINK, POD_LINKS
from moorings_core.ports.ranges import overlapping

from . import egress_rules

LINKS = '"moorings.wg*"'
REROUTE_MARK = 0x1000
"""Any bit will do: the packet goes into the tunnel next, and the encrypted packet does not inherit its mark"""


@dataclass(frozen=True, slots=True)
class Guard:
    """own: the node's pod ranges. exclusive: pod CIDRs that hold only pods. shared: those that also hold the machines of exempt."""

    own: tuple[str, ...] = ()
    exclusive: tuple[str, ...] = ()
    shared: tuple[str, ...] = ()
    exempt: tuple[str, ...] = ()

    def rules(self, table: str) -> str:
        """Return the chains as nft text.

        IPVS looks up a route without the packet's source, and so misses the rule that leads pods to nodes through the tunnel.
        A chain of type route repeats the lookup, with the source, if it changes the mark. Source: Linux nft_chain_route.c.
        """
        pod_to_node = list(self._from_pod_to_node())
        toggles = [f"{match} meta mark set meta mark ^ {REROUTE_MARK}" for match in pod_to_node]
        # The outer packet of the egress tunnel passes this chain too.
        on_plain_link = f'oif != 1 oifname != "{egress_rules.DEVICE}"'
        leaving = [
            f"oif {IS_POD_LINK} accept",
            f"oifname {LINKS} accept",
            *(f"{match} {on_plain_link} counter drop" for match in (*pod_to_node, *self._to_pods())),
        ]
        from_pods = [*(f"{_family(cidr)} saddr {cidr}" for cidr in self.exclusive), *(self._of_pods("saddr", cidr) for cidr in self.shared)]
        entering = f"insert rule inet {table} forward oif {IS_POD_LINK} iifname != {LINKS} iif < {POD_LINKS}"
        chains = (
            _chain("reroute", "route hook output priority mangle", [*self._errors(), *toggles]),
            _chain("cleartext_out", "filter hook postrouting priority srcnat - 10", leaving),
        )
        return f"table inet {table} {{\n{''.join(chains)}}}\n" + "".join(f"{entering} {match} counter drop\n" for match in from_pods)

    def _from_pod_to_node(self) -> Iterator[str]:
        """Every encrypted packet is compared with these, which is cheaper than a lookup."""
        for ip, version in (("ip", 4), ("ip6", 6)):
            if own := [cidr for cidr in self.own if _family(cidr) == ip]:
                pods = own[0] if len(own) == 1 else f"@own{version}"
                yield f"{ip} saddr {pods} {ip} daddr @tunnel_ends{version}"

    def _errors(self) -> Iterator[str]:
        """An ICMP error quotes the packet that caused it. One about a packet for a pod gets a source that leads it into the tunnel.

        The quoted destination follows 8 bytes of ICMP header, and 16 or 24 of the quoted IP header. Source: RFC 792, RFC 4443.
        """
        for pods in map(ip_network, (*self.exclusive, *self.shared)):
            ip = _family(str(pods))
            field = "icmp type { 3, 5, 11, 12 } @th,192,32" if ip == "ip" else "icmpv6 type { 1, 2, 3, 4 } @th,256,128"
            match = f"{field} & {int(pods.netmask):#x} == {int(pods.network_address):#x} {ip} daddr @tunnel_ends{pods.version}"
            sources = [ip_network(cidr).network_address for cidr in self.own if _family(cidr) == ip]
            yield from (f"{match} {ip} saddr set {source}" for source in sources[:1])

    def _to_pods(self) -> Iterator[str]:
        yield from (f"{_family(cidr)} daddr {cidr}" for cidr in self.exclusive)
        for cidr in self.shared:
            yield f"{_family(cidr)} saddr @own{ip_network(cidr).version} {self._of_pods('daddr', cidr)}"

    def _of_pods(self, field: str, cidr: str) -> str:
        """Return a match for the addresses of a shared pod CIDR that no known machine has."""
        ip = _family(cidr)
        machines = [f"@nodes{ip_network(cidr).version}", *(other for other in self.exempt if _family(other) == ip)]
        return f"{ip} {field} {cidr}" + "".join(f" {ip} {field} != {other}" for other in machines)


def other_machines(cluster: Sequence[str], unmasqueraded: Sequence[str]) -> list[str]:
    """Return the ranges of noMasquerade that are a part of a pod CIDR, and so say that machines are there."""
    pod_cidrs = [ip_network(cidr, strict=False) for cidr in cluster]
    others = [ip_network(cidr, strict=False) for cidr in unmasqueraded]
    return [str(other) for other in others if any(other[0] in pods and other.prefixlen > pods.prefixlen for pods in pod_cidrs)]


def guard_of(own: Sequence[str], cluster: Sequence[str], exclusive: Sequence[str], exempt: Sequence[str]) -> Guard:
    """Return the guard of a node. A standalone server's pod CIDR may be only the default, so one without an own range is left out."""
    pod_cidrs = [ip_network(cidr, strict=False) for cidr in cluster]
    in_use = [str(pods) for pods in pod_cidrs if any(pods.overlaps(ip_network(cidr)) for cidr in own)]
    return Guard(tuple(own), tuple(exclusive), tuple(cidr for cidr in in_use if cidr not in exclusive), tuple(exempt))


def further_pod_cidrs(own: Sequence[str], cluster: Sequence[str], unmasqueraded: Sequence[str]) -> list[str]:
    """Return the pod CIDRs without a range of this node. A standalone server may have only the default, or those of its --inside."""
    further = [cidr for cidr in cluster if not overlapping(cidr, own)]
    if len(further) == len(cluster):
        return []
    return [cidr for cidr in further if cidr not in unmasqueraded]


def with_vacant_ranges(guard: Guard, vacant: Sequence[str], nodes: Sequence[str], unmasqueraded: Sequence[str]) -> Guard:
    """Extend a guard to ranges in which this node may have no part. Without a route there, packets would take the default route."""
    further = [cidr for cidr in dict.fromkeys(vacant) if cidr not in (*guard.exclusive, *guard.shared)]
    exempt = other_machines(further, unmasqueraded)
    shared = [cidr for cidr in further if overlapping(cidr, exempt) or _contains_any(cidr, nodes)]
    return replace(
        guard,
        exclusive=(*guard.exclusive, *(cidr for cidr in further if cidr not in shared)),
        shared=(*guard.shared, *shared),
        exempt=tuple(dict.fromkeys((*guard.exempt, *exempt))),
    )


def _contains_any(cidr: str, addresses: Sequence[str]) -> bool:
    network = ip_network(cidr, strict=False)
    return any(ip_address(address) in network for address in addresses)


def _family(cidr: str) -> str:
    return "ip6" if ":" in cidr else "ip"


def _chain(name: str, hook: str, rules: list[str]) -> str:
    return f"chain {name} {{\ntype {hook}; policy accept;\n" + "".join(f"{rule}\n" for rule in rules) + "}\n"
