"""The process that builds: reads requests as lines of JSON, and answers each. Every step can be repeated after a kill.

Source: pyroute2's IPRoute; iproute2, ip/ipnetns.c (a name is a bind mount); rtnetlink(7).
"""

from __future__ import annotations

import asyncio
import errno
import json
import os
import socket
import sys
from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from contextlib import asynccontextmanager, contextmanager, suppress

from pyroute2 import AsyncIPRoute, NetlinkError, netns

from moorings_core.kernel import namespaces, sysctl

from .plan import Answer, Interface, Namespace, Route, RouteTable, namespace_of

IFF_UP = 1
IFA_F_NODAD = 2
LOOPBACK_INDEX = 1
MAIN_TABLE = 254


async def build(plan: Sequence[Namespace]) -> None:
    """Create what is missing. Raises OSError."""
    for namespace in plan:
        with _failing_as(f"namespace {namespace.name}"):
            _create_namespace(namespace)
    macs = {(namespace.name, interface.name): interface.mac for namespace in plan for interface in namespace.interfaces}
    for namespace in plan:
        async with _inside(namespace.name) as netlink:
            if namespace.name:
                await netlink.link("set", index=LOOPBACK_INDEX, state="up")
            for interface in namespace.interfaces:
                with _failing_as(f"interface {interface.name} of {namespace.name or 'this machine'}"):
                    await _ensure_interface(netlink, interface, macs)
            for route in namespace.routes:
                with _failing_as(f"route to {route.destination} of {namespace.name or 'this machine'}"):
                    await _ensure_route(netlink, route)


async def routes(name: str) -> RouteTable:
    """Return a namespace's main table of both families. Raises OSError."""
    table: RouteTable = {}
    async with _inside(name) as netlink:
        for family, default in ((socket.AF_INET, "0.0.0.0"), (socket.AF_INET6, "::")):
            async for route in await netlink.route("dump", family=family):
                if route["table"] == MAIN_TABLE:
                    gateways = (hop.get_attr("RTA_GATEWAY") for hop in route.get_attr("RTA_MULTIPATH") or [route])
                    destination = f"{route.get_attr('RTA_DST') or default}/{route['dst_len']}"
                    table.setdefault(destination, frozenset(filter(None, gateways)))
    return table


def _path(name: str) -> str:
    return f"/run/netns/{name}" if name else f"/proc/self/fd/{_home}"


def _create_namespace(namespace: Namespace) -> None:
    """The name comes last, so a namespace that has one has its sysctls."""
    if namespaces.is_netns(_path(namespace.name)):
        return
    with suppress(FileNotFoundError):
        os.unlink(_path(namespace.name))  # the mount point of an attempt that was killed
    namespaces.unshare(namespaces.CLONE_NEWNET)
    for name, value in namespace.sysctls:
        try:
            sysctl.ensure(name, value)
        except OSError as error:
            if error.errno not in (errno.ENOENT, errno.EINVAL):
                raise
    netns.attach(_path(namespace.name), "self")  # a bare name would go below /var/run, which a minimal system may not link to /run


@asynccontextmanager
async def _inside(name: str) -> AsyncIterator[AsyncIPRoute]:
    """pyroute2's own `netns` argument would fork for each socket."""
    namespaces.enter(_path(name))
    async with AsyncIPRoute(groups=0) as netlink:
        yield netlink


@contextmanager
def _failing_as(what: str) -> Iterator[None]:
    try:
        yield
    except (NetlinkError, OSError) as error:
        raise OSError(f"{what}: {error.args[-1]}") from error


def _index(name: str) -> int:
    try:
        return socket.if_nametoindex(name)
    except OSError:
        return 0


async def _ensure_interface(netlink: AsyncIPRoute, interface: Interface, macs: Mapping[tuple[str, str], str]) -> None:
    if not _index(interface.name):
        await _create_interface(netlink, interface, macs.get(interface.peer, ""))
    elif (await netlink.link("get", index=_index(interface.name)))[0].get_attr("IFLA_IFALIAS"):
        return
    index = _index(interface.name)
    for address in interface.addresses:
        ip, _, length = address.partition("/")
        await netlink.addr("replace", index=index, address=ip, prefixlen=int(length), flags=IFA_F_NODAD if ":" in ip else 0)
    if interface.mtu:
        await netlink.link("set", index=index, mtu=interface.mtu)
    if interface.bridge:
        await netlink.link("set", index=index, master=socket.if_nametoindex(interface.bridge))
    if interface.is_isolated:
        await netlink.brport("set", index=index, isolated=1)
    await netlink.link("set", index=index, state="up", ifalias=interface.alias)


async def _create_interface(netlink: AsyncIPRoute, interface: Interface, peer_mac: str) -> None:
    def identity(name: str, mac: str) -> dict[str, str]:
        return {"ifname": name, "address": mac} if mac else {"ifname": name}

    if interface.kind == "veth":
        namespace, name = interface.peer
        with open(_path(namespace), "rb") as file:  # noqa: ASYNC230
            peer = {**identity(name, peer_mac), "net_ns_fd": file.fileno()}
            await netlink.link("add", kind="veth", peer=peer, **identity(interface.name, interface.mac))
    elif interface.kind == "tap":
        await netlink.link("add", kind="tuntap", mode="tap", ifname=interface.name)
    else:
        await netlink.link("add", kind="bridge", **identity(interface.name, interface.mac))


async def _ensure_route(netlink: AsyncIPRoute, route: Route) -> None:
    """A plain route that exists stays, even if another program has changed it. Next hops on interfaces that are down would be refused."""
    family = socket.AF_INET6 if ":" in route.destination else socket.AF_INET
    hops = [{"oif": _index(hop.interface), **({"gateway": hop.gateway} if hop.gateway else {})} for hop in route.hops]
    usable = [hop for hop in hops if hop["oif"] and (await netlink.link("get", index=hop["oif"]))[0]["flags"] & IFF_UP]
    try:
        if not hops:
            await netlink.route("add", family=family, dst=route.destination, type="blackhole")
        elif usable and len(hops) > 1:
            await netlink.route("replace", family=family, dst=route.destination, multipath=usable)
        elif usable:
            scope = {"scope": "link"} if family == socket.AF_INET and "gateway" not in usable[0] else {}  # or it can't lead to a gateway
            await netlink.route("add", family=family, dst=route.destination, **usable[0], **scope)
    except NetlinkError as error:
        if error.code != errno.EEXIST:
            raise


async def _serve() -> None:
    for line in sys.stdin.buffer:
        request = json.loads(line)
        answer: Answer = {}
        try:
            if isinstance(request, str):
                answer["routes"] = {destination: sorted(gateways) for destination, gateways in (await routes(request)).items()}
            else:
                await build([namespace_of(fields) for fields in request])
        except OSError as error:
            answer["error"] = [error.errno, error.strerror, error.filename] if error.errno else [str(error)]
        namespaces.enter(_home)
        print(json.dumps(answer, default=str), flush=True)


if __name__ == "__main__":
    _home = os.open(namespaces.own(), os.O_RDONLY)
    asyncio.run(_serve())
