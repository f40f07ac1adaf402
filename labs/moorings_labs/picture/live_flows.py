"""The flows that the dashboard shows: those since it started, summed up by what they have in common."""

import asyncio
from contextlib import AsyncExitStack, aclosing
from dataclasses import dataclass, field
from pathlib import Path
from typing import NamedTuple, cast

from moorings_cni.flows.peer_names import NamedFlow
from moorings_core.base.backoff import Backoff
from moorings_core.client.flows import reader
from moorings_core.client.flows.selection import Selection
from moorings_core.client.http import HttpClient
from moorings_core.ports import dns
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.flows import Flow, Record

MAX_CONVERSATIONS = 100
"""For each verdict, so that allowed connections do not displace drops"""
RETRY = Backoff(1.0, 5.0)
API = "the API server"


class Conversation(NamedTuple):
    """Flows that differ only in time and source port."""

    direction: str
    protocol: str
    source: str
    destination: str
    reason: str


class Activity(NamedTuple):
    """How often a conversation was reported, and the last time in RFC 3339."""

    reports: int
    last: str


@dataclass
class FlowSummary:
    """conversations: by verdict, the most recent last. problems: why flows are missing, by where they come from."""

    conversations: dict[str, dict[Conversation, Activity]] = field(default_factory=dict)
    left_out: int = 0
    problems: dict[str, str] = field(default_factory=dict)
    routine: int = 0
    """how many allowed probes and DNS queries are not among the conversations"""

    def add(self, record: Record) -> None:
        """Take in a record of the stream."""
        if record["kind"] == "Flow" and _is_routine(record):
            self.routine += 1
        elif record["kind"] == "Flow":
            recent = self.conversations.setdefault(record["verdict"], {})
            conversation = Conversation(record["direction"], record["protocol"], *reader.endpoints(record), record["reason"])
            earlier = recent.pop(conversation, Activity(0, ""))
            recent[conversation] = Activity(earlier.reports + 1, record["time"])
            if len(recent) > MAX_CONVERSATIONS:
                del recent[next(iter(recent))]
        elif record["kind"] == "LeftOut":
            self.left_out += record["count"]
        elif record["kind"] == "NodeStatus":
            self.problems[record["node"]] = record["problem"]
        self.problems.pop(API, None)


def _is_routine(flow: Flow) -> bool:
    """A probe is what a node sends straight to one of its pods."""
    named = cast("NamedFlow", flow)
    is_own_node = named.get("peerKind") == "node" and named.get("peerNode") == flow["node"]
    is_probe = is_own_node and flow["direction"] == "Ingress" and "service" not in flow
    return flow["verdict"] == "allowed" and (is_probe or flow["destination"]["port"] == dns.PORT)


async def follow(kubeconfig: Path, summary: FlowSummary) -> None:
    """Keep a summary current until cancelled."""
    delay = 0.0
    while True:
        summary.problems.setdefault(API, "connecting")
        try:
            async with AsyncExitStack() as stack:
                client = HttpClient.from_kubeconfig(kubeconfig)
                stack.push_async_callback(client.close)
                records = await stack.enter_async_context(aclosing(reader.watch(client, Selection())))
                async for record in records:
                    delay = 0.0
                    summary.add(record)
            summary.problems = {}
        except (MooringsError, OSError) as error:
            summary.problems = {API: str(error) or "timeout"}
        delay = RETRY.after(delay)
        await asyncio.sleep(delay)
