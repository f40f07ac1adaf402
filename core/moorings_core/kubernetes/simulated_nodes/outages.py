"""When a simulated node is cut off: by the outages of the cluster file, or by its annotation. Pure."""

import math
from collections.abc import Sequence
from typing import NamedTuple

from moorings_core.ports.objects import Object
from moorings_core.ports.simulation import CUT_OFF, Outage

from .clock import chance, unix_time
from .pod_rules import has_labels


class Reach(NamedTuple):
    """Whether a node is cut off, and the Unix time at which that may change."""

    cut_off: bool
    until: float = math.inf


def reach(node: Object, outages: Sequence[Outage], now: float) -> Reach:
    """Return how a node is at a time. Outages count from the Node's creation, so a restart does not shift them."""
    metadata = node["metadata"]
    if (metadata.get("annotations") or {}).get(CUT_OFF) == "true":
        return Reach(True)
    found = [_of(outage, i, metadata, now) for i, outage in enumerate(outages) if has_labels(metadata, outage.match_labels)]
    return Reach(any(each.cut_off for each in found), min((each.until for each in found), default=math.inf))


def _of(outage: Outage, index: int, metadata: Object, now: float) -> Reach:
    """Each repetition draws its share of the nodes again."""
    first = unix_time(metadata["creationTimestamp"]) + outage.after
    if now < first:
        return Reach(False, first)
    turn = int((now - first) // outage.every) if outage.every else 0
    end = first + turn * outage.every + (outage.duration or math.inf)
    if now < end and chance(metadata["name"], index, turn) < outage.share:
        return Reach(True, end)
    return Reach(False, first + (turn + 1) * outage.every if outage.every else math.inf)
