"""Announces load balancer addresses to routers by BGP: each as a route of its own, from every node that may serve it.

Routers spread connections over the nodes (ECMP). bird goes on while the agent is away, and so do the routes; a node that is to leave
withdraws them first. Sessions with routers that the pod network speaks to as well are shared with it (`moorings_core.network.bird`).

cloud: {backend: metal, parameters: {pools: [...], bgp: {asn: 64512, communities: ["64512:100"], peers: [{address: 192.0.2.1, asn:
64513, bfd: true}]}}}
"""

import asyncio
import contextlib
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from ipaddress import ip_address
from pathlib import Path
from typing import Any

from moorings_core.base import problems
from moorings_core.base.log import get_logger
from moorings_core.base.polling import is_set_within
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.namespaces import call_in
from moorings_core.network.bird import daemon
from moorings_core.network.bird.daemon import BALANCERS, Bird
from moorings_core.network.bird.sessions import BgpConfig, Part, check_fields, parse_config, sessions
from moorings_core.ports.network import NetworkError

log = get_logger(__name__)
FIELD = "cloud.parameters.bgp"
FIELDS = ("asn", "nodeASNs", "hold", "communities", "localPref", "peers")
KNOWN = {"no-export": "65535:65281", "no-advertise": "65535:65282"}
"""Communities by name. Source: RFC 1997"""
# Seconds: between a change and bird's next configuration; between looks whether bird runs; after a failure
COALESCE = 0.05
CHECK = 5.0
RETRY = 2.0


@dataclass(frozen=True, slots=True)
class Announcement:
    """How addresses are announced. communities: "65535:65281", large ones with three numbers; local_pref 0: not sent."""

    config: BgpConfig
    communities: tuple[str, ...] = ()
    local_pref: int = 0


@dataclass(frozen=True, slots=True)
class Neighbor:
    """A router that is configured by a BGPPeer object, and the IP versions ("4", "6") of the routes that it takes."""

    config: BgpConfig
    versions: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Route:
    """A prefix for some neighbors, by their names; the attributes are as in `Announcement`."""

    prefix: str
    neighbors: frozenset[str]
    communities: tuple[str, ...] = ()
    local_pref: int = 0


def parse(parameters: Mapping[str, Any]) -> Announcement | None:
    """Parse cloud.parameters.bgp; None when it is not set. Raises NetworkError for invalid values."""
    given = parameters.get("bgp")
    check_fields(FIELD, given, FIELDS)
    config = parse_config(FIELD, given)
    if given is None or config is None:
        return None
    try:
        return Announcement(config, tuple(map(parse_community, given.get("communities") or ())), int(given.get("localPref", 0)))
    except (TypeError, ValueError) as error:
        raise NetworkError(f"{FIELD}: {error}") from None


def parse_community(text: Any) -> str:
    """Return a community in numbers. Raises ValueError."""
    found = KNOWN.get(str(text), str(text))
    numbers = found.split(":")
    most = {2: 0xFFFF, 3: 0xFFFFFFFF}.get(len(numbers), -1)
    if not all(number.isascii() and number.isdecimal() and int(number) <= most for number in numbers):
        raise ValueError(f'communities: expected "64512:100", "64512:1:2" or {" or ".join(KNOWN)}, got {text!r}')
    return found


def part(announcement: Announcement, addresses: Collection[str], own: Sequence[str], on_link: Callable[[str], bool]) -> Part:
    """Return what bird does for load balancers. Pure. own: the node's addresses; on_link: whether a router is on the node's link."""
    exports = {("6" if ":" in address else "4"): 'proto ~ "balancers*"' for address in own}
    lines = []
    for version in (4, 6):
        routes = [
            f"route {address}/{32 if version == 4 else 128} unreachable;"
            for address in sorted(addresses)
            if (":" in address) == (version == 6)
        ]
        if routes:
            channel = f"ipv{version} {{ import filter {{ {_attributes(announcement)}accept; }}; }};"
            lines.append(f"protocol static balancers{version} {{ {channel} {' '.join(routes)} }}")
    return Part(sessions(announcement.config, on_link, {}, exports), tuple(lines))


def advertised_part(
    neighbors: Mapping[str, Neighbor], routes: Collection[Route], own: Sequence[str], on_link: Callable[[str], bool]
) -> Part:
    """As `part`, for BGPPeers and the routes of BGPAdvertisements."""
    lines = []
    exports: dict[str, dict[str, str]] = {name: {} for name in neighbors}
    for version in sorted({"6" if ":" in address else "4" for address in own}):
        family = [route for route in routes if (":" in route.prefix) == (version == "6") and route.neighbors & neighbors.keys()]
        attributes: dict[str, set[str]] = {}
        for route in family:
            attributes.setdefault(route.prefix, set()).add(_attributes(route))
        statics = (f"route {prefix} unreachable {{ {''.join(sorted(words))}}};" for prefix, words in sorted(attributes.items()))
        lines.append(f"protocol static advertised{version} {{ ipv{version}; {' '.join(statics)} }}")
        for name in (name for name, neighbor in neighbors.items() if version in neighbor.versions):
            prefixes = ", ".join(sorted({route.prefix for route in family if name in route.neighbors}))
            exports[name][version] = f'proto = "advertised{version}" && net ~ [ {prefixes} ]' if prefixes else "false"
    peerings = (session for name, neighbor in neighbors.items() for session in sessions(neighbor.config, on_link, {}, exports[name]))
    return Part(tuple(peerings), tuple(lines))


