"""How a load balancer asks whether a node takes traffic. Pure.

With externalTrafficPolicy Local, nodes say at healthCheckNodePort whether they have an endpoint. Otherwise the proxy's own health is asked
for (KEP-3836): it fails before a node that is being removed stops to forward, and says as much for UDP.
"""

from typing import Any

from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_core.ports.objects import Object

from .annotations import AWS, PREFIX, Annotations

PROXY_PORT = "10256"
CHECK = AWS + "healthcheck-"
TRAFFIC = "traffic-port"


def health_check(service: Object, notes: Annotations, *, udp_only: bool = False) -> dict[str, Any]:
    """Return the health check of a target group. udp_only: nothing can connect to the traffic port. Raises InvalidConfiguration."""
    spec = service["spec"]
    local = spec.get("externalTrafficPolicy") == "Local" and spec.get("healthCheckNodePort")
    own = any(notes.text(CHECK + name) for name in ("protocol", "port", "path"))
    default = ("HTTP", str(spec["healthCheckNodePort"])) if local else ("TCP", TRAFFIC) if own else ("HTTP", PROXY_PORT)
    protocol = notes.choice(CHECK + "protocol", ("TCP", "HTTP", "HTTPS"), "HTTP" if notes.text(CHECK + "path") else default[0])
    port, path = _port(service, notes.text(CHECK + "port", default[1])), notes.text(CHECK + "path", "/healthz" if local or not own else "/")
    if udp_only and port == TRAFFIC:
        protocol, port, path = "HTTP", PROXY_PORT, "/healthz"
    interval = notes.number(CHECK + "interval", 10, 5, 300)
    return {
        "protocol": protocol,
        "port": port,
        "path": "" if protocol == "TCP" else path,
        "codes": "" if protocol == "TCP" else notes.text(CHECK + "success-codes", "200-399"),
        "interval": interval,
        "timeout": notes.number(CHECK + "timeout", min(6, interval - 1), 2, 120),
        "healthy": notes.number(CHECK + "healthy-threshold", 2, 2, 10),
        "unhealthy": notes.number(CHECK + "unhealthy-threshold", 2, 2, 10),
    }


def _port(service: Object, wanted: str) -> str:
    """Return a port as AWS takes it. A name stands for the node port of the Service's port."""
    if wanted == TRAFFIC or wanted.isdecimal():
        return wanted
    for port in service["spec"].get("ports") or ():
        if port.get("name") == wanted and port.get("nodePort"):
            return str(port["nodePort"])
    raise InvalidConfiguration(f"annotation {PREFIX}{CHECK}port: expected a number, {TRAFFIC} or the name of a port, got {wanted!r}")
