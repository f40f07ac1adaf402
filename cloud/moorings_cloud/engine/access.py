"""Which clients a Service admits to its load balancer, in any cloud. Pure."""

from collections.abc import Collection
from ipaddress import IPv4Network, IPv6Network, collapse_addresses, ip_network

from moorings_core.base.component_helpers.source_ranges import source_networks
from moorings_core.ports.objects import Object, annotations_of

from .errors import InvalidConfiguration

INTERNAL_ANNOTATIONS = (
    "networking.gke.io/load-balancer-type",
    "cloud.google.com/load-balancer-type",
    "service.beta.kubernetes.io/aws-load-balancer-scheme",
    "service.beta.kubernetes.io/aws-load-balancer-internal",
    "service.beta.kubernetes.io/azure-load-balancer-internal",
)
PUBLIC_VALUES = ("", "false", "external", "internet-facing")


def source_ranges(service: Object) -> list[str]:
    """Return the ranges of the spec, or else of the annotation; an empty list admits everyone. Raises InvalidConfiguration."""
    try:
        return list(map(str, source_networks(service)))
    except ValueError as error:
        raise InvalidConfiguration(f"loadBalancerSourceRanges: {error} such as 10.0.0.0/8") from None


def is_restrictive(ranges: Collection[str]) -> bool:
    """Whether ranges exclude anyone. Many charts write 0.0.0.0/0 by default."""
    return any(ip_network(text, strict=False).prefixlen for text in ranges)


def covers(ranges: Collection[str], sources: Collection[str]) -> bool:
    """Whether every address of `sources` is in one of `ranges`."""
    return _merged(ranges) == _merged([*ranges, *sources])


def _merged(ranges: Collection[str]) -> list[object]:
    networks = [ip_network(text, strict=False) for text in ranges]
    ipv4 = collapse_addresses(network for network in networks if isinstance(network, IPv4Network))
    ipv6 = collapse_addresses(network for network in networks if isinstance(network, IPv6Network))
    return [*ipv4, *ipv6]


def refuse_foreign_internal(service: Object, advice: str) -> None:
    """Raise InvalidConfiguration if a Service that would be public by default asks another cloud for an internal load balancer."""
    annotations = annotations_of(service)
    for name in INTERNAL_ANNOTATIONS:
        if annotations.get(name, "").strip().lower() not in PUBLIC_VALUES:
            raise InvalidConfiguration(f"annotation {name} asks another cloud for an internal load balancer: {advice}")
