"""The distinct conversations in a stream of flows. Pure."""

import re
from collections import Counter
from dataclasses import dataclass, replace
from ipaddress import ip_address
from typing import cast

from moorings_cni.flows.peer_names import NamedFlow
from moorings_cni.network_policy.model import EGRESS, INGRESS, LAST_PORT, PROTOCOLS
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.flows import VERDICTS, Peer, Record

MAX_CONVERSATIONS = 100_000
NAMESPACE_NAME = re.compile(r"[a-z0-9-]{1,63}")


@dataclass(frozen=True, slots=True, order=True)
class End:
    """One end of a conversation. What the flow does not say is empty."""

    address: str
    namespace: str = ""
    pod: str = ""
    kind: str = ""
    node: str = ""
    domain_name: str = ""
    is_own_node: bool = False


@dataclass(frozen=True, slots=True, order=True)
class Conversation:
    """Connections that differ only in time and source port, as one side saw them."""

    direction: str
    source: End
    destination: End
    protocol: str
    port: int
    service: str
    is_dropped: bool

    @property
    def addresses(self) -> tuple[str, str, str, int]:
        """What both sides' views have in common."""
        return self.source.address, self.destination.address, self.protocol, self.port


class Traffic:
    """What was seen of one namespace."""

    def __init__(self, namespace: str, *, with_dropped: bool = False) -> None:
        self.namespace = namespace
        self.seen: set[Conversation] = set()
        self.is_interrupted = False
        self.left_out: Counter[str] = Counter()
        self._with_dropped = with_dropped

    def add(self, record: Record) -> None:
        """Take in a record. Raises MooringsError; for a malformed one, any of `model.UNREADABLE`."""
        if record["kind"] == "Flow":
            conversation = _conversation(cast("NamedFlow", record))
            if self.namespace in (conversation.source.namespace, conversation.destination.namespace):
                self.seen.add(conversation)
        elif record["kind"] == "LeftOut":
            is_wanted = self._with_dropped or record.get("verdict") != "dropped"
            if is_wanted and record.get("namespace", self.namespace) == self.namespace:
                self.left_out[record["cause"]] += record["count"]
        elif "source" in record:  # other kinds may come with later versions, but this one would be a lost flow
            raise ValueError(f"the kind {record['kind']!r} is unknown")
        if len(self.seen) > MAX_CONVERSATIONS:
            raise MooringsError(f"more than {MAX_CONVERSATIONS:,} different flows: save a part with the filters of `moorings flows`")

    def wanted(self) -> list[Conversation]:
        """Return the conversations to admit. One that left its source but never entered its destination counts as dropped."""
        if self._with_dropped:
            return sorted(self.seen)
        passed = [each for each in self.seen if not each.is_dropped]
        refused = {each.addresses for each in self.seen if each.is_dropped and each.direction == INGRESS}
        refused -= {each.addresses for each in passed if each.direction == INGRESS}
        return sorted(each for each in passed if each.addresses not in refused)


def _conversation(flow: NamedFlow) -> Conversation:
    port = flow["destination"]["port"]
    if type(port) is not int or not 0 <= port <= LAST_PORT:
        raise ValueError(f"{port!r} is not a port")
    if flow["verdict"] not in VERDICTS or flow["direction"] not in (INGRESS, EGRESS):
        raise ValueError("its verdict or direction is unknown")
    source, destination = _end(flow["source"]), _end(flow["destination"])
    if flow["direction"] == EGRESS:
        destination = _as_peer(destination, flow)
    else:
        source = _as_peer(source, flow)
    protocol = _text(flow["protocol"])
    port = port if protocol in PROTOCOLS else 0
    return Conversation(
        flow["direction"], source, destination, protocol, port, _text(flow.get("service", "")), flow["verdict"] == "dropped"
    )


def _end(peer: Peer) -> End:
    if peer.keys() & {"pod", "namespace"} and not NAMESPACE_NAME.fullmatch(_text(peer["namespace"])):
        raise ValueError(f"{peer['namespace']!r} is not the name of a namespace")
    return End(str(ip_address(_text(peer["address"]))), _text(peer.get("namespace", "")), _text(peer.get("pod", "")))


def _as_peer(end: End, flow: NamedFlow) -> End:
    kind, node, domain_name = (_text(flow.get(field, "")) for field in ("peerKind", "peerNode", "domainName"))
    return replace(end, kind=kind, node=node, domain_name=domain_name, is_own_node=kind == "node" and node == flow["node"])


def _text(value: object) -> str:
    if not isinstance(value, str):
        raise TypeError(f"expected text, got {value!r}")
    return value
