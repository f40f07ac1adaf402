"""What one reader gets of a node's flows: only what its namespace may see, and of that what its filters match. Pure."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import asdict, dataclass, fields
from functools import cached_property
from ipaddress import IPv4Network, IPv6Network, ip_address, ip_network

from moorings_core.ports.errors import BadRequest
from moorings_core.ports.flows import VERDICTS, Flow, LeftOut, Peer

MAX_FILTER_LENGTH = 512
LAST_PORT = 65535


@dataclass(frozen=True)
class Selection:
    """scope: the namespace that the reader is authorized for, "" for all. The other fields are filters, and "" matches everything."""

    scope: str = ""
    namespace: str = ""
    pod: str = ""
    service: str = ""
    policy: str = ""
    node: str = ""
    address: str = ""
    port: str = ""
    protocol: str = ""
    verdict: str = ""
    """One or several, separated by commas"""

    @classmethod
    def parse(cls, scope: str, query: Mapping[str, str]) -> Selection:
        """Return the selection of a request. The query can't change the scope. Raises BadRequest."""
        filters = {field.name: query.get(field.name, "") for field in fields(cls) if field.name != "scope"}
        for name, value in filters.items():
            if len(value) > MAX_FILTER_LENGTH:
                raise BadRequest(f"{name}: expected at most {MAX_FILTER_LENGTH} characters")
        selection = cls(scope, **filters)
        if not re.fullmatch(r"[a-z0-9-]{0,63}", selection.namespace):
            raise BadRequest(f"namespace: expected lower-case letters, digits and hyphens, got {selection.namespace!r}")
        if selection.verdict and not set(selection.verdict.split(",")) <= set(VERDICTS):
            raise BadRequest(f"verdict: expected {', '.join(VERDICTS)}, got {selection.verdict!r}")
        if selection.port and not (selection.port.isdecimal() and 0 < int(selection.port) <= LAST_PORT):
            raise BadRequest(f"port: expected a number from 1 to {LAST_PORT}, got {selection.port!r}")
        try:
            ip_network(selection.address or "::", strict=False)
        except ValueError:
            raise BadRequest(f"address: expected an IP address or a range such as 10.0.0.0/8, got {selection.address!r}") from None
        return selection

    def query(self) -> dict[str, str]:
        """Return the fields that are set, as query parameters."""
        return {name: value for name, value in asdict(self).items() if value}

    def apply(self, record: Flow | LeftOut) -> Flow | LeftOut | None:
        """Return a record as this reader gets it, or None. Filters see only what is visible, so they can't be used to guess the rest."""
        if record["kind"] == "LeftOut":
            return record if self._may_miss(record) else None
        flow = _seen_from(self.scope, record) if self.scope else record
        return flow if flow and self._matches(flow) else None

    def _may_miss(self, gap: LeftOut) -> bool:
        """The kernel counts a connection that fails an audit as allowed."""
        if "namespace" not in gap:
            return True
        verdicts = self.verdict.replace("audit", "allowed").split(",") if self.verdict else VERDICTS
        return {self.scope, self.namespace} <= {"", gap["namespace"]} and gap["verdict"] in verdicts

    @cached_property
    def _network(self) -> IPv4Network | IPv6Network:
        return ip_network(self.address, strict=False)

    def _matches(self, flow: Flow) -> bool:
        ends = (flow["source"], flow["destination"])
        return (
            (not self.verdict or flow["verdict"] in self.verdict.split(","))
            and (not self.namespace or any(end.get("namespace") == self.namespace for end in ends))
            and _is_among(self.pod, [f"{end['namespace']}/{end['pod']}" for end in ends if "pod" in end])
            and _is_among(self.service, [flow.get("service", ""), *flow["destination"].get("services", ())])
            and _is_among(self.policy, flow["policies"])
            and (not self.port or int(self.port) == flow["destination"]["port"])
            and self.protocol.lower() in ("", flow["protocol"].lower())
            and (not self.address or any(ip_address(end["address"]) in self._network for end in ends))
        )


def _is_among(name: str, qualified_names: list[str]) -> bool:
    return not name or any(name in (qualified, qualified.rpartition("/")[2]) for qualified in qualified_names)


def _seen_from(namespace: str, flow: Flow) -> Flow | None:
    """A namespace sees the flows of its own pods, and that a destination has dropped its packets. Others' objects stay unnamed.

    Only a foreign source keeps its namespace: a destination is the reader's choice, so that would map the whole cluster.
    """
    is_source = flow["source"].get("namespace") == namespace
    is_own = is_source if flow["direction"] == "Egress" else flow["destination"].get("namespace") == namespace
    if not is_own and not (is_source and flow["verdict"] == "dropped"):
        return None
    visible = flow.copy()
    visible["source"] = _peer_seen_from(namespace, flow["source"])
    if flow["destination"].get("namespace") != namespace:
        visible["destination"] = {"address": flow["destination"]["address"], "port": flow["destination"]["port"]}
    if not is_source and not flow.get("service", "").startswith(f"{namespace}/"):
        visible.pop("service", None)
    if not is_own:
        visible["policies"] = []
        visible["reason"] = "dropped by the policies of the destination"
    return visible


def _peer_seen_from(namespace: str, peer: Peer) -> Peer:
    if peer.get("namespace", namespace) == namespace:
        return peer
    return {"address": peer["address"], "port": peer["port"], "namespace": peer["namespace"]}
