"""Which clients a Service admits to its load balancer. Pure. Source: Kubernetes, pkg/api/v1/service, GetLoadBalancerSourceRanges."""

from moorings_core.base.addresses import Network, parse_network
from moorings_core.ports.objects import Object

ANNOTATION = "service.beta.kubernetes.io/load-balancer-source-ranges"


def requested_ranges(service: Object) -> list[str]:
    """Return the entries of the field, or else of the annotation, as written. A trailing comma makes an empty, invalid entry."""
    annotation = (service.get("metadata", {}).get("annotations") or {}).get(ANNOTATION, "").strip()
    return service.get("spec", {}).get("loadBalancerSourceRanges") or (annotation.split(",") if annotation else [])


def source_networks(service: Object) -> list[Network]:
    """Return the ranges; an empty list admits everyone. Raises ValueError if any is invalid: the caller then admits nobody."""
    networks = []
    for text in requested_ranges(service):
        if (network := parse_network(text.strip())) is None:
            raise ValueError(f"{text[:60]!r} is not a CIDR range")
        networks.append(network)
    return networks
