"""How the network learns where pod ranges are: a route for each, or alias ranges of the machines. Pure."""

import ipaddress
from collections.abc import Sequence

from moorings_cloud.engine.model import Resource
from moorings_cloud.engine.names import name_of
from moorings_core.ports.objects import Object
from moorings_core.ports.ranges import routed_ranges

from .alias_ranges import STACK
from .paths import machine_of
from .settings import Settings

PRIORITY = 1000


def build_routes(settings: Settings, nodes: Sequence[Object], cluster: str) -> Sequence[Resource]:
    """Return the resources for the nodes that have a machine and a pod range."""
    if settings.routes == "none":
        return ()
    build = _aliases if settings.pod_range else _routes
    return [resource for node in nodes for resource in build(settings, node, cluster)]


def build_pod_firewalls(settings: Settings, nodes: Sequence[Object], cluster: str) -> Sequence[Resource]:
    """Return a rule for each of the cluster's pod ranges that these nodes use: Google drops routed packets that no rule admits.

    Without `nodeTags` it would hold for every machine of the network, so it then admits only packets to pods.
    """
    if not settings.firewalls or settings.routes == "none":
        return ()
    rules = []
    for cidr in map(ipaddress.ip_network, settings.pod_cidrs):
        if any(cidr.overlaps(ipaddress.ip_network(own)) for node in nodes for own in _ranges(node)):
            limit = {"targetTags": list(settings.node_tags)} if settings.node_tags else {"destinationRanges": [str(cidr)]}
            spec = {"network": settings.network, "priority": PRIORITY, "allowed": ["ALL:all"], "sourceRanges": [str(cidr)], **limit}
            name = name_of("from-pods", facts=[cluster, settings.network, settings.node_tags, str(cidr)], limit=63)
            rules.append(Resource("firewall", name, STACK, spec))
    return rules


def range_without_rule_to_nodes(settings: Settings) -> str:
    """Return the IPv4 range of routed pods if `build_pod_firewalls` does not admit them to the nodes' own addresses; otherwise nothing."""
    is_routed = settings.routes != "none" and not settings.tunnel_port
    if not is_routed or (settings.firewalls and settings.node_tags):
        return ""
    return next((cidr for cidr in settings.pod_cidrs if ":" not in cidr), "")


def _ranges(node: Object) -> list[str]:
    return [str(ipaddress.ip_network(each)) for each in routed_ranges(node)]


def _aliases(settings: Settings, node: Object, cluster: str) -> list[Resource]:
    machine, ranges = machine_of(node["spec"].get("providerID") or ""), [each for each in _ranges(node) if ":" not in each]
    if machine is None or not ranges:
        return []
    return [Resource("alias-range", f"{machine.zone}/{machine.name}", STACK, {"ranges": sorted(ranges)})]


def _routes(settings: Settings, node: Object, cluster: str) -> list[Resource]:
    """A range keeps its name when it moves to another node: two routes for it would each get half of the packets."""
    machine = machine_of(node["spec"].get("providerID") or "")
    if machine is None:
        return []
    common = {"network": settings.network, "nextHopInstance": machine.path, "priority": PRIORITY}
    return [
        Resource("route", name_of("pods", each, facts=[cluster, each], limit=63), STACK, common | {"destRange": each})
        for each in _ranges(node)
    ]
