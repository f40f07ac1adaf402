"""The map of connections on the short cut, and how they leave it. Blocking; works in the caller's network namespace.

Policies judge only the client's packets, so conntrack has to be told who the client is.
"""

import socket
import struct
import time
from collections.abc import Collection
from contextlib import closing
from dataclasses import dataclass
from ipaddress import IPv6Address
from pathlib import Path

from moorings_core.kernel import bpf, sysctl
from moorings_core.kernel.conntrack import Tuple
from moorings_core.kernel.conntrack_adoption import AdoptingConntrack

from .inspection import present_pod_ids

END = struct.Struct("!16sH2x")
FLOW = struct.Struct("=Q20sI12xH2x?7x")
"""Of `struct flow`: last_seen, server, pod_id, has_fin, is_established"""
PIN = "short-cut-flows-1"
"""The number stands for these layouts: the next process may be of another release"""
IDLE_SECONDS = 3600
UNSETTLED_SECONDS = 120
"""For a connection that is opening or closing, as in conntrack"""
ESTABLISHED_TIMEOUT = "net/netfilter/nf_conntrack_tcp_timeout_established"


@dataclass(frozen=True, slots=True)
class Flow:
    """An element of the map. Its ends are packed, and the client's is the key."""

    client: bytes
    server: bytes
    pod_id: int
    idle_seconds: float
    is_settled: bool

    @property
    def has_expired(self) -> bool:
        """Whether it has been idle for too long to keep its place."""
        return self.idle_seconds > (IDLE_SECONDS if self.is_settled else UNSETTLED_SECONDS)

    def connection(self) -> Tuple:
        """Return the direction from the client to the server."""
        (client, client_port), (server, server_port) = END.unpack(self.client), END.unpack(self.server)
        return Tuple(_text(client), _text(server), socket.IPPROTO_TCP, client_port, server_port)


def release(flows: bpf.Map, staying_pods: Collection[int] = ()) -> None:
    """Hand the flows of all other pods to conntrack, and those that have expired. Raises OSError.

    Those of a deleted pod are only forgotten: answers pass every policy, and would reach the next pod with its address.
    """
    leaving = [flow for flow in _read(flows) if flow.has_expired or flow.pod_id not in staying_pods]
    if not leaving:
        return
    present = present_pod_ids()
    established_seconds = int(sysctl.read(ESTABLISHED_TIMEOUT))
    with closing(AdoptingConntrack()) as conntrack:
        for flow in leaving:
            if flow.pod_id in present:
                conntrack.adopt(flow.connection(), established_seconds if flow.is_settled else UNSETTLED_SECONDS)
            flows.delete([flow.client])


def release_pinned(directory: Path) -> None:
    """Hand over the flows that are pinned in a directory, if any, and remove the pin. Raises OSError."""
    pin = directory / PIN
    if pin.exists():
        with closing(bpf.open_map(pin, END.size, FLOW.size)) as flows:
            release(flows)
        pin.unlink(missing_ok=True)


def _read(flows: bpf.Map) -> list[Flow]:
    found = []
    now = time.monotonic()
    for client, value in flows.items().items():
        last_seen, server, pod_id, has_fin, is_established = FLOW.unpack(value)
        found.append(Flow(client, server, pod_id, now - last_seen / 1e9, is_established and not has_fin))
    return found


def _text(packed: bytes) -> str:
    address = IPv6Address(packed)
    return str(address.ipv4_mapped or address)
