"""Transport `routed`: plain routes to other nodes' pods, via nodes on the same link.

With parameter `bgp` pod ranges are advertised to routers, and nodes on other links are reached by routes learned from them: see `bgp`.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from ipaddress import IPv4Network, IPv6Network, ip_network
from pathlib import Path
from typing import Any

from moorings_cni import bgp, routes, uplink
from moorings_cni.backend import Backend
from moorings_cni.routes import State
from moorings_cni.uplink import Uplink
from moorings_core.bird.daemon import PODS, Bird
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.rtnetlink import Route
from moorings_core.kernel.rtnetlink.objects import BIRD, UNICAST
from moorings_core.log import get_logger
from moorings_core.ports.network import Peer, PeerChange, Unreachable
from moorings_core.ports.node import NodeContext

log = get_logger(__name__)


class Routed:
    """The transport on one node."""

    name = "routed"
    own_annotations = ()

    def __init__(self, parameters: Mapping[str, Any], directory: Path, cluster: Sequence[str]) -> None:
        """directory: where bird's files are; cluster: the ranges of all pods."""
        self._parameters, self._cluster, self._bird = parameters, cluster, Bird(directory)
        self._under: Uplink | None = None

    def overhead(self, addresses: Sequence[str]) -> int:
        """Nothing is added to a packet."""
        return 0

    async def accept(self, own: Peer, peers: Sequence[Peer]) -> None:
        """Check that all peers are on the link, and take packets in whose answers may still leave by another device."""
        await asyncio.to_thread(self._accept, own, peers)

    async def carry(self, own: Peer, peers: Sequence[Peer]) -> None:
        """Route the peers' ranges to their addresses."""
        await asyncio.to_thread(self._carry, own, peers)

    async def change_peers(self, change: PeerChange, *, carries: bool) -> bool:
        """Change the routes of some peers, unless that changes which are unreachable, or one leaves the link for BGP."""
        return await asyncio.to_thread(self._change_peers, change, carries)

    async def withdraw(self) -> None:
        """End BGP; routes of ours are taken over by the next transport, and there is no device."""
        await asyncio.to_thread(self._bird.withdraw, PODS)

    def _change_peers(self, change: PeerChange, carries: bool) -> bool:
        if self._under is None:
            return False
        by_routers = None if bgp.parse_config(self._parameters) is None else left_to_routers(self._under, change)
        return change_on_link(partial(desired_state, self._under, by_routers=by_routers), change, carries)

    def _accept(self, own: Peer, peers: Sequence[Peer]) -> None:
        self._under = under = uplink.find(own.addresses)
        uplink.loosen_reverse_path_filter(under.link.name)
        speaks = self._speak(own, under)
        with rtnetlink.connect() as connection:
            _, problems = desired_state(under, peers, learned(connection) if speaks else None)
        if problems:
            raise Unreachable("; ".join(problems))

    def _speak(self, own: Peer, under: Uplink) -> bool:
        """Run BGP, if it is configured; return whether."""
        speaker = bgp.parse_config(self._parameters)
        if speaker is None:
            return False
        self._bird.ensure(PODS, bgp.part(speaker, own.pod_cidrs, self._cluster, under.on_link), own.addresses)
        return True

    def _carry(self, own: Peer, peers: Sequence[Peer]) -> None:
        self._under = under = uplink.find(own.addresses)
        speaks = self._speak(own, under)
        with rtnetlink.connect() as connection:
            desired, problems = desired_state(under, peers, learned(connection) if speaks else None)
            actual = routes.actual(connection)
            if speaks and problems:  # what led to a node that no router knows (yet) goes on doing so
                known = {route.destination for route in desired.routes} | learned(connection)
                desired = State((*desired.routes, *(r for r in actual.routes if r.destination not in known)))
            requests = routes.plan(desired, actual)
            connection.apply(requests)
        if requests:
            log.info("routes to peers changed", peers=len(peers), requests=len(requests))
        if problems:  # the peers that can be reached are served first
            raise Unreachable("; ".join(problems))


def change_on_link(state_of: Callable[[Sequence[Peer]], tuple[State, list[str]]], change: PeerChange, carries: bool) -> bool:
    """Apply a change of peers; return False, with nothing done, where the problems of state_of change. Raises as `routes.change`."""
    (before, old_problems), (after, problems) = map(state_of, change)
    if old_problems != problems:
        return False
    if carries:
        routes.change(before, after)
    return True


def left_to_routers(under: Uplink, change: PeerChange) -> set[IPv4Network | IPv6Network]:
    """Return the ranges of a change for which BGP is trusted until the next comparison. Pure.

    Not those that have a route of ours: it may go only once a router has advertised the range.
    """
    direct, _ = desired_state(under, change.before)
    ranges = {ip_network(cidr) for _, cidr in routes.ranges([*change.before, *change.after])}
    return ranges - {route.destination for route in direct.routes}


def learned(connection: rtnetlink.Connection) -> set[IPv4Network | IPv6Network]:
    """Return the destinations of routes learned by BGP; unreachable ones do not count."""
    routes_ = (route for family in (2, 10) for route in connection.routes(family, BIRD))
    return {route.destination for route in routes_ if route.type == UNICAST}


def desired_state(
    under: Uplink, peers: Sequence[Peer], by_routers: Collection[IPv4Network | IPv6Network] | None = None
) -> tuple[State, list[str]]:
    """Return the routes, and in words which peers cannot be routed to. Pure. by_routers: what BGP has a way to; None: no BGP."""
    found: list[Route] = []
    problems: list[str] = []
    for peer, cidr in routes.ranges(peers):
        hop = routes.same_family(peer.addresses, cidr)
        if hop and under.on_link(hop):
            found.append(routes.to_range(cidr, under.link.index, hop, routes.same_family(under.local, cidr), onlink=False))
        elif by_routers is not None:
            if ip_network(cidr) not in by_routers:
                problems.append(f"no router advertises a route to the pods of node {peer.name} ({cidr}) yet")
        elif not hop:
            problems.append(f"node {peer.name} has no address of the family of its pod range {cidr}")
        else:
            on = ", ".join(str(a.network) for a in under.addresses if not a.is_link_local)
            problems.append(f"node {peer.name} ({hop}) is not on the link of {under.link.name} ({on}): routed needs one L2, or bgp")
    return State(tuple(found)), problems


def _transport(context: NodeContext, parameters: Mapping[str, Any]) -> Routed:
    return Routed(parameters, context.run / "bgp", context.config.network.pod_cidrs)


backend = Backend(_transport, bgp.check)
