"""What a flow says about its peer, which is the destination of an Egress flow and the source of an Ingress flow. Pure."""

from __future__ import annotations

from typing import Literal, NotRequired, cast

from moorings_cni.network_policy.model import EGRESS
from moorings_core.client.flows import reader
from moorings_core.ports.flows import Flow

PeerKind = Literal["pod", "node", "gateway", "outside"]


class NamedFlow(Flow):
    """A flow with what is known about its peer."""

    peerKind: NotRequired[PeerKind]
    peerNode: NotRequired[str]
    domainName: NotRequired[str]
    """Only in Egress flows, which no other namespace sees"""


def seen_from_namespace(flow: Flow) -> Flow:
    """Hide other nodes' names, and what is at an address that the reader could have picked to map the cluster."""
    visible = cast("NamedFlow", flow.copy())
    if visible.get("peerNode") != flow["node"]:
        visible.pop("peerNode", None)
        if visible.get("peerKind") != "gateway" and "service" not in flow:
            visible.pop("peerKind", None)
    return visible


def endpoints(flow: Flow) -> tuple[str, str]:
    """Return source and destination for display."""
    source, destination = reader.endpoints(flow)
    name = _peer_name(cast("NamedFlow", flow))
    if not name:
        return source, destination
    if flow["direction"] == EGRESS:
        return source, f"{destination} ({name})"
    return f"{source} ({name})", destination


def _peer_name(flow: NamedFlow) -> str:
    kind = flow.get("peerKind", "")
    place = "/".join(filter(None, (kind, flow.get("peerNode")))) if kind in ("node", "gateway") else ""
    domain_name = "" if "pod" in flow["destination"] else flow.get("domainName")
    return ", ".join(filter(None, (domain_name, place)))
