"""The cloud Compute Engine, as the engine and the controllers ask for it."""

import uuid
from collections.abc import Collection, Hashable, Mapping, Sequence

from moorings_cloud.engine.access import covers, source_ranges
from moorings_cloud.engine.errors import AccessDenied, CloudError, InvalidConfiguration
from moorings_cloud.engine.intents import Intent
from moorings_cloud.engine.model import Observed, Resource, ResourceKey
from moorings_cloud.engine.provider import ClusterView, Instance, Provider, Quota, ResourceType
from moorings_core.base.log import get_logger
from moorings_core.ports.objects import Object, name_of

from .alias_ranges import AliasRanges
from .annotations import CLASSES, is_internal, options_of, warnings_of
from .api import Api, Request, start_of
from .facts import Facts, read_facts
from .frontends import Frontends
from .instance_groups import NAMES_A_FILTER, InstanceGroups
from .instances import FIELDS, filters_for, instance_of
from .kinds import BACKEND_SERVICE, FIREWALL, HEALTH_CHECK, ROUTE
from .load_balancer import build_load_balancer
from .machine_checks import mismatch
from .paths import Json, last, machine_of, path_of
from .pod_network import CANNOT_FORWARD, NODE_CLOSED, TUNNEL_CLOSED, admits_pods, admits_udp
from .pod_network import FIELDS as POD_FIELDS
from .resources import JsonResources
from .routes import build_pod_firewalls, build_routes, range_without_rule_to_nodes
from .settings import Settings
from .shared import build_shared, families_of, member_of, unusual_port

log = get_logger(__name__)
COUNTED = frozenset(
    [
        "FORWARDING_RULES",
        "EXTERNAL_NETWORK_LB_FORWARDING_RULES",
        "BACKEND_SERVICES",
        "HEALTH_CHECKS",
        "INSTANCE_GROUPS",
        "STATIC_ADDRESSES",
        "IN_USE_ADDRESSES",
        "FIREWALLS",
        "ROUTES",
        "INSTANCES",
        "CPUS",
        "DISKS_TOTAL_GB",
        "SSD_TOTAL_GB",
        "SNAPSHOTS",
    ]
)
"""The quotas that load balancers, routes, machines and disks count towards"""


