"""Tells the loss of a node from a server that is cut off from most nodes, and still hears a few, such as the one on its own machine.

The node controller taints nodes in that case, too: as upstream's, it counts by zone, and slows down only from three silent nodes.
That is harmless for pods that tolerate the taint for minutes, but a failover would fence healthy databases at once.
"""

from collections.abc import Iterable
from datetime import datetime

from moorings_core.client.resources import LEASES, NODES
from moorings_core.kubernetes.controllers.framework import View
from moorings_core.kubernetes.controllers.nodelifecycle import LEASE_NAMESPACE
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, condition_of, name_of
from moorings_core.ports.simulation import is_simulated

MACHINES = "machines"
"""An index of nodes, and its only value"""


def machines(node: Object) -> Iterable[str]:
    """Index function MACHINES."""
    return () if is_simulated(node) else (MACHINES,)


def is_among_silent_majority(lost: Object, view: View, now: datetime, grace: float) -> bool:
    """Whether more than half of the nodes fell silent together with a lost one. Those that were lost before don't count.

    Nodes are declared lost, and return, some seconds apart. So one with an overdue Lease, or one that has just returned, counts as silent.
    Both times are by the node's clock; a wrong one can delay a failover, and never makes it unsafe.
    """
    lost_for = timestamps.since(_ready(lost).get("lastTransitionTime"), now)
    heard = silent = 0
    for node in view.by_index(NODES, MACHINES, MACHINES):
        ready = _ready(node)
        changed = timestamps.parse(ready.get("lastTransitionTime"))
        age = abs((now - changed).total_seconds()) if changed else float("inf")
        if ready.get("status", "Unknown") == "Unknown":
            silent += age <= lost_for + grace
        elif age < grace or _lease_age(node, view, now) > grace / 2:
            silent += 1
        else:
            heard += 1
    return silent > heard


def _ready(node: Object) -> Object:
    return condition_of(node, "Ready") or {}


def _lease_age(node: Object, view: View, now: datetime) -> float:
    lease = view.get(LEASES, name_of(node), LEASE_NAMESPACE) or {}
    return timestamps.since(lease.get("spec", {}).get("renewTime"), now)
