"""Backend services, health checks and target pools."""

from .call import Call
from .cloud import Cloud
from .documents import Json
from .errors import invalid
from .groups import check_single_group, members
from .registry import ACTIONS, PREPARE, default, on

PASSTHROUGH = ("INTERNAL", "EXTERNAL")
CHECKS = {
    "TCP": "tcpHealthCheck", "SSL": "sslHealthCheck", "HTTP": "httpHealthCheck", "HTTPS": "httpsHealthCheck", "HTTP2": "http2HealthCheck",
    "GRPC": "grpcHealthCheck",
}  # fmt: skip


@on(PREPARE, "backendServices")
def prepare_service(cloud: Cloud, path: str, service: Json) -> None:
    default(service, loadBalancingScheme="EXTERNAL", protocol="TCP" if cloud.region(path) else "HTTP", timeoutSec=30)
    default(service, sessionAffinity="NONE", connectionDraining={"drainingTimeoutSec": 0}, backends=[])
    if cloud.region(path) and service["loadBalancingScheme"] in PASSTHROUGH and len(service.get("healthChecks", ())) != 1:
        raise invalid("resource.healthChecks", service.get("healthChecks", ""), "Exactly one health check must be specified.")
    groups = [cloud.links.path(backend.get("group", "")) for backend in service["backends"]]
    if len(set(groups)) < len(groups):
        raise invalid("resource.backends", groups, "Duplicate instance groups in backend service.")
    if any(cloud.region(group) != cloud.region(path) for group in groups if cloud.region(path)):
        raise invalid("resource.backends", groups, "An instance group is in another region than the backend service.")
    service["backends"] = [{"balancingMode": "CONNECTION"} | backend for backend in service["backends"]]
    check_single_group(cloud, groups)


@on(ACTIONS, "backendServices.getHealth")
def service_health(cloud: Cloud, call: Call) -> Json:
    service = cloud.require(call.path)
    group = cloud.links.path(call.body.get("group", ""))
    if group not in [cloud.links.path(backend["group"]) for backend in service["backends"]]:
        raise invalid("resource.group", call.body.get("group", ""), "The group is not a backend of the service.")
    states = [health(cloud, instance) for instance in members(cloud, group)]
    return {"kind": "compute#backendServiceGroupHealth"} | ({"healthStatus": states} if states else {})


def health(cloud: Cloud, path: str) -> Json:
    """Return the health of an instance: what the test said, and whether it runs."""
    instance = cloud.store.get(path) or {}
    healthy = instance.get("status") == "RUNNING" and instance["name"] not in cloud.unhealthy
    address = next((port.get("networkIP", "") for port in instance.get("networkInterfaces", ())), "")
    return {"instance": cloud.links.url(path), "ipAddress": address, "port": 0, "healthState": "HEALTHY" if healthy else "UNHEALTHY"}


@on(PREPARE, "healthChecks")
def prepare_check(cloud: Cloud, path: str, check: Json) -> None:
    field = CHECKS.get(check.get("type", ""))
    if not field or any(other in check for other in CHECKS.values() if other != field):
        raise invalid("resource.type", check.get("type", ""), "The type and the settings of the health check must match.")
    probe = check[field] = dict(check.get(field, {}))
    if field.startswith("http"):
        default(probe, requestPath="/", proxyHeader="NONE")
    default(probe, **({} if probe.get("portSpecification") else {"port": 443 if check["type"] in ("HTTPS", "HTTP2", "SSL") else 80}))
    prepare_thresholds(cloud, path, check)


@on(PREPARE, "httpHealthChecks")
def prepare_http_check(cloud: Cloud, path: str, check: Json) -> None:
    default(check, port=80, requestPath="/")
    prepare_thresholds(cloud, path, check)


def prepare_thresholds(cloud: Cloud, path: str, check: Json) -> None:
    default(check, checkIntervalSec=5, timeoutSec=5, healthyThreshold=2, unhealthyThreshold=2)
    if check["timeoutSec"] > check["checkIntervalSec"]:
        raise invalid("resource.timeoutSec", check["timeoutSec"], "Timeout can't be longer than the check interval.")
