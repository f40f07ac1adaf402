"""What the gateway backends take in the cluster file, and the rights that they need."""

import re
from collections.abc import Mapping
from ipaddress import ip_address, ip_network
from typing import Any

from moorings_core.base.values.lenient import accepts
from moorings_core.config.parameter_types import LABELS, TEXT, TEXTS, flag, mapping, one_of, shaped, whole
from moorings_core.ports.kinds import PolicyRule
from moorings_core.ports.needs import Need
from moorings_core.ports.parameters import Capability, Declaration, Parameter, always

from .resources import GROUP

NODE_PORTS = "28000-29999"
IDLE_SECONDS = 600
MAX_CONNECTIONS = 20_000
RELOAD_GRACE_SECONDS = 86400
MAX_TRUSTED_PROXIES = 1000
MAX_LISTENERS = 64
"""Of one Gateway. Source: the Gateway API's GatewaySpec"""
READ = ["get", "list", "watch"]
WRITE = ["create", "update", "patch", "delete"]
WITH_STATUS = (
    "gatewayclasses",
    "gateways",
    "listenersets",
    "backendtlspolicies",
    *(f"{each}routes" for each in ("http", "grpc", "tls", "tcp", "udp")),
)
DEFINITIONS = [f"{each}.{GROUP}" for each in (*WITH_STATUS, "referencegrants")]


def port_range(parameters: Mapping[str, Any]) -> range:
    """Return the nodes' ports for frontends."""
    low, high = str(parameters.get("nodePorts", NODE_PORTS)).split("-")
    return range(int(low), int(high) + 1)


