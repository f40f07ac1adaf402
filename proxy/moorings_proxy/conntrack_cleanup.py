"""Conntrack cleanup: finds stale flows, whose endpoint no longer serves. Pure.

A UDP or SCTP flow keeps the endpoint it was given for as long as packets come, so a client with a fixed port would talk to a deleted pod
forever. A flow to a virtual address is stale if its replies come from no endpoint of that address: from a removed endpoint, or from
none, because the flow is older than the service. That includes services that have no endpoint left. TCP connections end by themselves,
and outlive the endpoint's membership in the service. But an attempt that got no reply is tracked for two minutes, and a new connection
from the same port follows it to the endpoint that has gone, or to none.
Source: upstream pkg/proxy/conntrack/cleanup.go; kubernetes issue 101607.
"""

from collections.abc import Collection, Container, Iterable, Mapping
from dataclasses import dataclass
from typing import NamedTuple

from moorings_core.kernel.conntrack import Flow
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import ServiceEntry, ServicePort

from .endpoint_slots import EndpointSlots, serving

UDP = 17
SCTP = 132
TCP = 6
PROTOCOLS = {"UDP": UDP, "SCTP": SCTP}


class Frontend(NamedTuple):
    """A flow's original destination. protocol: its IP number; address ANY_LOCAL: a NodePort, on all of the node's addresses."""

    address: str
    port: int
    protocol: int = UDP


ANY_LOCAL = ""
NO_PORT = ServicePort("", 0)
Target = tuple[str, int]
Wanted = dict[Frontend, Container[Target]]
"""Frontend -> the endpoints that may answer for it."""


@dataclass(frozen=True, slots=True)
class AllBut:
    """Any endpoint but those that have just gone: a large Service's are not listed."""

    gone: frozenset[Target]

    def __contains__(self, target: object) -> bool:
        return target not in self.gone


def suspects(before: Mapping[Key, ServiceEntry | None], after: Mapping[Key, ServiceEntry | None]) -> Wanted:
    """Return the frontends of changed services under which there may be stale flows."""
    found: Wanted = {}
    for name, entry in after.items():
        old, new = _frontends(before.get(name)), _frontends(entry)
        for frontend in old.keys() | new.keys():
            if (allowed := _allowed(old.get(frontend, NO_PORT), new.get(frontend, NO_PORT))) is not None:
                # A frontend that passes to another Service in this change is judged by that Service's endpoints.
                found[frontend] = allowed if frontend in new else found.get(frontend, allowed)
    return found


def _allowed(old: ServicePort, new: ServicePort) -> Container[Target] | None:
    """Return what may answer for a port that has changed; None while endpoints are only added."""
    served = bool(old.endpoints or old.local_endpoints or old.draining_endpoints)
    if served and isinstance(old.endpoints, EndpointSlots) and isinstance(new.endpoints, EndpointSlots) and new.endpoints:
        gone = _targets(old, new) - _targets(new, old)
        return AllBut(gone) if gone else None
    now = _targets(new)
    return now if not served or _targets(old) - now else None


def has_node_ports(wanted: Wanted) -> bool:
    """Return whether the node's addresses matter for finding what is stale."""
    return any(frontend.address == ANY_LOCAL for frontend in wanted)


def stale(flows: Iterable[Flow], wanted: Wanted, node_addresses: Collection[str] = ()) -> list[Flow]:
    """Return the flows whose answers come from no endpoint of their frontend. node_addresses: where the node serves NodePorts."""
    found = []
    for flow in flows:
        there, back = flow.original, flow.reply
        endpoints = wanted.get(Frontend(there.destination, there.destination_port, there.protocol))
        if endpoints is None and there.destination in node_addresses:
            endpoints = wanted.get(Frontend(ANY_LOCAL, there.destination_port, there.protocol))
        if endpoints is not None and (back.source, back.source_port) not in endpoints:
            found.append(flow)
    return found


def stale_attempts(
    unanswered: Iterable[Flow], entries: Iterable[ServiceEntry | None], local_addresses: frozenset[str], node_addresses: frozenset[str]
) -> list[Flow]:
    """Return those of some unanswered TCP flows that lead to no endpoint of their Service, if that is one of `entries`."""
    others = node_addresses - local_addresses  # an attempt may be on its way to their NodePorts, untranslated
    attempts = [flow for flow in unanswered if flow.reply.source not in others or flow.reply.source != flow.original.destination]
    ports = {flow.original.destination_port for flow in attempts}
    wanted: Wanted = {}
    for entry in entries:
        for frontend, port in _frontends(entry, {"TCP": TCP}).items():
            if frontend.port in ports:
                wanted[frontend] = _targets(port) | {each[:2] for node in port.node_endpoints for each in node.endpoints}
    return stale(attempts, wanted, local_addresses | node_addresses)


def _frontends(entry: ServiceEntry | None, protocols: Mapping[str, int] = PROTOCOLS) -> dict[Frontend, ServicePort]:
    found = {}
    for port in entry.ports if entry else ():
        protocol = protocols.get(port.protocol)
        if protocol is None:
            continue
        for address in (*entry.cluster_ips, *entry.external_ips, *entry.load_balancer_ips) if entry else ():
            found[Frontend(address, port.port, protocol)] = port
        if port.node_port:
            found[Frontend(ANY_LOCAL, port.node_port, protocol)] = port
    return found


def _targets(port: ServicePort, other: ServicePort | None = None) -> frozenset[Target]:
    return frozenset((each.address, each.port) for each in serving(port, other))
