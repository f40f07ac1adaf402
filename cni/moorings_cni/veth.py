"""The veth pair of a pod, with host addresses in the pod and host routes on the node. The same for every transport.

The pod sees one gateway (169.254.1.1, fe80::1); permanent neighbour entries on both sides lead there and
back, so nothing depends on ARP, proxy ARP or a default route of the node. `expected` says what there is to be, `differences`
compares, `wire` makes it in two system calls: one in the node's namespace, one in the pod's.
"""

import hashlib
from collections.abc import Sequence
from collections.abc import Set as AbstractSet
from dataclasses import replace
from ipaddress import IPv4Network, IPv6Network, ip_address, ip_interface, ip_network

from moorings_core.base.descriptors import opened
from moorings_core.kernel import rtnetlink, sysctl
from moorings_core.kernel.namespaces import call_in, identity, is_netns, own
from moorings_core.kernel.rtnetlink import Link, Neighbour, Request, Route
from moorings_core.kernel.rtnetlink.messages import VethEnd
from moorings_core.kernel.rtnetlink.monitor import POD_LINKS
from moorings_core.kernel.rtnetlink.objects import ARP_IGNORE, ROUTE_LOCALNET, SCOPE_LINK, UNREACHABLE
from moorings_core.ports.network import Attachment, AttachmentKey, NetworkError, PodRequest

from . import bandwidth

PREFIX = "mo"
HOST_MAC = "ee:ee:ee:ee:ee:ee"
GATEWAY4 = "169.254.1.1"
GATEWAY6 = "fe80::1"
IGNORE_ALL = 8
"""arp_ignore: do not reply for all local addresses. Source: Documentation/networking/ip-sysctl.rst"""
GATEWAY6_ADDRESS = ip_interface(f"{GATEWAY6}/64")
LAST_METRIC = 0x7FFFFFFF
PROTOCOL = 78
"""Of routes to this node's own pods (rtm_protocol)."""


def plan(request: PodRequest, slot: int, addresses: Sequence[str], mtu: int) -> Attachment:
    """Return the attachment that a request becomes: every name, MAC and index is chosen here. Pure."""
    digest = hashlib.sha256("/".join(request.key).encode()).digest()
    gateways = tuple(GATEWAY6 if ":" in address else GATEWAY4 for address in addresses)
    # The MAC follows the address, not the pod: a neighbour entry that outlived its pod is still right.
    mac = request.mac or (b"\x0a\x58" + ip_address(addresses[0]).packed[-4:]).hex(":")
    return Attachment(
        request.key, request.netns, tuple(addresses), gateways, mac, mtu, PREFIX + digest.hex()[:12], HOST_MAC,
        POD_LINKS + slot, slot, request.pod, request.pod_uid, request.ports, request.bandwidth, request.foreign,
        request.network,
    )  # fmt: skip


def check_netns(netns: str) -> None:
    """Raise NetworkError unless netns names a network namespace other than the node's own."""
    if not is_netns(netns):
        raise NetworkError(f"{netns} is not a network namespace")
    if identity(netns) == identity(own()):
        raise NetworkError(f"{netns} is the node's own network namespace")


def wire(attachment: Attachment) -> None:
    """Create the veth pair, with addresses and routes at both ends. Raises RtnetlinkError, OSError; `unwire` cleans up after that."""
    near = VethEnd(attachment.host_link, HOST_MAC, attachment.index, attachment.mtu)
    far = VethEnd(attachment.key.interface, attachment.mac, attachment.index, attachment.mtu)
    with opened(attachment.netns) as fd:
        with rtnetlink.connect() as node:
            node.apply([rtnetlink.add_veth(near, far, fd), *host_requests(attachment)])
        call_in(fd, lambda: _inside(attachment))


def host_requests(attachment: Attachment) -> list[Request]:
    """Return what makes the node's end right, whatever it is now; the link has to exist."""
    settings = host_settings(attachment)
    requests = [rtnetlink.set_link(attachment.index, up=True, mtu=attachment.mtu, alias=attachment.pod[:255], ipv4=settings)]
    requests += [rtnetlink.put_neighbour(neighbour) for neighbour in host_neighbours(attachment)]
    requests += [rtnetlink.add_address(attachment.index, GATEWAY6_ADDRESS)] if GATEWAY6 in attachment.gateways else []
    requests += bandwidth.requests(attachment, ingress=True)
    return requests + [rtnetlink.put_route(route) for route in host_routes(attachment)]


