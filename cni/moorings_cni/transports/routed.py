"""Transport `routed`: plain routes to other nodes' pods, via nodes on the same link.

With parameter `bgp` pod ranges are advertised to routers, and nodes on other links are reached by routes learned from them: see `bgp`.
"""

import asyncio
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from ipaddress import ip_network
from pathlib import Path
from typing import Any

from moorings_cni import bgp, routes, uplink
from moorings_cni.backend import Backend
from moorings_cni.routes import State
from moorings_cni.transports.unreachable import Problems
from moorings_cni.uplink import Uplink
from moorings_core.base.addresses import Network
from moorings_core.base.log import get_logger
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.rtnetlink import Route
from moorings_core.kernel.rtnetlink.objects import BIRD, UNICAST
from moorings_core.network.bird.daemon import PODS, Bird
from moorings_core.ports.network import Peer, PeerChange, Transport
from moorings_core.ports.node import NodeContext

log = get_logger(__name__)
OFF_LINK_ADVICE = "routed needs one L2, or bgp with a peer that selects this node"
BGP_SETTLING_SECONDS = 30.0
"""For sessions to come up and routers to pass the ranges on"""


class Routed(Transport):
    """The transport on one node."""

    name = "routed"
    own_annotations = ()

    def __init__(self, parameters: Mapping[str, Any], directory: Path, cluster: Sequence[str]) -> None:
        """directory: where bird's files are; cluster: the ranges of all pods."""
        self._parameters, self._cluster, self._bird = parameters, cluster, Bird(directory)
        self._standby: Mapping[str, Any] = {}
        self.settling_seconds = BGP_SETTLING_SECONDS if parameters.get("bgp") else 0.0
        self._under: Uplink | None = None
        self._has_routers = bool(parameters.get("bgp"))
        self._problems = Problems()
        self._unadvertised: dict[Network, Route | None] = {}
        """The ranges beyond the link that no router advertises, each with the route of ours that stays until one does"""

    def overhead(self, addresses: Sequence[str]) -> int:
        """Nothing is added to a packet."""
        return 0

    def accept_also(self, parameters: Mapping[str, Any]) -> None:
        """Keep sessions with the routers of other parameters, too."""
        self._standby = parameters

    async def route_probes(self, own: Peer, targets: Mapping[str, Peer]) -> None:
        """Route single addresses to their nodes, or as the routers of these parameters advertise."""
        await asyncio.to_thread(self._route_probes, own, targets)

    async def require_routers(self, own: Peer) -> None:
        """Raise NetworkError if this node has routers, and no session with any of them."""
        if speaker := bgp.config_of(own, self._parameters):
            await asyncio.to_thread(bgp.advertised, self._bird, speaker, ())

    async def accept(self, own: Peer, peers: Sequence[Peer]) -> None:
        """Check that all peers are on the link, and take packets in whose answers may still leave by another device."""
        await asyncio.to_thread(self._accept, own, peers)

    async def carry(self, own: Peer, peers: Sequence[Peer]) -> None:
        """Route the peers' ranges to their addresses."""
        await asyncio.to_thread(self._carry, own, peers)

    async def change_peers(self, change: PeerChange, *, carries: bool) -> bool:
        """Change the routes of some peers. Raises Unreachable while any peer is."""
        if self._under is None:
            return False
        if not self._has_routers:
            await asyncio.to_thread(change_on_link, partial(desired_state, self._under), self._problems, change, carries)
        else:
            await asyncio.to_thread(self._change_with_bgp, self._under, change, carries)
        return True

    async def withdraw(self) -> None:
        """End BGP; routes of ours are taken over by the next transport, and there is no device."""
        await asyncio.to_thread(self._bird.withdraw, PODS)

    def _route_probes(self, own: Peer, targets: Mapping[str, Peer]) -> None:
        peers = list(targets.values())
        state, problems = desired_state(uplink.find(own.addresses), peers)
        speaker = bgp.config_of(own, self._parameters)
        if speaker is None:
            Problems(problems).check()
        advertised = bgp.advertised(self._bird, speaker, _unrouted(peers, state)) if speaker else []
        routes.put_trials(targets, [*state.routes, *advertised])

    def _change_with_bgp(self, under: Uplink, change: PeerChange, carries: bool) -> None:
        """BGP is trusted with a new range until the next comparison, but a route of ours goes only once bird has one behind it."""
        (before, old_problems), after = desired_state(under, change.before, ()), desired_state(under, change.after, ())[0]
        waited = {each: self._unadvertised.pop(each) for each in _unrouted(change.before, before) if each in self._unadvertised}
        beyond = _unrouted(change.after, after)
        waiting = {each: route for each, route in waited.items() if each in beyond}
        waiting |= {r.destination: r for r in before.routes if r.destination in beyond and not bgp.has_route(self._bird, r.destination)}
        if carries:
            routes.change(_with_kept(before, waited), _with_kept(after, waiting))
        self._unadvertised |= waiting
        self._problems.replace(old_problems, desired_state(under, change.after, beyond - waiting.keys())[1])
        self._problems.check()

    def _accept(self, own: Peer, peers: Sequence[Peer]) -> None:
        self._under = under = uplink.find(own.addresses)
        uplink.loosen_reverse_path_filter(under.link.name)
        speaks = self._speak(own, under)
        with rtnetlink.connect() as connection:
            self._resolve(under, peers, learned(connection) if speaks else None)
        self._problems.check()

    def _resolve(self, under: Uplink, peers: Sequence[Peer], by_routers: set[Network] | None) -> State:
        """Return the routes to all peers, and note those that cannot be reached."""
        desired, problems = desired_state(under, peers, by_routers)
        self._problems = Problems(problems)
        self._unadvertised = dict.fromkeys(_unrouted(peers, desired) - by_routers) if problems and by_routers is not None else {}
        return desired

    def _speak(self, own: Peer, under: Uplink) -> bool:
        """Run BGP, if a peer selects this node; return whether."""
        speaker = bgp.config_of(own, self._parameters)
        standby = bgp.config_of(own, self._standby)
        if first := speaker or standby:
            self._bird.ensure(PODS, bgp.part(first, own.pod_cidrs, self._cluster, under.on_link, standby), own.addresses)
        else:
            self._bird.withdraw(PODS)
        self._has_routers = speaker is not None
        return self._has_routers

    def _carry(self, own: Peer, peers: Sequence[Peer]) -> None:
        self._under = under = uplink.find(own.addresses)
        speaks = self._speak(own, under)
        with rtnetlink.connect() as connection:
            desired = self._resolve(under, peers, learned(connection) if speaks else None)
            actual = routes.actual(connection)
            if self._unadvertised:  # what led to a node that no router knows (yet) goes on doing so
                known = {route.destination for route in desired.routes} | learned(connection)
                desired = State((*desired.routes, *(r for r in actual.routes if r.type == UNICAST and r.destination not in known)))
                self._unadvertised |= {r.destination: r for r in desired.routes if r.destination in self._unadvertised}
            requests = routes.plan(desired, actual)
            connection.apply(requests)
        if requests:
            log.info("routes to peers changed", peers=len(peers), requests=len(requests))
        speaker, standby = bgp.config_of(own, self._parameters), bgp.config_of(own, self._standby)
        if speaker and standby:
            bgp.require_ranked(self._bird, speaker, standby)
        self._problems.check()


