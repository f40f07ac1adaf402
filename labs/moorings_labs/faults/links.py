"""Faults of a node's link: partition and packet loss, as nftables rules on the lab's switch.

The rules name ports by index, so that they do not match the link that the node gets at its next start. Source: nft(8), bridge family.
"""

from __future__ import annotations

from moorings_core.kernel.nftables import libnftables
from moorings_labs import network
from moorings_labs.lab import Lab

from .processes import FaultError, require_running


def drop(lab: Lab, kind: str, node: str, peer: str, *, percent: int = 100, one_way: bool = False) -> None:
    """Drop frames between a node and a peer, or everything else on the switch; one_way: only those that the node sends."""
    if peer == node:
        raise FaultError(f"--peer {peer}: expected another node than {node}")
    for each in filter(None, (node, peer)):
        require_running(lab, each)
    chance = f"numgen random mod 100 < {percent}" if percent < 100 else ""
    directions = (("iif", "oif"),) if one_way else (("iif", "oif"), ("oif", "iif"))
    table = _table(lab, kind, node)
    lines = [f"add table {table}", f"add chain {table} forward {{ type filter hook forward priority 0; }}"]
    for own, other in directions:
        to_peer = f"{other} {_port(lab, peer)}" if peer else ""
        lines.append(f"add rule {table} forward {own} {_port(lab, node)} {to_peer} {chance} drop")
    _run(lab, lines)


def heal(lab: Lab, kind: str, node: str) -> None:
    """Delete the rules of one kind of a node, if there are any."""
    if (network.NETNS / lab.layout.switch).exists():
        _run(lab, [f"{verb} table {_table(lab, kind, node)}" for verb in ("add", "delete")])


def _port(lab: Lab, node: str) -> str:
    return network.port_name(lab.plan(node).address)


def _table(lab: Lab, kind: str, node: str) -> str:
    return f"bridge fault_{kind}_{_port(lab, node)}"


def _run(lab: Lab, lines: list[str]) -> None:
    libnftables.run_sync("\n".join(lines), netns=str(network.NETNS / lab.layout.switch))
