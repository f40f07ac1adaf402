"""What the steps of a network swap and the nodes tell each other about probes. Pure."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from moorings_core.swaps.directives import MAX_ERROR

ROUND = "round"
"""In a directive's detail: probe the target. Each round has another value"""
UNPROBED = "unprobed"
"""In a directive's detail: the swap is forced, so no probes follow"""


@dataclass(frozen=True, slots=True)
class ProbeResult:
    """One round on one node.

    passed: how many peers have answered. failed: what was lost, by peer. excused: peers that lost probes before the swap, too.
    settling: for how many seconds failures may be temporary.
    """

    passed: int = 0
    failed: Mapping[str, str] = field(default_factory=dict)
    excused: tuple[str, ...] = ()
    settling: float = 0.0

    @classmethod
    def from_detail(cls, detail: Mapping[str, Any]) -> ProbeResult:
        """Return what a report says. One that can't be read confirms nothing."""
        try:
            failed = {peer: str(loss)[:MAX_ERROR] for peer, loss in detail["failed"].items()}
            return cls(int(detail["passed"]), failed, tuple(map(str, detail["excused"])), float(detail["settling"]))
        except (KeyError, TypeError, ValueError, AttributeError, OverflowError):
            return cls()