def change_on_link(
    state_of: Callable[[Sequence[Peer]], tuple[State, list[str]]], problems: Problems, change: PeerChange, carries: bool
) -> None:
    """Apply a change of peers to the routes and to problems. Raises as `routes.change`, and Unreachable while there are problems."""
    (before, old), (after, new) = map(state_of, change)
    if carries:
        routes.change(before, after)
    problems.replace(old, new)
    problems.check()


def _unrouted(peers: Sequence[Peer], state: State) -> set[Network]:
    return {ip_network(cidr) for _, cidr in routes.ranges(peers)} - {route.destination for route in state.routes}


def _with_kept(state: State, kept: Mapping[Network, Route | None]) -> State:
    return State((*state.routes, *filter(None, kept.values())))


def learned(connection: rtnetlink.Connection) -> set[Network]:
    """Return the destinations of routes learned by BGP; unreachable ones do not count."""
    routes_ = (route for family in (2, 10) for route in connection.routes(family, BIRD))
    return {route.destination for route in routes_ if route.type == UNICAST}


def desired_state(under: Uplink, peers: Sequence[Peer], by_routers: Collection[Network] | None = None) -> tuple[State, list[str]]:
    """Return the routes, and in words which peers cannot be routed to. Pure. by_routers: what BGP has a way to; None: no BGP."""
    found: list[Route] = []
    problems: list[str] = []
    for peer, cidr in routes.ranges(peers):
        hop = routes.same_family(peer.addresses, cidr)
        if hop and under.on_link(hop):
            found.append(routes.to_range(cidr, under.link.index, hop, routes.same_family(under.local, cidr), onlink=False))
        elif by_routers is not None:
            if peer.live and ip_network(cidr) not in by_routers:
                problems.append(f"no router advertises a route to the pods of node {peer.name} ({cidr}) yet")
        elif not hop:
            problems.append(f"node {peer.name} has no address of the family of its pod range {cidr}")
        else:
            on = ", ".join(str(a.network) for a in under.addresses if not a.is_link_local)
            problems.append(f"node {peer.name} ({hop}) is not on the link of {under.link.name} ({on}): {OFF_LINK_ADVICE}")
    return State(tuple(found)), problems


def _transport(context: NodeContext, parameters: Mapping[str, Any]) -> Routed:
    return Routed(parameters, context.run / "bgp", context.config.network.pod_cidrs)


backend = Backend(_transport, bgp.check)
