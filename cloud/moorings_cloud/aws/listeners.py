"""The listeners that the ports of a Service need. Pure."""

import json
from collections.abc import Mapping, Sequence
from types import MappingProxyType
from typing import Any, Literal, NamedTuple

from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_core.ports.objects import Object

from .annotations import AWS, PREFIX, Annotations

TLS_POLICY = "ELBSecurityPolicy-TLS13-1-2-2021-06"
ALPN = ("None", "HTTP1Only", "HTTP2Only", "HTTP2Optional", "HTTP2Preferred")
IDLE = "tcp.idle_timeout.seconds"
Protocol = Literal["TCP", "UDP", "TCP_UDP", "TLS"]


class Listener(NamedTuple):
    """A port of a load balancer. protocol: towards clients; target: towards nodes; names: those of the Service's ports behind it."""

    port: int
    protocol: Protocol
    target: Protocol
    node_port: int
    names: Sequence[str]
    certificates: Sequence[str] = ()
    policy: str = ""
    alpn: str = ""
    clients: Mapping[str, Any] = MappingProxyType({})
    """What clients have to prove by certificates, as AWS takes it"""

    def spec(self, target_group: Any, attributes: dict[str, str]) -> dict[str, Any]:
        """Return it as the load balancer's spec has it."""
        tls = {"certificates": list(self.certificates), "policy": self.policy, "alpn": self.alpn, "clients": dict(self.clients)}
        return {"protocol": self.protocol, "targetGroup": target_group, **tls, "attributes": attributes}


def listeners(service: Object, notes: Annotations) -> list[Listener]:
    """Return the listeners, by port. Raises InvalidConfiguration."""
    by_port: dict[int, list[Object]] = {}
    for port in service["spec"].get("ports") or ():
        if not port.get("nodePort"):
            raise InvalidConfiguration(f"port {port['port']} has no node port: remove allocateLoadBalancerNodePorts: false")
        by_port.setdefault(port["port"], []).append(port)
    return [_listener(number, ports, notes) for number, ports in sorted(by_port.items())]


def attributes(listener: Listener, notes: Annotations) -> dict[str, str]:
    """Return the attributes of a listener that users have set."""
    found: dict[str, str] = {}
    if notes.text(AWS + "connection-idle-timeout") and listener.protocol != "UDP":
        found[IDLE] = str(notes.number(AWS + "connection-idle-timeout", 350, 60, 6000))
    return {**found, **notes.pairs(f"{AWS}listener-attributes.{listener.protocol}-{listener.port}")}


def _listener(number: int, ports: Sequence[Object], notes: Annotations) -> Listener:
    protocols = {port.get("protocol") or "TCP" for port in ports}
    if strange := protocols - {"TCP", "UDP"}:
        raise InvalidConfiguration(f"port {number}: AWS load balancers support TCP and UDP, not {', '.join(sorted(strange))}")
    names, node_ports = tuple(str(port.get("name") or "") for port in ports), {port["nodePort"] for port in ports}
    if len(node_ports) > 1:
        raise InvalidConfiguration(
            f"port {number} for TCP and UDP needs the same nodePort for both, not {' and '.join(map(str, node_ports))}"
        )
    (node_port,) = node_ports
    certificates = notes.words(AWS + "ssl-cert")
    tls = "TCP" in protocols and bool(certificates) and _wants_tls(number, names, notes)
    clients = _clients(number, notes)
    if clients and not tls:
        raise InvalidConfiguration(f"port {number}: client certificates need a port with TLS")
    if len(protocols) > 1:
        if tls:
            raise InvalidConfiguration(f"port {number} can't have both TLS and UDP: leave it out of {PREFIX}{AWS}ssl-ports")
        return Listener(number, "TCP_UDP", "TCP_UDP", node_port, names)
    if not tls:
        plain: Protocol = "UDP" if "UDP" in protocols else "TCP"
        return Listener(number, plain, plain, node_port, names)
    target: Protocol = "TLS" if notes.text(AWS + "backend-protocol") in ("ssl", "https") else "TCP"
    alpn = notes.choice(AWS + "alpn-policy", ALPN) if target == "TLS" else ""
    policy = notes.text(AWS + "ssl-negotiation-policy", TLS_POLICY)
    certificates = [certificates[0], *sorted(set(certificates[1:]) - {certificates[0]})]  # the first one is for clients that name no host
    return Listener(number, "TLS", target, node_port, names, certificates, policy, "" if alpn == "None" else alpn, clients)


def _clients(port: int, notes: Annotations) -> dict[str, Any]:
    """Return what the clients of a port have to prove, {} for nothing. What can't be read is an error: no port is open by mistake."""
    name = AWS + "mutual-authentication"
    try:
        wanted = [each for each in json.loads(notes.text(name, "[]")) if each["port"] == port and each["mode"] == "verify"]
        if not wanted:
            return {}
        (each,) = wanted
        filters = [
            {key[0].upper() + key[1:]: value for key, value in one.items()} for one in each.get("clientCertificateIdentityFilters", [])
        ]
        store = str(each["trustStore"])
    except (ValueError, KeyError, TypeError, AttributeError) as error:
        raise InvalidConfiguration(f"annotation {PREFIX}{name}: can't be read: {error!r}") from None
    if not store.startswith("arn:"):
        raise InvalidConfiguration(f"annotation {PREFIX}{name}: write the ARN of the trust store {store!r}")
    return {
        "Mode": "verify",
        "TrustStoreArn": store,
        "IgnoreClientCertificateExpiry": bool(each.get("ignoreClientCertificateExpiry", False)),
        "AdvertiseTrustStoreCaNames": str(each.get("advertiseTrustStoreCaNames", "off")),
        "ClientCertificateIdentityFilters": filters,
    }


def _wants_tls(number: int, names: Sequence[str], notes: Annotations) -> bool:
    wanted = notes.words(AWS + "ssl-ports")
    return not wanted or "*" in wanted or str(number) in wanted or any(name in wanted for name in names if name)
