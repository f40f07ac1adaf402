"""What the steps of a network swap and the nodes tell each other about probes. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from moorings_core.swaps.directives import MAX_ERROR

ROUND = "round"
"""In a directive's detail: probe the target. Each round has another value"""
UNPROBED = "unprobed"
"""In a directive's detail: no probes follow"""


@dataclass(frozen=True, slots=True)
class ProbeResult:
    """One round on one node.

    passed: how many peers have answered. failed: what was lost, by peer. excused: peers that lost probes before the swap, too.
    settling: for how many seconds failures may be temporary. reached: peers that answer full-size packets.
    uses_udp: the node has sent and answered UDP over the target.
    cut_off: the hosts outside the cluster that answered a pod before the swap, and do not now.
    """

    passed: int = 0
    failed: Mapping[str, str] = field(default_factory=dict)
    excused: tuple[str, ...] = ()
    settling: float = 0.0
    reached: tuple[str, ...] = ()
    uses_udp: bool = False
    cut_off: tuple[str, ...] = ()

    @classmethod
    def from_detail(cls, detail: Mapping[str, Any]) -> ProbeResult:
        """Return what a report says. One that can't be read confirms nothing."""
        try:
            failed = {peer: str(loss)[:MAX_ERROR] for peer, loss in detail["failed"].items()}
            excused = tuple(map(str, detail["excused"]))
            reached = tuple(map(str, detail.get("reached", ())))
            cut_off = tuple(str(host)[:MAX_ERROR] for host in detail.get("cut_off", ()))
            return cls(int(detail["passed"]), failed, excused, float(detail["settling"]), reached, bool(detail.get("uses_udp")), cut_off)
        except (KeyError, TypeError, ValueError, AttributeError, OverflowError):
            return cls()


def unconfirmed_nodes(results: Mapping[str, ProbeResult]) -> list[str]:
    """Return the nodes that have neither reached a peer nor been reached. A single node has no path to confirm."""
    if len(results) < 2:
        return []
    reached = {peer for result in results.values() for peer in result.reached}
    return sorted(node for node, result in results.items() if not (result.passed or result.reached or node in reached))


def isolated_nodes(results: Mapping[str, ProbeResult]) -> list[str]:
    """Return the unconfirmed nodes for which the network is to blame, because both ends of a lost probe were able to answer."""
    able = {node for node, result in results.items() if result.uses_udp}
    return [node for node in unconfirmed_nodes(results) if node in able and able.intersection(results[node].excused)]
