"""The load balancer of a Service: a backend service, a frontend and a firewall for each address family. Pure.

Names have the Service's UID in them, and whether the load balancer is internal: another one is complete before the old one goes.
"""

from collections.abc import Sequence
from typing import Any

from moorings_cloud.engine.access import source_ranges
from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_cloud.engine.model import Reference, Resource
from moorings_cloud.engine.names import name_of
from moorings_cloud.engine.provider import ClusterView
from moorings_core.ports.objects import Object

from .annotations import Options, options_of
from .facts import Address, Facts
from .paths import plain_range
from .ports import EVERYTHING, allowed, forwarded, ports_by_protocol
from .settings import Settings
from .shared import families_of, group_references, node_check

ROOM = 55
"""Characters of a frontend's name: its rules have seven more"""
LOCAL_CHECK = {"interval": 3, "timeout": 1, "healthy": 1, "unhealthy": 2, "path": "/healthz"}
"""Quicker than that of nodes: it follows the pods of one Service"""
EVERYWHERE = {"IPv4": "0.0.0.0/0", "IPv6": "::/0"}


def build_load_balancer(settings: Settings, service: Object, view: ClusterView) -> Sequence[Resource]:
    """Return the resources of a Service. Raises CloudError."""
    return _Builder(settings, service, view).build()


class _Builder:
    def __init__(self, settings: Settings, service: Object, view: ClusterView) -> None:
        self._settings, self._service, self._view = settings, service, view
        self._facts: Facts = view.facts or Facts()
        self._options: Options = options_of(service)
        self._ports = ports_by_protocol(service["spec"]["ports"])
        metadata = service["metadata"]
        self._stack = f"{metadata['namespace']}/{metadata['name']}"

    def build(self) -> Sequence[Resource]:
        """Return the resources."""
        check = self._check()
        service = self._backend_service(check)
        resources = [*filter(None, [check]), service]
        for family in self._families():
            frontend = self._frontend(family, service)
            resources += [frontend, *self._firewall(family, frontend)]
        return resources

    def _families(self) -> Sequence[str]:
        """Return the address families: where a Service prefers both, IPv4 is enough for a network without IPv6."""
        families = families_of(self._service)
        if self._service["spec"].get("ipFamilyPolicy") == "PreferDualStack" and "IPv4" in families:
            try:
                self._subnetwork("IPv6")
            except InvalidConfiguration:
                return ["IPv4"]
        return families

    def _name(self, *facts: Any, limit: int = 63) -> str:
        metadata = self._service["metadata"]
        identity = [self._view.cluster, metadata.get("uid"), self._scheme]
        return name_of(metadata["namespace"], metadata["name"], facts=[*identity, *facts], limit=limit)

    @property
    def _scheme(self) -> str:
        return "INTERNAL" if self._options.internal else "EXTERNAL"

    def _check(self) -> Resource | None:
        """Return the health check that follows the Service's own pods, None where all nodes serve."""
        port = self._service["spec"].get("healthCheckNodePort")
        if not self._options.local or not port:
            return None
        return Resource("health-check", self._name("check", port), self._stack, LOCAL_CHECK | {"port": int(port)})

    def _backend_service(self, check: Resource | None) -> Resource:
        options = self._options
        spec = {
            "loadBalancingScheme": self._scheme,
            "protocol": "UNSPECIFIED",  # serves rules of all protocols, so that those of a Service can change
            "groups": group_references(self._settings, self._view.nodes, self._view.cluster),
            "healthCheck": Reference(*check.key) if check else node_check(self._view.cluster),
            "sessionAffinity": "CLIENT_IP" if self._service["spec"].get("sessionAffinity") == "ClientIP" else "NONE",
            "drainingSeconds": options.draining,
        }
        if options.internal:
            spec["spillover"] = options.spillover
        else:
            spec |= {"localityLbPolicy": "WEIGHTED_MAGLEV" if options.weighted else "MAGLEV", "affinitySeconds": options.affinity_seconds}
        return Resource("backend-service", self._name("backend"), self._stack, spec)

    def _frontend(self, family: str, service: Resource) -> Resource:
        address, options = self._address(family), self._options
        exact = not options.internal or (address is not None and address.shared)
        spec: dict[str, Any] = {
            "scheme": self._scheme,
            "ipVersion": family.upper(),
            "backendService": Reference(*service.key),
            "rules": forwarded(self._ports) if exact else [EVERYTHING],
            "held": "",
        }
        if options.internal:
            spec["allowGlobalAccess"] = options.global_access
        else:
            spec["networkTier"] = self._tier(family, address)
        if options.internal or family == "IPv6":
            spec["subnetwork"] = self._subnetwork(family)
        spec |= {"address": address.address} if address else {}
        spec |= {"labels": dict(options.labels)} if options.labels is not None else {}
        return Resource("frontend", self._name("frontend", family, limit=ROOM), self._stack, spec)

    def _address(self, family: str) -> Address | None:
        """Return the address that the Service asks for in a family."""
        found: dict[str, Address] = {}
        for each in map(self._facts.address, self._options.addresses):
            own = "IPv6" if ":" in each.address else "IPv4"
            if own in found or own not in families_of(self._service):
                raise InvalidConfiguration(f"address {each.name or each.address} is one {own} address too many for this Service")
            found[own] = each
        address = found.get(family)
        if address and address.name and address.internal != self._options.internal:
            kinds = ("internal", "external") if address.internal else ("external", "internal")
            raise InvalidConfiguration(f"address {address.name} is {kinds[0]}, the load balancer is {kinds[1]}")
        return address

    def _tier(self, family: str, address: Address | None) -> str:
        """Return the network tier: that of a reserved address unless the Service names one."""
        reserved = address.tier if address else ""
        tier = self._options.tier or reserved or "PREMIUM"
        if reserved and tier != reserved:
            raise InvalidConfiguration(
                f"address {address.address if address else ''} is in the tier {reserved}, the Service asks for {tier}"
            )
        if family == "IPv6" and tier != "PREMIUM":
            raise InvalidConfiguration("IPv6 load balancers are in the premium tier only")
        return tier

    def _subnetwork(self, family: str) -> str:
        found = self._facts.subnetwork(self._options.subnetwork or self._settings.subnetwork)
        if family == "IPv6" and found.ipv6 != self._scheme:
            raise InvalidConfiguration(f"{found.path} has no {self._scheme.lower()} IPv6 range, which an IPv6 load balancer needs")
        return found.path

    def _firewall(self, family: str, frontend: Resource) -> list[Resource]:
        """Return what lets clients in; nothing where no range of this family may."""
        sources = self._sources(family)
        if not sources or not self._settings.firewalls:
            return []
        tags = self._settings.node_tags
        spec = {
            "network": self._settings.network,
            "priority": 1000,
            "allowed": allowed(self._ports),
            "sourceRanges": sources,
            "destinationRanges": [Reference(*frontend.key, "range")],
        }
        name = self._name("firewall", family, self._settings.network, tags)
        return [Resource("firewall", name, self._stack, spec | ({"targetTags": list(tags)} if tags else {}))]

    def _sources(self, family: str) -> list[str]:
        ranges = source_ranges(self._service)
        own = {plain_range(each) for each in ranges if (":" in each) == (family == "IPv6")}
        return sorted(own) if ranges else [EVERYWHERE[family]]
