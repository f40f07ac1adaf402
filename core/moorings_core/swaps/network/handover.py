"""What server and nodes agree on in a handover: a swap between a network of moorings and a foreign CNI plugin. Pure.

Nodes move in the order of their names, so one name in the directive tells every node who wires the pods of every other.
"""

from collections.abc import Sequence
from dataclasses import replace
from ipaddress import ip_network

from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.network import Peer
from moorings_core.swaps.directives import Stage
from moorings_core.swaps.follower import Assignment

UP_TO = "upTo"
"""In a directive and in the swap's state: the last node that uses the target"""
ALL_NODES = "~"
"""Sorts after every node's name"""
MISSING = "missing"
"""In a report: what the foreign plugin still lacks on the node"""


def involves_external(assignment: Assignment) -> bool:
    """Whether a foreign plugin is in use, or on either side of the running swap."""
    directive = assignment.directive
    return any(choice.backend in EXTERNAL_NAMES for choice in ((directive.source, directive.target) if directive else (assignment.active,)))


def is_external(assignment: Assignment, node: str) -> bool:
    """Whether the foreign plugin is to wire a node's pods."""
    directive = assignment.directive
    if directive is None or UP_TO not in directive.detail:
        return assignment.active.backend in EXTERNAL_NAMES
    return (directive.target if node <= directive.detail[UP_TO] else directive.source).backend in EXTERNAL_NAMES


def is_mixed(assignment: Assignment) -> bool:
    """Whether both networks run. The foreign one is verified alone, or it might live off our rules."""
    if assignment.standby is None or (assignment.stage is Stage.VERIFY and assignment.active.backend in EXTERNAL_NAMES):
        return False
    return (assignment.active.backend in EXTERNAL_NAMES) != (assignment.standby.backend in EXTERNAL_NAMES)


def bridged_peers(assignment: Assignment, node: str, peers: Sequence[Peer]) -> list[Peer]:
    """Return the peers that our transport reaches while both networks run: all, except between two nodes of the foreign plugin.

    Each range is routed as two halves, which win over the foreign plugin's route to it without replacing that.
    """
    return [
        replace(peer, pod_cidrs=tuple(str(half) for cidr in peer.pod_cidrs for half in ip_network(cidr).subnets()))
        for peer in peers
        if not (is_external(assignment, node) and is_external(assignment, peer.name))
    ]
