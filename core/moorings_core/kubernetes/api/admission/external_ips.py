"""Refuses an update that gives a Service the external IP and port of a Service in another namespace.

The service proxy settles such a conflict in favour of the older Service. Only the API server sees which of them asked first.
"""

from dataclasses import dataclass

from moorings_core.base.addresses import parse_address
from moorings_core.kubernetes.api.access.attributes import forbidden
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.ports.objects import Object, Resource, key_of, labels_of, spec_of

PROXY_NAME = "service.kubernetes.io/service-proxy-name"


@dataclass(frozen=True, slots=True)
class ExternalIpGuard:
    """The guard of a request that writes a Service or its status, which can change labels."""

    cache: WatchCache

    def __call__(self, operation: str, resource: Resource, subresource: str, new: Object | None, old: Object | None) -> None:
        """Raise Forbidden if the update adds a conflict. Existing conflicts don't block other changes."""
        if new is None or old is None or not (addresses := _addresses(new)):
            return
        ports = _ports(new)
        added_addresses = addresses - _addresses(old)
        added_ports = ports - _ports(old)
        if not added_addresses and not added_ports:
            return
        key = key_of(old)
        for stored in self.cache.collection("", "services").select():
            if b'"externalIPs"' not in stored.body:  # saves decoding most Services
                continue
            rival = stored.object
            if key_of(rival).namespace == key.namespace:
                continue
            rival_ports = _ports(rival)
            for address in sorted(addresses & _addresses(rival)):
                if conflicts := rival_ports & (ports if address in added_addresses else added_ports):
                    reason = f"a Service in another namespace uses the external IP {address} with port {min(conflicts)}"
                    raise forbidden("", resource.plural, key.name, f"{reason}; choose another address or port")


def _addresses(service: Object) -> set[str]:
    """Return the external IPs, or none if the proxy ignores the Service."""
    spec = spec_of(service)
    if spec.get("type") == "ExternalName" or spec.get("clusterIP") == "None" or PROXY_NAME in labels_of(service):
        return set()
    return {str(address) for text in spec.get("externalIPs") or () if (address := parse_address(text))}


def _ports(service: Object) -> set[str]:
    return {f"{port.get('port')}/{port.get('protocol') or 'TCP'}" for port in spec_of(service).get("ports") or ()}
