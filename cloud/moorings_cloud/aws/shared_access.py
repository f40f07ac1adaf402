"""What the load balancers of a cluster share: two security groups, and rules that let both reach the nodes. Pure.

`clients` is the group of load balancers that are open to everyone. It has the ports of all Services; each load balancer listens to its own
only. Others have a group of their own for their clients, and `nodes`, which lets nobody in. So most Services make no group, wait for none
to be free when they go, and change no rule of the nodes. Both are always there: a Service that becomes open, loses no packet.
"""

from collections import Counter
from collections.abc import Collection, Sequence
from typing import Literal, NamedTuple

from moorings_cloud.engine.model import Reference, Resource
from moorings_cloud.engine.names import name_of
from moorings_cloud.engine.provider import ClusterView
from moorings_core.base.component_helpers.source_ranges import requested_ranges
from moorings_core.ports.objects import Object

from .annotations import AWS, Annotations
from .facts import Facts
from .health import CHECK, PROXY_PORT
from .instances import instance_id
from .rules import Span, client_rules, spans
from .tags import cluster_tag

STACK = "cluster"
MOST_PORTS = 10
"""Ranges of ports that a node's group gets at most for each protocol: it has 60 rules, and others need theirs"""
EVERYONE = "0.0.0.0/0"
EVERYONE_IPV6 = "::/0"
Group = Literal["clients", "nodes"]


class Need(NamedTuple):
    """What a Service needs of what is shared: a port for its clients, a port of nodes outside of the range for Services, or IPv6."""

    what: Literal["clients", "nodes", "ipv6"]
    protocol: str = ""
    port: int = 0


def group_name(name: str, cluster: str, group: Group) -> str:
    """Return the name of a shared group. name, cluster: the cluster's name and UID."""
    return name_of(name, group, facts=[cluster], limit=100)


def shared_group(view: ClusterView, group: Group) -> str:
    """Return the same for the cluster of a view."""
    return group_name(view.name, view.cluster, group)


def is_open(service: Object, notes: Annotations) -> bool:
    """Return whether everyone may be a client, as far as the Service says."""
    limited = (f"{AWS}security-groups", f"{AWS}security-group-prefix-lists")
    icmp = notes.text(f"{AWS}enable-icmp-for-path-mtu-discovery") != "off"
    return icmp and not requested_ranges(service) and not any(notes.words(each) for each in limited)


def needs(service: Object, node_ports: Span) -> frozenset[Need]:
    """Return what a Service needs. node_ports: the range that the cluster gives to Services."""
    notes, ports = Annotations(service), service["spec"].get("ports") or ()
    found = {Need("clients", _protocol(each), each["port"]) for each in ports}
    if "IPv6" in (service["spec"].get("ipFamilies") or ()) or notes.text(f"{AWS}ip-address-type") == "dualstack":
        found.add(Need("ipv6"))
    check = notes.text(CHECK + "port")
    reached = {("tcp", int(check))} if check.isdecimal() and len(check) <= 5 and 0 < int(check) <= 65535 else set()
    reached |= {(_protocol(each), each["nodePort"]) for each in ports if each.get("nodePort")}
    return frozenset(found | {Need("nodes", *each) for each in reached if not node_ports[0] <= each[1] <= node_ports[1]})


def shared(services: Sequence[Object], view: ClusterView, facts: Facts, node_ports: Span) -> list[Resource]:
    """Return what these Services share, nothing without any."""
    if not services:
        return []
    needed = frozenset[Need]().union(*(needs(each, node_ports) for each in services))
    clients, reached = ([(each.protocol, each.port) for each in needed if each.what == what] for what in ("clients", "nodes"))
    everyone = [EVERYONE, EVERYONE_IPV6] if Need("ipv6") in needed else [EVERYONE]
    groups = {shared_group(view, "clients"): client_rules(clients, everyone), shared_group(view, "nodes"): []}
    made = [Resource("security-group", name, STACK, {"vpc": facts.vpc, "rules": rules, "tags": {}}) for name, rules in groups.items()]
    access = {"sources": {name: Reference("security-group", name) for name in groups}, "rules": _reached(reached, node_ports)}
    return made + [Resource("node-access", group, STACK, access) for group in node_groups(view, facts)]


def node_groups(view: ClusterView, facts: Facts) -> list[str]:
    """Return the fewest groups so that each node has one of them; those with the cluster's tag come first."""
    machines = [facts.machines[each] for each in map(instance_id, view.nodes) if each in facts.machines]
    open_ones = {each.id: set(each.groups) for each in machines if each.groups}
    chosen: list[str] = []
    while open_ones:
        count = Counter(group for groups in open_ones.values() for group in groups)
        best = min(count, key=lambda each: (cluster_tag(view.name) not in facts.groups.get(each, {}), -count[each], each))
        chosen.append(best)
        open_ones = {each: groups for each, groups in open_ones.items() if best not in groups}
    return sorted(chosen)


def _protocol(port: Object) -> str:
    return str(port.get("protocol") or "TCP").lower()


def _reached(others: Collection[tuple[str, int]], node_ports: Span) -> list[str]:
    """Return what load balancers may reach on nodes, as "tcp 30000-32767"."""
    found = ["icmp 3-4"]
    for name in ("tcp", "udp"):
        ports = {port for each, port in others if each == name} | ({int(PROXY_PORT)} if name == "tcp" else set())
        for first, last in spans([node_ports, *((port, port) for port in ports)], MOST_PORTS):
            found.append(f"{name} {first}-{last}" if first != last else f"{name} {first}")
    return sorted(found)
