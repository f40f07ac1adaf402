"""Refuses a lab's topology that can't be built or can't work, with the line of the entry that is to change. Pure."""

from collections import Counter
from collections.abc import Iterator
from ipaddress import ip_network

from moorings_core.base import limits
from moorings_core.ports.cluster import ClusterConfig, LabNode
from moorings_core.ports.topology import MACHINE, MAIN_SWITCH, NODES_ASN, TopologyConfig

from .errors import ConfigError, combine_errors
from .yaml_reader import Cursor, suggest

IPV6_MTU = 1280
"""Linux removes the IPv6 addresses of an interface with less. Source: RFC 8200, section 5"""


def check(config: ClusterConfig, lab: Cursor) -> None:
    """Raise ConfigError with the errors of the first check that finds any: each relies on those before it."""
    for find_errors in (_sizes, _names, _references, _links, _routers, _switches, _connections, _ipv6_mtus):
        if errors := list(find_errors(config, lab)):
            raise combine_errors(errors)


def placement_problem(node: LabNode, topology: TopologyConfig) -> str:
    """Return why a node or host can't be on its switches, "" if it can."""
    known = [switch.name for switch in topology.switches]
    first = node.switches[0]
    if topology.device_names and node.name in (MACHINE, MAIN_SWITCH, *topology.device_names):
        return f"the name {node.name!r} is already used by another device"
    for switch in node.switches:
        if switch not in known:
            return f"there is no switch {switch!r}; {suggest(switch, known)}"
    if len(set(node.switches)) < len(node.switches) or len(node.switches) > limits.MAX_LAB_SWITCHES_OF_DEVICE:
        return f"expected at most {limits.MAX_LAB_SWITCHES_OF_DEVICE} switches, each once"
    if topology.switches[known.index(first)].subnet:
        return f"{first} has its own subnet, so only additional interfaces can use it: write [{MAIN_SWITCH}, {first}]"
    if node.roles and first not in _connected(topology):
        return f"no router leads from {first} to the main switch: add one with `switches: [{MAIN_SWITCH}, {first}]`"
    if ("server" in node.roles or node.ports) and first in _behind_nat(topology):
        return f"{first} is behind NAT, where this machine reaches neither a server nor a published port"
    return ""


def _sizes(config: ClusterConfig, lab: Cursor) -> Iterator[ConfigError]:
    topology = config.lab.topology
    for field, what, count, limit in (
        ("switches", "switches", len(topology.switches), limits.MAX_LAB_SWITCHES),
        ("routers", "routers", len(topology.routers), limits.MAX_LAB_ROUTERS),
        ("links", "links between routers", len(topology.router_links), limits.MAX_LAB_ROUTER_LINKS),
    ):
        if count > limit:
            yield lab.at(field).fail(f"a lab has at most {limit} {what}, but including racks and sites this one has {count}")
    if config.lab.subnet and ip_network(config.lab.subnet).prefixlen > topology.prefix_length:
        yield lab.at("subnet").fail(f"this topology needs a /{topology.prefix_length}: a /24 for each switch, and one for the routers")


def _names(config: ClusterConfig, lab: Cursor) -> Iterator[ConfigError]:
    devices = config.lab.topology.device_names
    if not devices and not _entries(lab, "hosts"):
        return  # releases without topologies accepted any name for a node
    for name, count in Counter([MACHINE, MAIN_SWITCH, *devices, *(node.name for node in config.lab.nodes)]).items():
        if count > 1:
            yield _entry_of(lab, name).fail(f"the name {name!r} is already used by another device")


def _references(config: ClusterConfig, lab: Cursor) -> Iterator[ConfigError]:
    known = [switch.name for switch in config.lab.topology.switches]
    for entry in _entries(lab, "routers", "nodes", "hosts"):
        for switch in _entries(entry, "switches"):
            if switch.value() not in known:
                yield switch.fail(f"there is no switch {switch.value()!r}; {suggest(switch.value(), known)}")


def _links(config: ClusterConfig, lab: Cursor) -> Iterator[ConfigError]:
    topology = config.lab.topology
    routers = {router.name: router.switches for router in topology.routers}
    attached = routers | {node.name: node.switches for node in config.lab.nodes}
    known = [*attached, *(switch.name for switch in topology.switches)]
    generated = {frozenset((device, switch)) for device, switches in attached.items() for switch in switches}
    seen: set[frozenset[str]] = set()
    for entry in _entries(lab, "links"):
        ends = frozenset(entry.at("between").value())
        if unknown := min(ends.difference(known), default=""):
            yield entry.fail(f"there is no node, host, switch or router {unknown!r}; {suggest(unknown, known)}")
        elif ends in seen:
            yield entry.fail("this link is given twice")
        elif ends not in generated and not ends.issubset(routers):
            yield entry.fail("only routers are linked directly: join other devices by naming a switch in their `switches`")
        elif any(
            router.nat and sum(router.name in link.between for link in topology.router_links) > 1
            for router in topology.routers
            if router.name in ends
        ):
            yield entry.fail("a site behind NAT has only its link to border")
        seen.add(ends)


