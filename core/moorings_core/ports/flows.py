"""The API streams network flows as these records, one JSON object per line. Empty lines keep the stream alive."""

from __future__ import annotations

from typing import Literal, NotRequired, TypedDict

GROUP = "flows.moorings.dev"
VERSION = "v1alpha1"
PLURAL = "flows"
VIEWER_ROLE = "moorings:flow-viewer"
HEARTBEAT_SECONDS = 5.0
Verdict = Literal["allowed", "dropped", "audit"]
"""The policies' decision. "audit" means that a flow was allowed, but would be dropped if the audited policies were enforced."""
VERDICTS: tuple[Verdict, ...] = ("allowed", "dropped", "audit")


class Peer(TypedDict):
    """One end of a connection.

    Attributes:
        services: The Services that select the destination pod and lead to its port, as NAMESPACE/NAME.
    """

    address: str
    port: int
    namespace: NotRequired[str]
    pod: NotRequired[str]
    services: NotRequired[list[str]]


class Flow(TypedDict):
    """A new connection or a dropped packet that leaves (Egress) or enters (Ingress) a pod.

    Attributes:
        service: The Service whose address the source used, if this node translated it.
        policies: The policies that decided the verdict.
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
    """A record that counts flows missing from the stream. If the kernel's rate limits dropped them, it also says whose they were."""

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
    """A record that says that a node reports its flows from now on, or which problem prevents that."""

    kind: Literal["NodeStatus"]
    node: str
    problem: str


class Ready(TypedDict):
    """A record that says that every node has answered or failed once, and counts the nodes that report flows."""

    kind: Literal["Ready"]
    nodes: int


Record = Flow | LeftOut | NodeStatus | Ready


def path(namespace: str) -> str:
    """Return the API path of a namespace's flows, or of all flows for an empty name."""
    return f"/apis/{GROUP}/{VERSION}/{f'namespaces/{namespace}/' if namespace else ''}{PLURAL}"
