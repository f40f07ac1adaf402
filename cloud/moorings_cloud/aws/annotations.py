"""The annotations of Services that upstream's controllers for AWS know, and what each does here. Pure.

Sources: k8s.io/cloud-provider-aws (pkg/providers/v1/aws.go) and aws-load-balancer-controller (pkg/annotations/constants.go).
"""

from collections.abc import Iterator, Mapping, Sequence

from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_core.ports.objects import Object, annotations_of

PREFIX = "service.beta.kubernetes.io/"
AWS = "aws-load-balancer-"

SERVED = {
    "load-balancer-source-ranges": "ranges of clients, where `spec.loadBalancerSourceRanges` has none",
    "aws-load-balancer-type": "`nlb`, `external`, `nlb-ip`: all create a network load balancer; the last two default to internal",
    "aws-load-balancer-nlb-target-type": "`instance`; `ip` is treated as `instance`, with a warning",
    "aws-load-balancer-name": "its name, at most 32 characters; changing it creates a new load balancer",
    "aws-load-balancer-scheme": "`internet-facing` or `internal`",
    "aws-load-balancer-internal": "`true`: internal. `aws-load-balancer-scheme` takes precedence",
    "aws-load-balancer-ip-address-type": "`ipv4` or `dualstack`; without it, the Service's `ipFamilies` decide",
    "aws-load-balancer-subnets": "ids or Name tags of subnets, one per zone",
    "aws-load-balancer-eip-allocations": "an elastic address for each subnet, in the order of the subnets",
    "aws-load-balancer-private-ipv4-addresses": "an address for each subnet of an internal load balancer",
    "aws-load-balancer-ipv6-addresses": "an IPv6 address for each subnet",
    "aws-load-balancer-security-groups": "ids or Name tags of groups, in place of the group that moorings creates",
    "aws-load-balancer-extra-security-groups": "groups in addition to the one that moorings creates",
    "aws-load-balancer-manage-backend-security-group-rules": "`false`: no rules for your own groups are added to the nodes' group",
    "aws-load-balancer-security-group-prefix-lists": "prefix lists of allowed clients, in addition to the source ranges",
    "aws-load-balancer-inbound-sg-rules-on-private-link-traffic": "`off`: the rules don't apply to PrivateLink traffic",
    "aws-load-balancer-enable-icmp-for-path-mtu-discovery": "`off`: clients can't discover the path's MTU; the default here is on",
    "aws-load-balancer-enable-tcp-udp-listener": "not needed: TCP and UDP on one port always share a listener",
    "aws-load-balancer-ssl-cert": "ARNs of certificates, the default one first: TCP ports get TLS listeners",
    "aws-load-balancer-ssl-ports": "numbers or names of the ports with TLS; `*` or nothing: all TCP ports",
    "aws-load-balancer-ssl-negotiation-policy": "the security policy of TLS listeners; default `ELBSecurityPolicy-TLS13-1-2-2021-06`",
    "aws-load-balancer-mutual-authentication": "JSON: TLS ports whose clients need certificates; trust stores by ARN",
    "aws-load-balancer-alpn-policy": "the ALPN policy of listeners that speak TLS on both sides",
    "aws-load-balancer-backend-protocol": "`ssl` or `https`: TLS to the pods, too, on ports with TLS",
    "aws-load-balancer-healthcheck-protocol": "`tcp`, `http` or `https`",
    "aws-load-balancer-healthcheck-port": "a number, the name of a port of the Service, or `traffic-port`",
    "aws-load-balancer-healthcheck-path": "path for HTTP",
    "aws-load-balancer-healthcheck-success-codes": "such as `200-399`, the default",
    "aws-load-balancer-healthcheck-healthy-threshold": "successes in a row, 2 to 10; default 2",
    "aws-load-balancer-healthcheck-unhealthy-threshold": "failures in a row, 2 to 10; default 2",
    "aws-load-balancer-healthcheck-timeout": "seconds, 2 to 120; default 6",
    "aws-load-balancer-healthcheck-interval": "seconds, 5 to 300; default 10",
    "aws-load-balancer-proxy-protocol": "`*`: targets get the header of proxy protocol 2",
    "aws-load-balancer-proxy-protocol-per-target-group": "ports whose targets get that header",
    "aws-load-balancer-target-group-attributes": "`key=value,…`, any target group attribute",
    "aws-load-balancer-attributes": "`key=value,…`, any load balancer attribute",
    "aws-load-balancer-listener-attributes.": "followed by `TCP-80`: `key=value,…` of one listener",
    "aws-load-balancer-connection-idle-timeout": "seconds, as `tcp.idle_timeout.seconds` of TCP listeners, 60 to 6000",
    "aws-load-balancer-connection-draining-enabled": "`false`: connections end as soon as a node is removed",
    "aws-load-balancer-connection-draining-timeout": "how many seconds connections to a removed node stay open",
    "aws-load-balancer-cross-zone-load-balancing-enabled": "`true`: each zone sends traffic to the nodes of all zones",
    "aws-load-balancer-access-log-enabled": "`true`: access logs in S3",
    "aws-load-balancer-access-log-s3-bucket-name": "their bucket",
    "aws-load-balancer-access-log-s3-bucket-prefix": "their prefix in it",
    "aws-load-balancer-additional-resource-tags": "`key=value,…`, tags for all of the Service's resources",
    "aws-load-balancer-target-node-labels": "`key=value,…`: only nodes with these labels get traffic",
}
"""What each annotation does, as docs/reference/aws.md says it. Those that end in "." are followed by a name"""

