"""The decisions of an endpoint drain: which Services send to a pod, how long it may wait, and what counts as traffic. Pure.

Source: the Service and EndpointSlice APIs.
"""

from collections.abc import Iterable, Sequence

from moorings_core.base.component_helpers.sidecars import sidecars
from moorings_core.kernel.inbound_traffic import Connection
from moorings_core.ports.conditions import is_ready
from moorings_core.ports.objects import Object, labels_of, name_of

from .termination import LEAST_SECONDS

UNANSWERED_SECONDS = 5.0
"""For how long data without an answer counts as a request in progress: in some protocols the client has the last word"""
Port = tuple[str, int]
"""(protocol, number)"""


def time_limit(timeout: float, grace: float) -> float:
    """Return the seconds that a drain may take of a grace period: containers keep half of it, and what they get in any case."""
    return max(min(timeout, grace / 2, grace - LEAST_SECONDS), 0.0)


def served_ports(pod: Object, services: Iterable[Object]) -> dict[str, list[Port]]:
    """Return the pod's ports by the name of each Service of its namespace that sends to it, and would stop when it ends."""
    if not is_ready(pod):
        return {}
    found = {name_of(service): _ports(pod, service) for service in services if _follows(service, pod)}
    return {name: ports for name, ports in found.items() if ports}


def readiness(piece: Object, uid: str) -> bool | None:
    """Return whether an EndpointSlice has a pod as ready, None where it does not have it."""
    own = (e for e in piece.get("endpoints") or () if (e.get("targetRef") or {}).get("uid") == uid)
    return next(((endpoint.get("conditions") or {}).get("ready") is not False for endpoint in own), None)


def idle_seconds(connections: Sequence[Connection]) -> float:
    """Return for how long no connection has had a request: 0 while one waits for its answer, infinity without any."""
    waiting = any(c.received < min(c.sent, UNANSWERED_SECONDS) for c in connections)
    return 0.0 if waiting else min((c.received for c in connections), default=float("inf"))


def _follows(service: Object, pod: Object) -> bool:
    """With publishNotReadyAddresses a pod stays a ready endpoint to its end, so there is nothing to wait for."""
    spec = service["spec"]
    if not spec.get("selector") or spec.get("type") == "ExternalName" or spec.get("publishNotReadyAddresses"):
        return False
    return "deletionTimestamp" not in service["metadata"] and spec["selector"].items() <= labels_of(pod).items()


def _ports(pod: Object, service: Object) -> list[Port]:
    declared = (port for container in (*pod["spec"]["containers"], *sidecars(pod["spec"])) for port in container.get("ports") or ())
    named = {(port.get("protocol") or "TCP", port.get("name")): port["containerPort"] for port in declared}
    targets = ((port.get("protocol") or "TCP", port.get("targetPort") or port["port"]) for port in service["spec"].get("ports") or ())
    numbered = ((protocol, target if isinstance(target, int) else named.get((protocol, target))) for protocol, target in targets)
    return [(protocol, number) for protocol, number in numbered if number]
