"""What a lab's routers are told: bird's configuration, and the rules of a site behind NAT. Pure.

Source: RFC 7938 (eBGP in a Clos network); BIRD 2 user guide (`merge paths`, `neighbor range`); nft(8).
"""

from ipaddress import ip_interface

from moorings_core.network.bird.sessions import HOLD
from moorings_labs.topology.model import Device, Topology
from moorings_labs.topology.routing import Path, Routing

NAT_RULES = """
add table inet site
flush table inet site
add chain inet site source { type nat hook postrouting priority 100; }
add rule inet site source oifname eth1 masquerade
add chain inet site forward { type filter hook forward priority 0; }
add rule inet site forward iifname eth1 ct state { new, invalid } counter drop comment "behind NAT"
"""
"""A site's router has its switch on eth0 and the WAN on eth1"""
ROUTER_SESSIONS = "*:*"
"""bird's pattern for the names of the sessions with other routers"""


def bird_configuration(topology: Topology, routing: Routing, router: Device) -> str:
    """Return the configuration of a router that peers with its neighbours, and with any node or host on one of its switches."""
    families = ("ipv4", "ipv6") if routing.has_ipv6 else ("ipv4",)
    lines = [f"router id {topology.address(router.name)};", "log stderr all;", "protocol device { }", "protocol bfd { }"]
    beyond_bgp = [path for path in routing.paths(router) if not path.hops[0].neighbour.asn]
    for family in families:
        lines += [
            f"protocol direct {{ {family}; check link on; }}",
            f"protocol kernel {{ {family} {{ export where source != RTS_DEVICE; }}; merge paths on limit 255; }}",
            f"protocol static {{ {family}; check link on;",
            *(_static_route(path, router.asn) for path in beyond_bgp if (":" in path.destination) == (family == "ipv6")),
            "}",
        ]
    lines += [
        f"template bgp lab {{ local as {router.asn}; direct; debug {{ states }};",
        f"  hold time {HOLD}; connect delay time 0; connect retry time 1; error wait time 1, 2;",
        *(f"  {family} {{ import all; export all; next hop self; }};" for family in families),
        "}",
    ]
    for hop in routing.neighbours(router.name):
        if hop.neighbour.asn:
            name = f"{hop.neighbour.name[:40]}:{hop.gateway}"  # bird's names have at most 64 characters
            lines.append(f"protocol bgp '{name}' from lab {{ neighbor {hop.gateway} as {hop.neighbour.asn}; }}")
    for link in topology.links_of(router.name):
        end = link.end(router.name)
        for address in map(ip_interface, end.addresses if link.peer(router.name).bridge else ()):
            name = f"nodes_{end.name}_v{address.version}"
            lines.append(f'protocol bgp {name} from lab {{ neighbor range {address.network} external; dynamic name "{name}_"; bfd on; }}')
    return "\n".join(lines) + "\n"


def _static_route(path: Path, asn: int) -> str:
    """The AS path counts the routers beyond, too. Otherwise BGP could prefer a longer way, which a static router may send back."""
    gateways = " ".join(f"via {hop.gateway}" for hop in path.hops)
    return f"  route {path.destination} {gateways} {{ {f'bgp_path.prepend({asn}); ' * path.length}}};"