def host_settings(attachment: Attachment) -> dict[int, int]:
    """Return the IPv4 settings of the node's end that are not the kernel's defaults.

    The kernel answers no ARP (`pod_neighbours` does): a request creates a neighbour entry for any sender it names, of which a node
    has a thousand. A pod with host ports may be sent packets from 127.0.0.1, which `nat_rules` lets in from nowhere.
    """
    local = any(":" not in address for address in attachment.addresses) and bool(attachment.ports)
    return {ARP_IGNORE: IGNORE_ALL} | ({ROUTE_LOCALNET: 1} if local else {})


def host_neighbours(attachment: Attachment) -> list[Neighbour]:
    """Return the node's neighbour entries for a pod."""
    return [Neighbour(attachment.index, ip_address(a), attachment.mac) for a in attachment.addresses]


def host_routes(attachment: Attachment) -> list[Route]:
    """Return the node's routes to a pod, as a dump shows them."""
    return [_link_route(address, attachment.index, PROTOCOL) for address in attachment.addresses]


def range_route(cidr: str) -> Route:
    """Return the route that stops packets for addresses of this node's range that no pod has: they must not leave the node."""
    link, metric = (1, 1024) if ":" in cidr else (0, 0)  # the kernel fills these in for IPv6
    return Route(ip_network(cidr), link, protocol=PROTOCOL, type=UNREACHABLE, metric=metric)


def _link_route(address: str, index: int, protocol: int) -> Route:
    six = ":" in address
    return Route(ip_network(address), index, protocol=protocol, scope=0 if six else SCOPE_LINK, metric=1024 if six else 0)


def pod_routes(attachment: Attachment) -> list[Route]:
    """Return the pod's routes: to the gateway, then everything through it."""
    routes: list[Route] = []
    for gateway in attachment.gateways:
        if ":" not in gateway:  # fe80::1 is on the link by its prefix
            routes.append(_link_route(gateway, attachment.index, 3))
        six = ":" in gateway
        everything = ip_network("::/0" if six else "0.0.0.0/0")
        routes.append(Route(everything, attachment.index, ip_address(gateway), protocol=3, metric=1024 if six else 0))
    return routes


def pod_neighbours(attachment: Attachment) -> list[Neighbour]:
    """Return the pod's neighbour entries."""
    return [Neighbour(attachment.index, ip_address(gateway), HOST_MAC) for gateway in attachment.gateways]


def _inside(attachment: Attachment) -> None:
    if any(":" in address for address in attachment.addresses):
        sysctl.ensure(f"net/ipv6/conf/{attachment.key.interface}/disable_ipv6", 0)
    requests = [rtnetlink.set_link(1, up=True), rtnetlink.set_link(attachment.index, up=True)]
    requests += [rtnetlink.add_address(attachment.index, ip_interface(address)) for address in attachment.addresses]
    requests += [rtnetlink.put_neighbour(neighbour) for neighbour in pod_neighbours(attachment)]
    requests += [rtnetlink.put_route(route) for route in pod_routes(attachment)]
    requests += bandwidth.requests(attachment, ingress=False)
    with rtnetlink.connect() as pod:
        pod.apply(requests)


def unwire(attachment: Attachment) -> None:
    """Delete the veth pair, and with it all routes and entries. Idempotent. Raises RtnetlinkError."""
    with rtnetlink.connect() as node:
        rtnetlink.remove_link(node, attachment.host_link)
        # A foreign change may have left the route on another link; it must not outlive the pod.
        stale = {ip_network(address) for address in attachment.addresses}
        for family in {2 if address.version == 4 else 10 for address in stale}:
            routes = [route for route in node.routes(family, PROTOCOL) if route.destination in stale]
            node.apply([rtnetlink.delete_route(route) for route in routes])


def host_differences(attachment: Attachment, node: rtnetlink.Connection) -> list[str]:
    """Return what is not as it should be at the node's end, in words."""
    link = node.link(attachment.host_link)
    if link is None:
        return [f"host interface {attachment.host_link} is missing"]
    found = [] if link.up else [f"host interface {link.name} is down"]
    found += [] if link.mac == HOST_MAC else [f"host interface {link.name} has MAC {link.mac}, not {HOST_MAC}"]
    found += [] if link.mtu == attachment.mtu else [f"host interface {link.name} has mtu {link.mtu}, not {attachment.mtu}"]
    found += [] if link.ipv4.items() >= host_settings(attachment).items() else [f"host interface {link.name} has other IPv4 settings"]
    found += bandwidth.differences(attachment, node, link.index, ingress=True)
    for family, _ in _families(attachment):
        found += _lacking(node, family, attachment.index, "host", host_routes(attachment), host_neighbours(attachment))
    return found