def _routers(config: ClusterConfig, lab: Cursor) -> Iterator[ConfigError]:
    topology = config.lab.topology
    owners = {NODES_ASN: "the nodes"}
    counts = Counter[str]()
    for router in topology.routers:
        entry = _entry_of(lab, router.name)
        if router.asn and owners.setdefault(router.asn, router.name) != router.name:
            yield entry.fail(f"AS {router.asn} is already used by {owners[router.asn]}: each router needs its own")
        for switch in router.switches:
            counts[switch] += 1
            if counts[switch] > limits.MAX_LAB_ROUTERS_OF_SWITCH:
                yield entry.fail(f"{switch} has room for {limits.MAX_LAB_ROUTERS_OF_SWITCH} routers")
            if switch in _behind_nat(topology) and not router.nat:
                yield entry.fail(f"{switch} is behind NAT, and can't have a second router")
            if topology.switches[topology.index_of(switch)].subnet:
                yield entry.fail(f"{switch} has a subnet of its own, which the lab does not route: leave out that subnet")


def _switches(config: ClusterConfig, lab: Cursor) -> Iterator[ConfigError]:
    ranges = [cidr for cidr in (config.lab.subnet, *config.network.pod_cidrs, *config.services.cidrs) if cidr and ":" not in cidr]
    bridges: dict[str, str] = {}
    for switch in config.lab.topology.switches:
        if switch.bridge and bridges.setdefault(switch.bridge, switch.name) != switch.name:
            yield _entry_of(lab, switch.name).fail(f"{bridges[switch.bridge]} has a port to {switch.bridge} already")
        if switch.subnet and switch.name == MAIN_SWITCH:
            yield _entry_of(lab, switch.name).fail("the main switch takes its addresses from lab.subnet")
        elif switch.subnet:
            for cidr in ranges:
                if ip_network(cidr).overlaps(ip_network(switch.subnet)):
                    yield _entry_of(lab, switch.name).fail(f"{switch.subnet} overlaps {cidr}, which this file uses, too")
            ranges.append(switch.subnet)


def _connections(config: ClusterConfig, lab: Cursor) -> Iterator[ConfigError]:
    topology = config.lab.topology
    connected = _connected(topology)
    for router in topology.routers:
        if router.name not in connected:
            yield _entry_of(lab, router.name).fail(
                f"nothing joins {router.name} to the main switch, {MAIN_SWITCH!r}: add a link or a switch"
            )
    for node in config.lab.nodes if topology.device_names else ():
        if problem := placement_problem(node, topology):
            groups = [entry for entry in _entries(lab, "nodes") if entry.value().get("switches") == list(node.switches)]
            yield _entry_of(lab, node.name, groups[0] if groups else None).fail(problem)


def _ipv6_mtus(config: ClusterConfig, lab: Cursor) -> Iterator[ConfigError]:
    for value in lab.leaves() if config.has_lab_ipv6 else ():
        is_mtu = value.path.endswith(".link.mtu") or (value.path.startswith("lab.links[") and value.path.endswith(".mtu"))
        if is_mtu and isinstance(value.value(), int) and value.value() < IPV6_MTU:
            yield value.fail(f"IPv6 needs an MTU of at least {IPV6_MTU}")


def _connected(topology: TopologyConfig) -> set[str]:
    """Return the switches and routers that have a path to the main switch."""
    groups = [*({router.name, *router.switches} for router in topology.routers), *(set(link.between) for link in topology.router_links)]
    reached = {MAIN_SWITCH}
    while more := {name for group in groups if group & reached for name in group} - reached:
        reached |= more
    return reached


def _behind_nat(topology: TopologyConfig) -> set[str]:
    return {switch for router in topology.routers if router.nat for switch in router.switches}


def _entries(parent: Cursor, *fields: str) -> list[Cursor]:
    return [entry for field, cursor in parent.fields().items() if field in fields for entry in cursor.items()]


def _entry_of(lab: Cursor, name: str, otherwise: Cursor | None = None) -> Cursor:
    """Return the last entry with a name; generated devices have none."""
    entries = _entries(lab, "sites", "switches", "routers", "nodes", "hosts")
    named = (entry for entry in reversed(entries) if "name" in entry.fields() and entry.at("name").value() == name)
    return next(named, otherwise or lab.at("nodes"))
