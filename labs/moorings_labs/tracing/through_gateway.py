"""Traces a URL in a lab: real packets to the gateway and from there to a backend, beside the computed route and paths."""

from dataclasses import dataclass, replace
from typing import Any

from moorings_core.client.admin_client import with_client
from moorings_core.client.tracing import explanation, queries
from moorings_core.client.tracing.requests import Passage, Request
from moorings_labs import endpoints
from moorings_labs.endpoints import Endpoint
from moorings_labs.lab import Lab

from . import tracer
from .destinations import BadProbe
from .packets import with_port
from .result import Trace


@dataclass(frozen=True, slots=True)
class RequestTrace:
    """What was observed of a request's way through one Gateway, and what was computed."""

    observed: tuple[Trace, ...]
    computed: Passage

    @property
    def allowed(self) -> bool:
        """Whether the packets arrived, and the request is served on every path."""
        return all(self.observed) and self.computed.allowed

    def lines(self) -> list[str]:
        """Return both parts under their headings."""
        lines = []
        for leg, packet in zip(("to the gateway", "from the gateway's address to a backend"), self.observed, strict=False):
            lines += [f"observed, with a real packet {leg}:", *str(packet).splitlines(), ""]
        return [*lines, "computed from the cluster's objects:", *explanation.of_passage(self.computed)]


def trace(lab: Lab, origin: queries.Origin, request: Request, **options: Any) -> list[RequestTrace]:
    """Return a trace for each Gateway that has a route. The options are those of `tracer.trace`. Raises MooringsError, OSError."""
    sender = endpoints.resolve(lab, origin.source, origin.namespace)
    in_cluster = replace(origin, source=_name_in_cluster(sender, origin.family))
    passages = with_client(lab.layout.kubeconfig, lambda client: queries.passages(client, in_cluster, request))
    return [RequestTrace(_packets(lab, sender, passage, options), passage) for passage in passages]


def _packets(lab: Lab, sender: Endpoint, passage: Passage, options: dict[str, Any]) -> tuple[Trace, ...]:
    """The second packet starts at the node that got the first, and goes to a denied endpoint if there is one."""
    options = options | {"protocol": passage.route.protocol.lower(), "family": None}
    first = tracer.trace(lab, str(sender), with_port(passage.address, passage.route.port), **options)
    first = replace(first, notes=tuple(note for note in first.notes if note != explanation.GATEWAY_ADVICE))
    node = first.path[-1]
    paths = [path for leg in passage.to_backends if leg.source.node == node for path in leg.deliveries]
    if not first or not paths:
        return (first,)
    path = min(paths, key=lambda path: path.allowed)
    return first, tracer.trace(lab, node, with_port(path.endpoint.address, path.port), source_address=path.source.address, **options)


def _name_in_cluster(sender: Endpoint, family: int | None) -> str:
    """The cluster knows a lab's hosts and routers only by their addresses."""
    if sender.kind == "pod":
        return str(sender)
    for address in sender.addresses:
        if family is None or (":" in address) == (family == 6):
            return address
    raise BadProbe(f"{sender} has no address to send from: choose another source or --family")
