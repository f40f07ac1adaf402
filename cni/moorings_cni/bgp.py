"""BGP for the transport `routed`: bird2 advertises this node's pod ranges to routers and learns their routes.

Only pod ranges pass the filters, in both directions. bird's own routes (protocol `bird`) have a metric above ours: a route of ours wins as
long as there is one. Sessions and the process are in moorings_core.network.bird.
Source: BIRD 2 user guide, Kernel (learn, graceful restart).
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from ipaddress import ip_network
from typing import Any

from moorings_core.base.addresses import Network
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.rtnetlink import Route
from moorings_core.network.bird import daemon, sessions
from moorings_core.network.bird.sessions import BgpConfig, Part
from moorings_core.ports.network import NetworkError, Peer

from . import routes

METRICS = {4: 512, 6: 2048}
"""Of bird's routes: above those of ours, which have the kernel's default (0, and 1024 for IPv6)."""
STANDBY_PREFERENCE = 90
"""Ranks a route below those of other BGP sessions, which have 100"""
STANDBY = f"function standby() {{ preference = {STANDBY_PREFERENCE}; return true; }}"
FIELD = "network.parameters.bgp"


def parse_config(parameters: Mapping[str, Any]) -> BgpConfig | None:
    """Parse network.parameters.bgp; None when it is not set. Raises NetworkError for invalid values."""
    sessions.check_fields(FIELD, parameters.get("bgp"))
    return sessions.parse_config(FIELD, parameters.get("bgp"))


def config_of(node: Peer, parameters: Mapping[str, Any]) -> BgpConfig | None:
    """Return the AS number and routers of a node; None where it has no router. Raises NetworkError for invalid values."""
    config = parse_config(parameters)
    selected = config.for_node(node.labels) if config else None
    return selected if selected and selected.routers else None


def check(parameters: Mapping[str, Any]) -> None:
    """Raise NetworkError when the BGP configuration is invalid, or bird is not installed."""
    if parse_config(parameters) is not None:
        daemon.check_installed(FIELD)


def part(
    speaker: BgpConfig, own: Sequence[str], cluster: Sequence[str], on_link: Callable[[str], bool], standby: BgpConfig | None = None
) -> Part:
    """Return what bird does for the pods. Pure. own: the node's pod ranges; cluster: all pods' ranges; on_link: of a router.

    standby: further routers, whose routes are used only where the speaker's have none.
    """
    versions = {version: [cidr for cidr in cluster if ip_network(cidr).version == version] for version in (4, 6)}
    imports = {str(version): _foreign(version, own, inside) for version, inside in versions.items() if inside}
    exports = dict.fromkeys(imports, 'proto ~ "pods*"')
    made = sessions.sessions(speaker, on_link, imports, exports)
    lines = []
    if standby:
        known = {router.address for router in speaker.routers}
        further = replace(standby, routers=tuple(router for router in standby.routers if router.address not in known))
        made += sessions.sessions(further, on_link, {version: f"{taken} && standby()" for version, taken in imports.items()}, exports)
        lines.append(STANDBY)
    remote = not all(session.direct for session in made)
    lines += ["protocol direct { ipv4; ipv6; }"] if remote else []
    for version, inside in versions.items():
        mine = [cidr for cidr in own if ip_network(cidr).version == version]
        if mine:
            lines.append(f"protocol static pods{version} {{ ipv{version}; {' '.join(f'route {cidr} unreachable;' for cidr in mine)} }}")
        pods = _prefixes(inside)
        taken, learn = (f"import where !(net ~ {pods})" if pods else "import all", "learn; ") if remote else ("import none", "")
        channel = f"ipv{version} {{ {taken}; export where source = RTS_BGP; }}"
        lines.append(f"protocol kernel kernel{version} {{ metric {METRICS[version]}; graceful restart; {learn}{channel}; }}")
    return Part(made, tuple(lines))


def has_route(bird: daemon.Bird, pods: Network) -> bool:
    """Whether bird has given the kernel a route to a range. The kernel itself shows one behind ours only in a dump of all. Blocks."""
    return bird.has_exported(str(pods), f"kernel{pods.version}")


def require_ranked(bird: daemon.Bird, speaker: BgpConfig, standby: BgpConfig) -> None:
    """Raise NetworkError while routes still have the ranks from before speaker and standby changed places. Blocks.

    A changed filter takes effect only when the router has sent its routes again. Source: BIRD 2 user guide, `configure`; RFC 2918.
    """
    preferred = [router.address for router in speaker.routers]
    further = [router.address for router in standby.routers if router.address not in preferred]
    # The routes of a router that has died stay for its graceful restart. It is not waited for, unless it is the only way on.
    preferred = [router for router in preferred if bird.is_established(router)] or preferred
    further = [router for router in further if bird.is_established(router)]
    late = [router for router in preferred if bird.has_routes(router, f"where preference = {STANDBY_PREFERENCE}")]
    late += [router for router in further if bird.has_routes(router, f"primary where preference != {STANDBY_PREFERENCE}")]
    if late:
        raise NetworkError(f"waiting for {' and '.join(late)} to advertise routes again, after a request for a BGP route refresh")


def advertised(bird: daemon.Bird, speaker: BgpConfig, ranges: Iterable[Network]) -> list[Route]:
    """Return a route to each range that one of the speaker's routers advertises. Blocks. Raises NetworkError without any session."""
    routers = [router.address for router in speaker.routers if bird.is_established(router.address)]
    if not routers:
        raise NetworkError(f"no BGP session with {' or '.join(router.address for router in speaker.routers)}")
    with rtnetlink.connect() as connection:
        links = {link.name: link.index for link in connection.links()}
    hops = {cidr: hop for cidr in map(str, ranges) for router in routers if (hop := bird.next_hop(cidr, router))}
    return [routes.to_range(cidr, links[link], gateway, "", onlink=False) for cidr, (gateway, link) in hops.items() if link in links]


def _foreign(version: int, own: Sequence[str], inside: Iterable[str]) -> str:
    """Return the condition of routes to other nodes' pods."""
    mine = ", ".join(cidr for cidr in own if ip_network(cidr).version == version)
    return f"net ~ {_prefixes(inside)}" + (f" && !(net ~ [ {mine} ])" if mine else "")


def _prefixes(cidrs: Iterable[str]) -> str:
    """Return a prefix set with these ranges and all within them, "" without any: bird has no empty set."""
    inside = ", ".join(f"{cidr}+" for cidr in cidrs)
    return f"[ {inside} ]" if inside else ""