def pod_differences(attachment: Attachment) -> list[str]:
    """Return what is not as it should be inside the pod, in words."""
    if not is_netns(attachment.netns):
        return [f"network namespace {attachment.netns} is gone"]
    with rtnetlink.connect(attachment.netns) as pod:
        link = pod.link(attachment.key.interface)
        if link is None:
            return [f"interface {attachment.key.interface} is missing"]
        found = [] if link.up else [f"interface {link.name} is down"]
        found += [] if link.mac == attachment.mac else [f"interface {link.name} has MAC {link.mac}, not {attachment.mac}"]
        have = {str(address.address.ip) for address in pod.addresses() if address.link == link.index}
        found += [f"address {address} is missing" for address in attachment.addresses if address not in have]
        found += bandwidth.differences(attachment, pod, link.index, ingress=False)
        for family, _ in _families(attachment):
            found += _lacking(pod, family, link.index, "pod", pod_routes(attachment), pod_neighbours(attachment))
        return found


def _families(attachment: Attachment) -> list[tuple[int, str]]:
    return [(10 if ":" in address else 2, address) for address in attachment.addresses]


def _lacking(
    where: rtnetlink.Connection, family: int, link: int, side: str, routes: Sequence[Route], neighbours: Sequence[Neighbour]
) -> list[str]:
    version = 4 if family == 2 else 6
    have = {(route.destination, route.gateway, route.link) for route in where.routes(family)}
    wanted = [route for route in routes if route.destination.version == version]
    found = [f"{side} route {r} is missing" for r in wanted if (r.destination, r.gateway, r.link) not in have]
    entries = set(where.neighbours(family, link))
    wanted_entries = [n for n in neighbours if n.address.version == version]
    return found + [f"{side} neighbour {n.address} is missing" for n in wanted_entries if n not in entries]


def orphans(known: Sequence[str]) -> list[str]:
    """Return the names of veth links of this plugin's making that no known attachment has."""
    with rtnetlink.connect() as node:
        links = node.links()
    mine = [link for link in links if link.kind == "veth" and link.index >= POD_LINKS and link.name.startswith(PREFIX)]
    return [link.name for link in mine if link.name not in known and link.mac == HOST_MAC]


def repair(attachments: Sequence[Attachment], cidrs: Sequence[str], cluster: Sequence[str] = ()) -> list[str]:
    """Put back what is missing at the node's ends of live attachments; return their links. Sees to the ranges' routes too.

    cluster: ranges that must not fall through to the default route. Any other route to them has precedence.
    """
    done: list[str] = []
    wanted = {*map(range_route, cidrs), *(replace(range_route(cidr), metric=LAST_METRIC) for cidr in cluster)}
    with rtnetlink.connect() as node:
        found = [route for family in (2, 10) for route in node.routes(family, PROTOCOL)]
        routes = {_place(route) for route in found}
        entries = frozenset(n for family in (2, 10) for n in node.neighbours(family, first=POD_LINKS))
        links = {link.name: link for link in node.links()}
        without_gateway = {attachment.index for attachment in attachments if GATEWAY6 in attachment.gateways}
        if without_gateway:
            without_gateway -= {entry.link for entry in node.addresses() if entry.address == GATEWAY6_ADDRESS}
        mine = {route for route in found if route.type == UNREACHABLE}
        requests = [*map(rtnetlink.delete_route, mine - wanted), *map(rtnetlink.put_route, wanted - mine)]
        for attachment in attachments:
            link = links.get(attachment.host_link)
            if link and (link.index in without_gateway or not _right(attachment, link, routes, entries)):
                requests += [] if link.mac == HOST_MAC else [rtnetlink.set_link(attachment.index, mac=HOST_MAC)]
                requests += host_requests(attachment)
                done.append(attachment.host_link)
        node.apply(requests)
    return done


def _place(route: Route) -> tuple[IPv4Network | IPv6Network, int]:
    return route.destination, 0 if route.type == UNREACHABLE else route.link


def _right(attachment: Attachment, link: Link, routes: AbstractSet[object], entries: frozenset[Neighbour]) -> bool:
    wanted = {_place(route) for route in host_routes(attachment)}
    return (
        link.up
        and link.mac == HOST_MAC
        and link.ipv4.items() >= host_settings(attachment).items()
        and wanted <= routes
        and entries.issuperset(host_neighbours(attachment))
    )


def key_text(key: AttachmentKey) -> str:
    """Return a key for logs."""
    return f"{key.container_id[:13]}/{key.interface}"
