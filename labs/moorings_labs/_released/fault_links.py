"""`moorings_labs.faults.links` of release 06c70b10."""

from moorings_labs.faults import healing, injection
from moorings_labs.faults.planning import Request
from moorings_labs.faults.records import Options
from moorings_labs.lab import Lab


def drop(lab: Lab, kind: str, node: str, peer: str, *, percent: int = 100, one_way: bool = False) -> None:
    """Drop frames between a node and a peer, or all others."""
    injection.inject(lab, Request(kind, node, Options(peer=peer, percent=percent, one_way=one_way)))


def drop_dns(lab: Lab, kind: str, node: str, *, percent: int = 100) -> None:
    """Drop the queries to a node's DNS, and its answers."""
    injection.inject(lab, Request(kind, node, Options(component="dns", percent=percent)))


def heal(lab: Lab, kind: str, node: str) -> None:
    """End a node's faults of one kind."""
    healing.heal(lab, [node], [kind], injection.HEAL_SECONDS)
