"""Faults of a node's link: partition and packet loss, as nftables rules on the lab's switch; those of its DNS in the node itself.

The rules name ports by index, so that they do not match the link that the node gets at its next start. Source: nft(8), bridge family.
"""

from __future__ import annotations

from moorings_core.kernel.nftables import libnftables
from moorings_core.ports import dns
from moorings_labs.lab import Lab
from moorings_labs.networking import network

from . import components
from .processes import FaultError, require_running


def drop(lab: Lab, kind: str, node: str, peer: str, *, percent: int = 100, one_way: bool = False) -> None:
    """Drop frames between a node and a peer, or everything else on the switch; one_way: only those that the node sends."""
    if peer == node:
        raise FaultError(f"--peer {peer}: expected another node than {node}")
    for each in filter(None, (node, peer)):
        require_running(lab, each)
    directions = (("iif", "oif"),) if one_way else (("iif", "oif"), ("oif", "iif"))
    table = _table(lab, kind, node)
    lines = [f"add table {table}", f"add chain {table} forward {{ type filter hook forward priority 0; }}"]
    for own, other in directions:
        to_peer = f"{other} {_port(lab, peer)}" if peer else ""
        lines.append(f"add rule {table} forward {own} {_port(lab, node)} {to_peer} {_chance(percent)} drop")
    _run(lab, lines)


def drop_dns(lab: Lab, kind: str, node: str, *, percent: int = 100) -> None:
    """Drop the queries to a node's DNS and its answers. Those of the node's own pods never reach the switch."""
    components.require(lab, node, "dns")
    table = _dns_table(kind)
    lines = [f"add table {table}"]
    for hook, port in (("input", "dport"), ("output", "sport")):
        lines.append(f"add chain {table} {hook} {{ type filter hook {hook} priority 0; }}")
        lines.append(f"add rule {table} {hook} meta l4proto {{ tcp, udp }} th {port} {dns.PORT} {_chance(percent)} drop")
    libnftables.run_sync("\n".join(lines), netns=str(components.netns(lab, node)))


def heal(lab: Lab, kind: str, node: str) -> None:
    """Delete the rules of one kind of a node, if there are any."""
    if (network.NETNS / lab.layout.switch).exists():
        _run(lab, [f"{verb} table {_table(lab, kind, node)}" for verb in ("add", "delete")])
    if (netns := components.netns(lab, node)).exists():
        libnftables.run_sync(f"add table {_dns_table(kind)}\ndelete table {_dns_table(kind)}", netns=str(netns))


def _chance(percent: int) -> str:
    return f"numgen random mod 100 < {percent}" if percent < 100 else ""


def _dns_table(kind: str) -> str:
    return f"inet fault_{kind}_dns"


def _port(lab: Lab, node: str) -> str:
    return network.port_name(lab.plan(node).address)


def _table(lab: Lab, kind: str, node: str) -> str:
    return f"bridge fault_{kind}_{_port(lab, node)}"


def _run(lab: Lab, lines: list[str]) -> None:
    libnftables.run_sync("\n".join(lines), netns=str(network.NETNS / lab.layout.switch))
