"""What all load balancers of a cluster share: a group of machines in each zone, the health check of nodes, and its firewall. Pure."""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from functools import lru_cache, partial

from moorings_cloud.engine.members import Member, MemberRule
from moorings_cloud.engine.model import Reference, Resource
from moorings_cloud.engine.names import name_of
from moorings_core.ports.objects import Object

from .paths import machine_of
from .settings import Settings

STACK = "cluster"
# Where the proxy of each node says whether it takes traffic
NODE_PORT = 10256
NODE_PATH = "/healthz"

HEALTH_PORTS = range(30_000, 32_768)
"""healthCheckNodePorts are from here, unless the API server was given another range"""
PROBES = {
    "IPv4": ("130.211.0.0/22", "209.85.152.0/22", "209.85.204.0/22", "35.191.0.0/16"),
    "IPv6": ("2600:1901:8001::/48", "2600:2d00:1:b029::/64"),
}
"""Whence health checks come. Source: https://cloud.google.com/load-balancing/docs/health-checks#firewall_rules"""
MOST = 1000
"""Machines in a group. Source: maxInstancesPerInstanceGroup of k8s.io/cloud-provider-gcp"""
CHECK = {"interval": 8, "timeout": 1, "healthy": 1, "unhealthy": 3}


def build_shared(settings: Settings, services: Sequence[Object], nodes: Sequence[Object], cluster: str) -> Sequence[Resource]:
    """Return the shared resources, none without Services."""
    if not services:
        return ()
    groups = _groups(settings, nodes, cluster)
    check = Resource("health-check", _name(cluster, "nodes"), STACK, CHECK | {"port": NODE_PORT, "path": NODE_PATH})
    families = sorted({family for service in services for family in families_of(service)}) if settings.firewalls else ()
    return [
        *groups,
        check,
        *(_firewall(settings, family, sorted(filter(None, map(unusual_port, services))), cluster) for family in families),
    ]


def group_references(settings: Settings, nodes: Sequence[Object], cluster: str) -> list[Reference]:
    """Return the groups of machines."""
    return [Reference(*each.key) for each in _groups(settings, nodes, cluster)]


def node_check(cluster: str) -> Reference:
    """Return the health check of nodes."""
    return Reference("health-check", _name(cluster, "nodes"))


def families_of(service: Object) -> Sequence[str]:
    """Return the address families of a Service."""
    return service["spec"].get("ipFamilies") or ["IPv4"]


def unusual_port(service: Object) -> int:
    """Return a Service's healthCheckNodePort where the firewall does not let all of its range through anyway, else 0."""
    port = int(service["spec"].get("healthCheckNodePort") or 0)
    return 0 if port in HEALTH_PORTS else port


class _Nodes:
    """Nodes that are the same only if they are the same tuple."""

    def __init__(self, nodes: Iterable[Object]) -> None:
        self.nodes = tuple(nodes)  # of a tuple, that is the same one

    def __hash__(self) -> int:
        return id(self.nodes)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _Nodes) and self.nodes is other.nodes


def _groups(settings: Settings, nodes: Iterable[Object], cluster: str) -> Sequence[Resource]:
    """Return the groups. Of too many machines in a zone the same ones are left out, whatever comes and goes."""
    return _grouped(settings, _Nodes(nodes), cluster)


@lru_cache(maxsize=2)
def _grouped(settings: Settings, given: _Nodes, cluster: str) -> Sequence[Resource]:
    """Return the same, once for all Services: there may be thousands of them, and of nodes."""
    zones = defaultdict[str, list[Object]](list)
    for node in given.nodes:
        if member := member_of(settings, node):
            zones[member.zone].append(node)
    return [_group(settings, zone, zones[zone], cluster) for zone in sorted(zones)]


def _group(settings: Settings, zone: str, nodes: Sequence[Object], cluster: str) -> Resource:
    rule = MemberRule("instances", partial(_member_in, settings, zone), MOST)
    return Resource("instance-group", f"{zone}/{_name(cluster, 'nodes')}", STACK, {"instances": rule.select(nodes)}, rule)


def member_of(settings: Settings, node: Object) -> Member | None:
    """Return a node's machine. A load balancer takes those of its own region only: one from elsewhere would keep all others out."""
    machine = machine_of(node["spec"].get("providerID") or "")
    if machine and machine.project == settings.project and machine.zone.rpartition("-")[0] == settings.region:
        return Member(machine.name, machine.zone)
    return None


def _member_in(settings: Settings, zone: str, node: Object) -> Member | None:
    member = member_of(settings, node)
    return member if member and member.zone == zone else None


def _name(cluster: str, *words: str) -> str:
    return name_of(*words, facts=[cluster], limit=63)


def _firewall(settings: Settings, family: str, ports: Sequence[int], cluster: str) -> Resource:
    usual = f"{HEALTH_PORTS[0]}-{HEALTH_PORTS[-1]}"
    spec = {
        "network": settings.network,
        "priority": 1000,
        "allowed": [f"TCP:{','.join([str(NODE_PORT), usual, *map(str, ports)])}"],
        "sourceRanges": list(PROBES[family]),
    }
    name = name_of("health", family, facts=[cluster, settings.network, settings.node_tags], limit=63)
    return Resource("firewall", name, STACK, spec | ({"targetTags": list(settings.node_tags)} if settings.node_tags else {}))