def namespace_ports(parameters: Mapping[str, Any]) -> int:
    """Return how many of the nodes' ports the Gateways of one namespace may take."""
    return int(parameters.get("nodePortsPerNamespace") or max(len(port_range(parameters)) // 2, MAX_LISTENERS))


@shaped(TEXT)
def _ports(value: Any) -> str:
    found = re.fullmatch(r"([0-9]{1,5})-([0-9]{1,5})", str(value))
    return "" if found and 1024 <= int(found[1]) < int(found[2]) < 65536 else f"expected a range of ports above 1023, such as {NODE_PORTS}"


@shaped(LABELS)
def _texts_by_name(value: Any) -> str:
    return mapping(value) or (
        "" if all(isinstance(each, str) for each in value.values()) else 'expected texts as values: write "true", "1"'
    )


@shaped(TEXT)
def _secret(value: Any) -> str:
    return "" if re.fullmatch(r"[a-z0-9-]+/[a-z0-9.-]+", str(value)) else "expected NAMESPACE/NAME of a Secret"


@shaped(TEXT)
def _address(value: Any) -> str:
    return "" if accepts(ip_address, str(value)) else "expected an IP address"


@shaped(TEXTS)
def _proxies(value: Any) -> str:
    if not isinstance(value, (list, tuple)) or len(value) > MAX_TRUSTED_PROXIES:
        return f"expected a list of at most {MAX_TRUSTED_PROXIES} addresses or ranges, such as [10.0.0.0/24]"
    for text in value:
        if not accepts(ip_network, str(text).replace("%", " ")):  # HAProxy takes no IPv6 zone
            return f"{text!r} is not an address or a range such as 10.0.0.0/24"
    return ""


@shaped(TEXT)
def _hsts(value: Any) -> str:
    is_valid = re.fullmatch(r"max-age=[0-9]{1,9}(; ?includeSubDomains)?(; ?preload)?", str(value))
    return "" if is_valid else 'expected "max-age=SECONDS", optionally followed by "; includeSubDomains" and "; preload"'


def _rule(group: str, resources: list[str], verbs: list[str]) -> PolicyRule:
    return {"apiGroups": [group], "resources": resources, "verbs": verbs}


NONE = Declaration(
    meaning="Ingresses and Gateways are left to other controllers", capabilities=always(), implementation="moorings_gateway.none"
)
HAPROXY = Declaration(
    (
        Parameter("nodeSelector", "labels", "the nodes that run the gateway and get its private keys", "all nodes", _texts_by_name),
        Parameter("nodePorts", "range of ports", "the ports on which nodes listen; each port of each Gateway uses one", NODE_PORTS, _ports),
        Parameter("address", "IP address", "the address that the Ingresses' load balancer requests", "any", _address),
        Parameter("serviceAnnotations", "annotations", "cloud annotations for the Ingresses' Service", "", _texts_by_name),
        Parameter(
            "defaultCertificate",
            "NAMESPACE/NAME",
            "the TLS Secret for Ingress hosts without their own",
            "a certificate from the local CA",
            _secret,
        ),
        Parameter(
            "issuer",
            "local or none",
            "the issuer of TLS Secrets that Ingresses name but that do not exist",
            "none; in labs local",
            one_of("local", "none"),
        ),
        Parameter(
            "channel", "standard or experimental", "the channel of the Gateway API's CRDs", "standard", one_of("standard", "experimental")
        ),
        Parameter("accessLog", "true or false", "logs one line of JSON per request", "true", flag),
        Parameter("idleSeconds", "number", "how long a request or stream may be idle", str(IDLE_SECONDS), whole(1, 86400)),
        Parameter(
            "maxConnections",
            "number",
            "the maximum number of client connections per node; further connections wait",
            str(MAX_CONNECTIONS),
            whole(10, 1_000_000),
        ),
        Parameter("trustedProxies", "list of ranges", "proxies whose X-Forwarded-For and X-Forwarded-Proto are trusted", "none", _proxies),
        Parameter("proxyProtocolFrom", "list of ranges", "load balancers that send a PROXY protocol header", "none", _proxies),
        Parameter("hsts", "text", "the Strict-Transport-Security header of Ingresses", "none", _hsts),
        Parameter("underscoresInHeaders", "true or false", "Ingresses pass on headers with _ or . in their names", "false", flag),
        Parameter("reloadGraceSeconds", "number", "how long connections outlive a reload", str(RELOAD_GRACE_SECONDS), whole(1, 20 * 86400)),
        Parameter("nodePortsPerNamespace", "number", "the maximum number of nodePorts per namespace", "half, at least 64", whole(1, 65535)),
    ),
    "Ingress and the Gateway API, served by HAProxy on the nodes",
    capabilities=always(Capability.ROUTES),
    needs=[Need("haproxy", ["haproxy"], ["haproxy"], service="haproxy", in_image=False)],
    forecast="moorings_gateway.controller.forecast:forecast",
    node_needs="moorings_gateway.controller.forecast:node_needs",
    lab_defaults={"issuer": "local"},
    server_rules=(
        _rule("", ["secrets", "configmaps", "services"], READ + WRITE),
        _rule("", ["nodes"], READ),
        _rule("", ["namespaces"], [*READ, "create"]),
        _rule("", ["events"], ["create", "patch"]),
        _rule("discovery.k8s.io", ["endpointslices"], READ + WRITE),
        _rule("rbac.authorization.k8s.io", ["roles", "rolebindings"], READ + WRITE),
        _rule("apiextensions.k8s.io", ["customresourcedefinitions"], ["get", "create"]),
        _rule("apiextensions.k8s.io", ["customresourcedefinitions"], ["patch"]) | {"resourceNames": DEFINITIONS},
        _rule("networking.k8s.io", ["ingresses", "ingressclasses"], READ),
        _rule("networking.k8s.io", ["ingressclasses"], ["create"]),
        _rule("networking.k8s.io", ["ingresses/status"], ["patch"]),
        _rule(GROUP, [*WITH_STATUS, "referencegrants"], READ),
        _rule(GROUP, ["gatewayclasses"], ["create"]),
        _rule(GROUP, [f"{each}/status" for each in WITH_STATUS], ["patch"]),
    ),
    implementation="moorings_gateway.haproxy",
)
