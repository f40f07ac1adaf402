"""Where the contract of proxies takes place: a node with three pods and a world outside, and tables of Services for it."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any, ClassVar, ParamSpec, TypeVar

import pytest
import pytest_asyncio

from moorings_core.kernel.conntrack import Conntrack
from moorings_core.kernel.ipvs import Ipvs, is_there
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import Endpoint, Proxy, ProxySettings, ServiceEntry, ServicePort
from moorings_testing import netlab
from moorings_testing.netlab import Lab

from .backends import check, make_proxy
from .contract import Contract, needs_root

P = ParamSpec("P")
T = TypeVar("T")
Pods = list[tuple[str, str, str]]
"""Each as (name, IPv4, IPv6): two that serve, and a third that is only a client"""
WEB = Key("default", "web")
VIP = "10.96.0.20"
VIP6 = "fd96::20"
LB = "172.30.9.9"
LB6 = "fd39::9"
WORLD = netlab.WORLD
NODE = netlab.NODE
NODE6 = netlab.NODE6


class ProxyWorld(Contract):
    """A proxy on the node, which finds there what the process before it left, and nothing of other tests."""

    port: ClassVar[str] = "proxy"
    thorough: ClassVar[bool] = True
    """False for a machine that is slow: then there are fewer endpoints and changes"""
    tracked: ClassVar[frozenset[str]] = frozenset({"p3", "world"})
    """Whose datagram flows conntrack keeps on their way until flush_conntrack deletes them: a pod's, and those from outside"""

    @pytest.fixture(scope="class")
    @classmethod
    def world(cls) -> Iterator[Lab]:
        """Return the world of all tests of the class: to make it takes longer than most of them."""
        needs_root("it makes network namespaces")
        try:
            check("proxy", cls.backend, {})
        except MooringsError as error:
            pytest.skip(str(error))
        with netlab.lab() as made:
            for name, *_ in [made.pod() for _ in range(3)][:2]:
                made.serve(name)
            yield made

    @pytest.fixture
    def lab(self, world: Lab) -> Iterator[Lab]:
        """Return the world, without a trace of other tests."""
        servers = list(world.servers)
        yield world
        for server in world.servers[len(servers) :]:
            server.close()
        del world.servers[len(servers) :]
        world.run("node", "nft", "flush ruleset")
        _forget(world.node)

    @pytest.fixture
    def pods(self, lab: Lab) -> Pods:
        """Return the pods."""
        return [(f"p{number}", f"10.64.0.{number + 1}", f"fd64::{number + 1}") for number in (1, 2, 3)]

    @pytest.fixture
    def cgroup(self) -> str:
        """Return the node's cgroup below each hierarchy. A backend that works by it overrides this: see netlab.cgroup."""
        return ""

    @pytest.fixture
    def make(self, lab: Lab, cgroup: str) -> Callable[[], Proxy]:
        """Return a function that makes a new proxy for the node: calling it twice is a restart."""
        pods, services = ("10.64.0.0/16", "fd64::/64"), ("10.96.0.0/16", "fd96::/112")
        settings = ProxySettings(pods, services, (NODE, NODE6), lab.node, cgroup)
        return lambda: make_proxy(self.backend, settings)

    @pytest_asyncio.fixture
    async def proxy(self, make: Callable[[], Proxy]) -> AsyncIterator[Proxy]:
        """Return the proxy."""
        proxy = make()
        yield proxy
        await proxy.close()


async def off(function: Callable[P, T], *args: P.args, **kwargs: P.kwargs) -> T:
    """Ask off the event loop, on which the proxy works."""
    return await asyncio.to_thread(function, *args, **kwargs)


def entry(*addresses: str, protocols: tuple[str, ...] = ("TCP", "UDP"), local: bool = True, **more: Any) -> ServiceEntry:
    """Return a Service on port 80 and node port 30080 of several protocols with these endpoints."""
    return ServiceEntry(tuple(port_80(*addresses, protocol=p, node_port=30080, local=local) for p in protocols), (VIP, VIP6), **more)


def port_80(*addresses: str, protocol: str = "TCP", target: int = 8080, node_port: int = 0, local: bool = True) -> ServicePort:
    """Return port 80 of a Service with these endpoints."""
    endpoints = tuple(Endpoint(address, target, local) for address in addresses)
    return ServicePort(protocol, 80, node_port, endpoints, endpoints if local else ())


def _forget(netns: str) -> None:
    """Remove tracked flows and virtual servers of a test."""
    conntrack = Conntrack(netns)
    for family, protocol in ((f, p) for f in (2, 10) for p in (6, 17, 132)):
        conntrack.delete(conntrack.flows(family, protocol))
    conntrack.close()
    if is_there():
        ipvs = Ipvs(netns)
        for virtual in ipvs.virtuals():
            ipvs.delete_virtual(virtual)
        ipvs.close()