def _attributes(announcement: Announcement | Route) -> str:
    words = [f"bgp_local_pref = {announcement.local_pref}; "] if announcement.local_pref else []
    for community in announcement.communities:
        numbers = community.split(":")
        kind = "bgp_community" if len(numbers) == 2 else "bgp_large_community"
        words.append(f"{kind}.add(({', '.join(numbers)})); ")
    return "".join(words)


class BgpAnnouncer:
    """Keeps a node's bird at what is to be announced."""

    def __init__(self, announcement: Announcement | None, addresses: Sequence[str], directory: Path, netns: str | None = None) -> None:
        """announcement None: nothing is announced any more; addresses: the node's; directory: where bird's files are."""
        self._configured = announcement
        self._announcement: Announcement | None = None
        self._addresses = addresses
        self._netns = netns
        self._bird = Bird(directory)
        self._announced: set[str] = set()
        self._neighbors: Mapping[str, Neighbor] = {}
        self._routes: dict[str, frozenset[Route]] = {}
        self._exported = frozenset[str]()
        """The addresses in bird's configuration"""
        self._woken = asyncio.Event()
        self.select_by({})

    def select_by(self, labels: Mapping[str, str]) -> None:
        """Take the AS number and the routers that the cluster file gives a node with these labels."""
        if self._configured is None:
            return
        config = self._configured.config.for_node(labels)
        announcement = replace(self._configured, config=config) if config.routers else None
        if announcement != self._announcement:
            self._announcement = announcement
            self._woken.set()

    def peer_with(self, neighbors: Mapping[str, Neighbor]) -> None:
        """Set the routers besides those of the cluster file."""
        if neighbors != self._neighbors:
            self._neighbors = neighbors
            self._woken.set()

    def advertise(self, address: str, routes: frozenset[Route]) -> None:
        """Set the routes by which those routers learn an address."""
        if routes != self._routes.pop(address, frozenset()):
            self._woken.set()
        if routes:
            self._routes[address] = routes

    def announce(self, address: str) -> None:
        """Announce an address from now on."""
        if address not in self._announced:
            self._announced.add(address)
            self._woken.set()

    def withdraw(self, address: str) -> None:
        """Announce an address no longer."""
        if address in self._announced:
            self._announced.remove(address)
            self._woken.set()

    @property
    def routers(self) -> list[str]:
        """The addresses of this node's routers."""
        configs = [*([self._announcement.config] if self._announcement else []), *(each.config for each in self._neighbors.values())]
        return [router.address for config in configs for router in config.routers]

    async def learnt(self) -> Collection[str]:
        """Return the addresses that bird exports, if it has a session with a router."""
        routers = self.routers
        has_session = await asyncio.to_thread(lambda: any(map(self._bird.is_established, routers)))
        return self._exported if has_session else ()

    async def run(self) -> None:
        """Serve until cancelled; as long as there is something to announce bird stays, and the routes with it."""
        try:
            await self._follow()
        finally:
            problems.clear("cloud", "bgp")
            if not (self._announced or self._routes):
                with contextlib.suppress(NetworkError, OSError):
                    await asyncio.to_thread(call_in, self._netns, partial(self._bird.withdraw, BALANCERS))

    async def _follow(self) -> None:
        while True:
            self._woken.clear()
            wait = CHECK if self._announcement or self._neighbors else None
            try:
                addresses = frozenset((*(self._announced if self._announcement else ()), *self._routes))
                await asyncio.to_thread(call_in, self._netns, self._apply)
                self._exported = addresses
                problems.clear("cloud", "bgp")
            except (NetworkError, OSError) as error:
                log.error("announcing load balancer addresses by BGP failed, retrying", error=str(error), retry=RETRY)
                problems.report("cloud", f"load balancer addresses are not announced by BGP: {error}", topic="bgp")
                wait = RETRY
            await is_set_within(self._woken, wait)
            await asyncio.sleep(COALESCE)

    def _apply(self) -> None:
        """Blocks. Raises NetworkError, OSError."""
        if not (self._announcement or self._neighbors):
            self._bird.withdraw(BALANCERS)
            return
        on_link = _on_link(self._addresses)
        announcement = self._announcement  # the event loop may replace it meanwhile
        whole = part(announcement, tuple(self._announced), self._addresses, on_link) if announcement else Part()
        if neighbors := self._neighbors:
            daemon.check_installed("BGPPeer")
            routes = frozenset[Route]().union(*self._routes.values())
            advertised = advertised_part(neighbors, routes, self._addresses, on_link)
            whole = Part(whole.sessions + advertised.sessions, whole.protocols + advertised.protocols)
        self._bird.ensure(BALANCERS, whole, self._addresses)


def _on_link(addresses: Sequence[str]) -> Callable[[str], bool]:
    """Return what says whether a router is on the link with the node's addresses."""
    with rtnetlink.connect() as connection:
        have = connection.addresses()
    links = {entry.link for entry in have if str(entry.address.ip) in addresses}
    networks = [entry.address.network for entry in have if entry.link in links]
    return lambda router: any(ip_address(router) in network for network in networks)


def check(parameters: Mapping[str, Any]) -> None:
    """Raise NetworkError when the BGP configuration is invalid, or bird is not installed."""
    if parse(parameters) is not None:
        daemon.check_installed(FIELD)
