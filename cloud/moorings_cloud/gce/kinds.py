"""The kinds of resources that load balancers and routes consist of, and the fields of each that are managed."""

from ipaddress import ip_network
from typing import Any

from moorings_cloud.engine.model import Spec

from .paths import Json, path_of, plain_range, url_of
from .resources import Kind

STRONG = {"trackingMode": "PER_SESSION", "enableStrongAffinity": True}
WEAK = {"trackingMode": "PER_CONNECTION", "enableStrongAffinity": False}


def _write_service(spec: Spec) -> Json:
    body: Json = {name: spec[name] for name in ("loadBalancingScheme", "protocol", "sessionAffinity", "localityLbPolicy") if name in spec}
    if "groups" in spec:
        body["backends"] = [{"group": url_of(group), "balancingMode": "CONNECTION"} for group in spec["groups"]]
    if "healthCheck" in spec:
        body["healthChecks"] = [url_of(spec["healthCheck"])]
    if "drainingSeconds" in spec:
        body["connectionDraining"] = {"drainingTimeoutSec": spec["drainingSeconds"]}
    if "affinitySeconds" in spec:
        seconds = spec["affinitySeconds"]
        body["connectionTrackingPolicy"] = STRONG | {"idleTimeoutSec": seconds} if seconds else WEAK
    if "spillover" in spec:
        ratio = spec["spillover"]
        affinity = {"spillover": "ZONAL_AFFINITY_DISABLED"}
        if ratio is not None:
            affinity = {"spillover": "ZONAL_AFFINITY_SPILL_CROSS_ZONE", "spilloverRatio": ratio}
        body["networkPassThroughLbTrafficPolicy"] = {"zonalAffinity": affinity}
    return body


def _read_service(found: Json) -> dict[str, Any]:
    tracking = found.get("connectionTrackingPolicy") or {}
    affinity = (found.get("networkPassThroughLbTrafficPolicy") or {}).get("zonalAffinity") or {}
    spec: dict[str, Any] = {
        "loadBalancingScheme": found.get("loadBalancingScheme", ""),
        "protocol": found.get("protocol", ""),
        "sessionAffinity": found.get("sessionAffinity", "NONE"),
        "groups": sorted(path_of(each["group"]) for each in found.get("backends") or ()),
        "healthCheck": path_of(next(iter(found.get("healthChecks") or ()), "")),
        "drainingSeconds": (found.get("connectionDraining") or {}).get("drainingTimeoutSec", 0),
        "affinitySeconds": tracking.get("idleTimeoutSec", 0) if tracking.get("enableStrongAffinity") else 0,
    }
    if found.get("localityLbPolicy"):
        spec["localityLbPolicy"] = found["localityLbPolicy"]
    if affinity.get("spillover", "ZONAL_AFFINITY_DISABLED") != "ZONAL_AFFINITY_DISABLED":
        spec["spillover"] = affinity.get("spilloverRatio", 0.0)
    return spec


BACKEND_SERVICE = Kind(
    "backend-service",
    "region_backend_services",
    "backend_service",
    "backendServices",
    _write_service,
    _read_service,
    frozenset(
        {"protocol", "groups", "healthCheck", "sessionAffinity", "drainingSeconds", "affinitySeconds", "localityLbPolicy", "spillover"}
    ),
    {"localityLbPolicy": "MAGLEV", "affinitySeconds": 0, "spillover": None},
    has_fingerprint=True,
)

TIMES = {"interval": "checkIntervalSec", "timeout": "timeoutSec", "healthy": "healthyThreshold", "unhealthy": "unhealthyThreshold"}


def _write_check(spec: Spec) -> Json:
    body: Json = {field: spec[name] for name, field in TIMES.items() if name in spec}
    probe = {field: spec[name] for name, field in (("port", "port"), ("path", "requestPath")) if name in spec}
    return body | ({"type": "HTTP", "httpHealthCheck": probe} if probe else {})


def _read_check(found: Json) -> dict[str, Any]:
    probe = found.get("httpHealthCheck") or {}
    return {name: found.get(field) for name, field in TIMES.items()} | {"port": probe.get("port"), "path": probe.get("requestPath", "/")}


HEALTH_CHECK = Kind(
    "health-check",
    "region_health_checks",
    "health_check",
    "healthChecks",
    _write_check,
    _read_check,
    frozenset({*TIMES, "port", "path"}),
)


def _write_firewall(spec: Spec) -> Json:
    body: Json = {name: spec[name] for name in ("priority", "sourceTags", "targetTags") if name in spec}
    body |= {name: [str(ip_network(each)) for each in spec[name]] for name in ("sourceRanges", "destinationRanges") if name in spec}
    if "network" in spec:
        body |= {"network": url_of(spec["network"]), "direction": "INGRESS"}
    if "allowed" in spec:
        pairs = [rule.split(":") for rule in spec["allowed"]]
        body["allowed"] = [{"IPProtocol": name.lower()} | ({} if ports == "all" else {"ports": ports.split(",")}) for name, ports in pairs]
    return body


def _read_firewall(found: Json) -> dict[str, Any]:
    allowed = [f"{each['IPProtocol'].upper()}:{','.join(each.get('ports') or ['all'])}" for each in found.get("allowed") or ()]
    return {
        "network": path_of(found.get("network", "")),
        "priority": found.get("priority", 1000),
        "allowed": sorted(allowed),
        "sourceRanges": sorted(map(plain_range, found.get("sourceRanges") or ())),
        "destinationRanges": sorted(map(plain_range, found.get("destinationRanges") or ())),
        "sourceTags": sorted(found.get("sourceTags") or ()),
        "targetTags": sorted(found.get("targetTags") or ()),
    }


FIREWALL = Kind(
    "firewall",
    "firewalls",
    "firewall",
    "firewalls",
    _write_firewall,
    _read_firewall,
    frozenset({"priority", "allowed", "sourceRanges", "destinationRanges", "sourceTags", "targetTags"}),
)


def _write_route(spec: Spec) -> Json:
    urls = {"network": url_of(spec["network"]), "nextHopInstance": url_of(spec["nextHopInstance"])}
    return {"destRange": spec["destRange"], "priority": spec["priority"]} | urls


def _read_route(found: Json) -> dict[str, Any]:
    return {
        "destRange": found.get("destRange", ""),
        "priority": found.get("priority", 1000),
        "network": path_of(found.get("network", "")),
        "nextHopInstance": path_of(found.get("nextHopInstance", "")),
    }


ROUTE = Kind("route", "routes", "route", "routes", _write_route, _read_route)
