"""What the tunnels `vxlan` and `wireguard` share: the address of the device, and the rules that lead pods' packets for nodes into it."""

from collections.abc import Collection, Sequence
from ipaddress import ip_interface, ip_network

from moorings_cni import routes
from moorings_core.base.addresses import Address, parse_network
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.rtnetlink import Connection, Link, Request, Rule
from moorings_core.kernel.rtnetlink.objects import SCOPE_LINK
from moorings_core.ports.network import Peer


def address_requests(connection: Connection, link: Link, own: Peer) -> list[Request]:
    """Return what gives the device an address: the loose reverse path filter drops all that comes in by a device without one.

    It is the first address of the node's range, which no pod has, of link scope, so that nothing is ever sent from it.
    """
    have = {entry.address: entry.scope for entry in connection.addresses() if entry.link == link.index}
    firsts = [ip_interface(str(ip_network(cidr).network_address)) for cidr in own.pod_cidrs if ":" not in cidr]
    stale = [address for address, scope in have.items() if address.version == 4 and scope == SCOPE_LINK and address not in firsts]
    requests = [rtnetlink.delete_address(link.index, address) for address in stale]  # of a block that is another node's now
    return requests + [rtnetlink.add_address(link.index, first, scope=SCOPE_LINK) for first in firsts if first not in have]


def pod_rules(own: Peer, cluster: Sequence[str], outside: Collection[Address]) -> tuple[Rule, ...]:
    """Return the rules for what pods send: few, however many blocks a node has. Pure.

    outside: addresses of the node's other links. A range of the cluster that has one of them would lead the tunnel into itself.
    """
    mine = [network for text in own.pod_cidrs if (network := parse_network(text))]
    ranges = [network for text in cluster if (network := parse_network(text))]
    free = [c for c in ranges if not any(a in c for a in outside if not any(a in n for n in mine))]
    wide = {next((c for c in free if c.version == n.version and n.subnet_of(c)), n) for n in mine}  # type: ignore[arg-type]
    return tuple(Rule(n, routes.NODES, routes.PRIORITY, routes.PROTOCOL) for n in sorted(wide, key=str))


def delete_unused_rules(connection: Connection) -> None:
    """Delete the rules after a tunnel's device is gone, unless the next tunnel has routes in their table."""
    actual = routes.actual(connection)
    if not any(route.table == routes.NODES for route in actual.routes):
        connection.apply([rtnetlink.delete_rule(rule) for rule in actual.rules])
