"""The stream of network flows: its API names and its records, one JSON object per line. Empty lines keep it alive."""

from __future__ import annotations

from typing import Literal, NotRequired, TypedDict

GROUP = "flows.moorings.dev"
VERSION = "v1alpha1"
PLURAL = "flows"
VIEWER_ROLE = "moorings:flow-viewer"
HEARTBEAT_SECONDS = 5.0
Verdict = Literal["allowed", "dropped", "audit"]
"""audit: allowed, but it would be dropped if the audited policies were enforced"""
VERDICTS: tuple[Verdict, ...] = ("allowed", "dropped", "audit")


class Peer(TypedDict):
    """One end of a connection. services: those that select the destination pod and lead to its port, as NAMESPACE/NAME."""

    address: str
    port: int
    namespace: NotRequired[str]
    pod: NotRequired[str]
    services: NotRequired[list[str]]


class Flow(TypedDict):
    """A new connection or a dropped packet that leaves (Egress) or enters (Ingress) a pod.

    service: the Service whose address the source used, if this node translated it. policies: those that decided.
    """

    kind: Literal["Flow"]
    time: str
    node: str
    direction: str
    verdict: Verdict
    protocol: str
    source: Peer
    destination: Peer
    service: NotRequired[str]
    policies: list[str]
    reason: str


class LeftOut(TypedDict):
    """How many flows are missing from the stream. The kernel's rate limits also tell whose they were."""

    kind: Literal["LeftOut"]
    time: str
    node: str
    count: int
    cause: str
    namespace: NotRequired[str]
    pod: NotRequired[str]
    direction: NotRequired[str]
    verdict: NotRequired[Verdict]


class NodeStatus(TypedDict):
    """A node reports its flows from now on, or it does not because of a problem."""

    kind: Literal["NodeStatus"]
    node: str
    problem: str


class Ready(TypedDict):
    """Every node has answered or failed once. nodes: how many of them report."""

    kind: Literal["Ready"]
    nodes: int


Record = Flow | LeftOut | NodeStatus | Ready


def path(namespace: str) -> str:
    """Return the API path of a namespace's flows, or of all flows for an empty name."""
    return f"/apis/{GROUP}/{VERSION}/{f'namespaces/{namespace}/' if namespace else ''}{PLURAL}"