NOT_SERVED = {
    "aws-load-balancer-access-log-emit-interval": "network load balancers write logs every 5 minutes",
    "aws-load-balancer-disable-nlb-sg": "every load balancer has a security group",
    "aws-load-balancer-eip-allocations-discovery-tags": "elastic addresses are named by aws-load-balancer-eip-allocations",
    "aws-load-balancer-dual-stack-routing": "IPv4 and IPv6 clients reach the same node ports",
    "aws-load-balancer-enable-prefix-for-ipv6-source-nat": "UDP is served for IPv4 only",
    "aws-load-balancer-source-nat-ipv6-prefixes": "UDP is served for IPv4 only",
    "aws-load-balancer-minimum-load-balancer-capacity": "no capacity is reserved",
    "aws-load-balancer-multi-cluster-target-group": "a target group belongs to one cluster",
    "aws-load-balancer-quic-enabled-ports": "QUIC passes as UDP",
    "aws-load-balancer-quic-enabled-containers": "QUIC passes as UDP",
    "actions.": "a port leads to its own Service only",
}
"""Why an annotation has no effect"""


class Annotations:
    """The annotations of one Service, by their names without the prefix. All raise InvalidConfiguration for values that can't be read."""

    def __init__(self, service: Object) -> None:
        given: Mapping[str, str] = annotations_of(service)
        self._given = {key.removeprefix(PREFIX): str(value) for key, value in given.items() if key.startswith(PREFIX)}

    def __iter__(self) -> Iterator[str]:
        """Yield the names that concern load balancers of AWS."""
        return (name for name in sorted(self._given) if name.startswith((AWS, "actions.")))

    def text(self, name: str, default: str = "") -> str:
        """Return a text."""
        return self._given.get(name, default).strip()

    def choice(self, name: str, choices: Sequence[str], default: str = "") -> str:
        """Return one of several words, in the case in which `choices` has it."""
        found = self.text(name, default)
        same = [each for each in choices if each.lower() == found.lower()]
        if found and not same:
            raise _wrong(name, found, " or ".join(choices))
        return same[0] if same else ""

    def flag(self, name: str, default: bool = False) -> bool:
        """Return whether something is on."""
        return self.choice(name, ("true", "false"), str(default).lower()) == "true"

    def number(self, name: str, default: int, least: int, most: int) -> int:
        """Return a number within bounds."""
        found = self.text(name) or str(default)
        if not found.isdecimal() or not least <= int(found) <= most:
            raise _wrong(name, found, f"a number from {least} to {most}")
        return int(found)

    def words(self, name: str) -> list[str]:
        """Return what commas separate."""
        return [word.strip() for word in self.text(name).split(",") if word.strip()]

    def pairs(self, name: str) -> dict[str, str]:
        """Return "key=value,key=value". A value may have "=" in it."""
        found = [word.partition("=") for word in self.words(name)]
        if any(not key.strip() for key, _, _ in found):
            raise _wrong(name, self.text(name), "key=value,key=value")
        return {key.strip(): value.strip() for key, _, value in found}


def _wrong(name: str, found: str, expected: str) -> InvalidConfiguration:
    return InvalidConfiguration(f"annotation {PREFIX}{name}: expected {expected}, got {found!r}")


def warnings(service: Object) -> list[str]:
    """Return what a Service asks for and does not get here."""
    found = []
    notes = Annotations(service)
    for name in notes:
        group = name.partition(".")[0] + "."  # those that end in the name of a port
        why = NOT_SERVED.get(name) or NOT_SERVED.get(group)
        if why or not {name, group} & SERVED.keys():
            found.append(f"{PREFIX}{name} has no effect: {why or 'it is unknown'}")
    if notes.text("aws-load-balancer-nlb-target-type") == "ip" or notes.text("aws-load-balancer-type") == "nlb-ip":
        found.append("the load balancer sends traffic to node ports, not to addresses of pods")
    if service["spec"].get("loadBalancerIP"):
        found.append(f"spec.loadBalancerIP has no effect: name elastic addresses by {PREFIX}aws-load-balancer-eip-allocations")
    return found