class GceProvider(Provider):
    """One region of a project. Nothing is asked, and Google's client is not imported, before the first call."""

    name = "gce"
    load_balancer_class = "moorings.dev/gce"
    other_classes = frozenset(CLASSES)
    """Classes of upstream's controllers, which are served where these do not run"""

    def __init__(self, settings: Settings, cluster: str, api: Api | None = None) -> None:
        self._settings, self._api = settings, api or Api(settings)
        regional = {"project": settings.project, "region": settings.region}
        network = {"project": settings.network_project}
        self.types: Mapping[str, ResourceType] = {
            "instance-group": InstanceGroups(self._api, cluster, settings.project, settings.region),
            "health-check": JsonResources(self._api, cluster, HEALTH_CHECK, regional),
            "backend-service": JsonResources(self._api, cluster, BACKEND_SERVICE, regional),
            "frontend": Frontends(self._api, cluster, settings.region),
            "firewall": JsonResources(self._api, cluster, FIREWALL, network, optional=not settings.firewalls),
            "route": JsonResources(self._api, cluster, ROUTE, network, optional=not (settings.firewalls and settings.makes_routes)),
            "alias-range": AliasRanges(self._api, settings),
        }

    def read_facts(self) -> Facts:
        """Return the reserved addresses and the subnetworks of the region."""
        region, host = self._settings.region, self._settings.network_project
        addresses = self._api.list_all("addresses", region=region)
        return read_facts(addresses, self._api.list_all("subnetworks", project=host, region=region), self._settings.network)

    def load_balancer(self, service: Object, view: ClusterView) -> Sequence[Resource]:
        """Return the resources of a Service. Raises CloudError."""
        return build_load_balancer(self._settings, service, view)

    def closure(self, service: Object, observed: Sequence[Observed], view: ClusterView) -> Mapping[ResourceKey, Resource | None]:
        """Return the firewall rules and frontends to delete because they admit clients that the Service excludes."""
        return {resource.key: None for resource in too_open(self._settings, service, observed)}

    def shared(self, services: Sequence[Object], view: ClusterView) -> Sequence[Resource]:
        """Return the groups of machines, their health check and its firewall."""
        return build_shared(self._settings, services, view.nodes, view.cluster)

    def sharing_key(self, service: Object) -> Hashable:
        """Return what `shared` needs to know of a Service."""
        return (*sorted(families_of(service)), unusual_port(service))

    def node_kind(self, node: Object, view: ClusterView) -> Hashable:
        """Return a node's zone: load balancers name an instance group for each."""
        member = member_of(self._settings, node)
        return member.zone if member else None

    def routes(self, nodes: Sequence[Object], view: ClusterView) -> Sequence[Resource]:
        """Return a route or an alias range for each pod range, and the firewall rules that admit pods."""
        return [*build_routes(self._settings, nodes, view.cluster), *build_pod_firewalls(self._settings, nodes, view.cluster)]

    def routes_of(self, node: Object, view: ClusterView) -> Sequence[Resource]:
        """Return the routes of one node."""
        return build_routes(self._settings, [node], view.cluster)

    def unroutable(self, nodes: Sequence[Object]) -> Mapping[str, str]:
        """Return the nodes whose machines can't forward. Google accepts routes to them, and drops the packets."""
        machines = self._machines_by_node(nodes) if self._settings.makes_routes else {}
        return {name: CANNOT_FORWARD.format(name=machine["name"]) for name, machine in machines.items() if not machine.get("canIpForward")}

    def mismatched(self, nodes: Sequence[Object]) -> Mapping[str, str]:
        """Return the nodes whose machines are in another network, or lack the tags of the firewall rules."""
        return {name: reason for name, machine in self._machines_by_node(nodes).items() if (reason := mismatch(self._settings, machine))}

    def network_warnings(self, nodes: Sequence[Object], peers: Sequence[Object]) -> Mapping[str, str]:
        """Return the nodes that the tunnel of a peer, or routed pods, can't reach; none if the firewall rules may not be read."""
        settings = self._settings
        pods = range_without_rule_to_nodes(settings)
        if not settings.tunnel_port and not pods:
            return {}
        try:
            rules = self._api.list_all("firewalls", project=settings.network_project, filter=f'network eq ".*/{last(settings.network)}"')
        except AccessDenied:
            return {}
        if pods:
            targets = self._machines_by_node(nodes)
            closed = {name: target for name, target in targets.items() if not admits_pods(rules, pods, target)}
            return {name: NODE_CLOSED.format(name=target["name"], pods=pods) for name, target in closed.items()}
        machines = self._machines_by_node([*nodes, *peers])
        sources = [machines[name] for peer in peers if (name := name_of(peer)) in machines]
        return {
            name: TUNNEL_CLOSED.format(port=settings.tunnel_port, peer=source["name"], name=target["name"])
            for node in nodes
            if (target := machines.get(name := name_of(node)))
            for source in sources
            if source is not target and not admits_udp(rules, source, target, settings.tunnel_port)
        }

    def _machines_by_node(self, nodes: Sequence[Object]) -> Mapping[str, Json]:
        ids = {name_of(node): node["spec"].get("providerID") or "" for node in nodes}
        filters = [{"filter": text} for text in filters_for(list(ids.values()), ())] if len(ids) <= NAMES_A_FILTER else [{}]
        listed = {path_of(machine["selfLink"]): machine for query in filters for machine in self._api.machines(POD_FIELDS, **query).items}
        paths = {name: machine.path for name, provider_id in ids.items() if (machine := machine_of(provider_id))}
        return {name: listed[path] for name, path in paths.items() if path in listed}

    def ingress(self, service: Object, observed: Sequence[Observed]) -> Sequence[Object]:
        """Return the addresses of a Service in the order of its families, none before all of them are there.

        A Service that prefers both families is content with what the network has.
        """
        scheme = "INTERNAL" if options_of(service).internal else "EXTERNAL"
        found = {
            each.spec["ipVersion"]: each.outputs["address"]
            for each in observed
            if each.type == "frontend" and each.spec["scheme"] == scheme and each.outputs.get("address")
        }
        wanted = [found.get(family.upper()) for family in families_of(service)]
        if service["spec"].get("ipFamilyPolicy") == "PreferDualStack":
            wanted = [each for each in wanted if each]
        return [{"ip": address, "ipMode": "VIP"} for address in wanted] if all(wanted) else ()

    def warnings(self, service: Object) -> Sequence[str]:
        """Return what a Service asks for and does not get here."""
        return warnings_of(service)

    def instances(self) -> Sequence[Instance]:
        """Return the machines of the project: a Node may be in another region. Zones that can't be listed are left out."""
        return [instance_of(each) for each in self._api.machines(FIELDS).items]

    def instances_of(self, provider_ids: Sequence[str], names: Sequence[str]) -> Sequence[Instance]:
        """Return some machines of the project, from instances.aggregatedList filtered by `name` or `hostname`."""
        filters = filters_for(provider_ids, names)
        return [instance_of(each) for text in filters for each in self._api.machines(FIELDS, filter=text).items]

    def existing(self, provider_ids: Sequence[str]) -> Collection[str]:
        """Return those of these machines that exist, or may exist in a zone that can't be listed."""
        listing = self._api.machines("selfLink")
        paths = {path_of(instance["selfLink"]) for instance in listing.items}
        machines = {provider_id: machine for provider_id in provider_ids if (machine := machine_of(provider_id))}
        return [name for name, machine in machines.items() if machine.path in paths or machine.zone in listing.unreachable]

    def start_machine(self, provider_id: str) -> None:
        """Start a stopped machine; one that runs stays as it is. Raises CloudError."""
        machine = machine_of(provider_id)
        if machine is None:
            raise InvalidConfiguration(f"{provider_id} is no machine of Compute Engine")
        self._api.write("instances", "start", Request(str(uuid.uuid4())), project=machine.project, zone=machine.zone, instance=machine.name)

    def settle(self, intents: Sequence[Intent]) -> None:
        """Wait for operations that an earlier process has begun. How they end is seen in what exists then."""
        starts = {start_of(each.token) for each in intents}
        for project in {self._settings.project, self._settings.network_project}:
            for operation in self._running(project):
                if str(operation.get("clientOperationId") or "")[:-2] in starts:
                    self._finish(operation, project)

    def _running(self, project: str) -> Sequence[Json]:
        """The host project of a shared VPC that others manage may refuse this, and then has no operations of ours either."""
        try:
            return self._api.reachable("global_operations", project=project, filter="status != DONE").items
        except AccessDenied:
            if project == self._settings.project or self._settings.firewalls:
                raise
            return ()

    def _finish(self, operation: Json, project: str) -> None:
        try:
            self._api.finish(operation, project)
        except CloudError as error:
            log.info("operation of an earlier process failed", operation=operation["name"], error=str(error))

    def quotas(self) -> Sequence[Quota]:
        """Return the quotas of the region and of the project."""
        region, project = self._settings.region, self._settings.project
        found = [(region, self._api.get("regions", region=region)), ("global", self._api.get("projects", project=project))]
        return [
            Quota(each["metric"], float(each.get("limit") or 0), float(each.get("usage") or 0), scope)
            for scope, answer in found
            for each in (answer or {}).get("quotas") or ()
            if each["metric"] in COUNTED
        ]


def too_open(settings: Settings, service: Object, observed: Sequence[Observed]) -> list[Observed]:
    """Return what to delete so that no excluded client gets in: firewall rules where that is enough, since the address then stays."""
    firewalls = [resource for resource in observed if resource.type == "firewall"]
    frontends = [resource for resource in observed if resource.type == "frontend"]
    try:
        ranges = source_ranges(service)
        internal = is_internal(service)
    except InvalidConfiguration:
        return firewalls if settings.firewalls else frontends
    public = [frontend for frontend in frontends if internal and frontend.spec["scheme"] == "EXTERNAL"]
    return public + [firewall for firewall in firewalls if ranges and not covers(ranges, firewall.spec["sourceRanges"])]
