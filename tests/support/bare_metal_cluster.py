"""A cluster in the test's process on the segment of tests.support.bare_metal: speakers and proxies of two nodes, and the controller."""

from __future__ import annotations

import asyncio
import contextlib
from dataclasses import dataclass, replace
from pathlib import Path

from moorings_cloud.metal import bgp
from moorings_cloud.metal.controller import MetalController
from moorings_cloud.metal.metallb.definitions import NAMESPACE
from moorings_cloud.metal.metallb.objects import MetalLbObjects
from moorings_cloud.metal.pools import parse_pools
from moorings_cloud.metal.speaker import Speaker
from moorings_core.client.resources import ENDPOINT_SLICES, NODES, SERVICES
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import NotFound
from moorings_core.ports.node import NodeContext
from moorings_proxy.component import ProxyComponent
from moorings_proxy.nftables import NftablesProxy
from moorings_testing import until

POOLS = parse_pools({"pools": ["172.31.0.200-172.31.0.201"]})
READY = {"conditions": [{"type": "Ready", "status": "True"}]}


class Cut:
    """A client whose link to the API can be cut."""

    def __init__(self, client) -> None:
        self.client, self.down = client, False

    def __getattr__(self, name: str):
        function = getattr(self.client, name)

        async def call(*args, **kwargs):
            if self.down:
                raise OSError("no route to the API")
            return await function(*args, **kwargs)

        async def watch(*args, **kwargs):
            async for event in function(*args, **kwargs):
                if self.down:
                    await asyncio.Event().wait()  # as a connection whose other end is gone
                yield event

        return watch if name == "watch" else call


@dataclass
class Routers:
    """The nodes' cloud.parameters.bgp, and where their birds have their files."""

    parameters: dict
    directory: Path


class Node:
    """Speaker and proxy of one node, and its plug."""

    def __init__(
        self, segment, client, name: str, number: int, routers: Routers | None = None, *, six: bool = False, metallb: bool = False
    ) -> None:
        self.segment, self.name, self.api = segment, name, Cut(client)
        path, self.run = segment.path(name), routers.directory / name if routers else Path("/x")
        context = NodeContext(
            name, (f"172.31.0.{number}", *([f"fd31::{number}"] if six else [])), self.api, ClusterConfig(), Path("/x"), self.run
        )
        objects = MetalLbObjects(self.api, (), context.config) if metallb else None
        self.speaker = Speaker(context, bgp.parse({"bgp": routers.parameters} if routers else {}), netns=path, metallb=objects)
        self.proxy = ProxyComponent(context, lambda settings: NftablesProxy(replace(settings, netns=path)))
        self.tasks = [asyncio.create_task(c.run()) for c in (self.speaker, self.proxy)]

    async def stop(self) -> None:
        for task in self.tasks:
            task.cancel()
        await asyncio.gather(*self.tasks, return_exceptions=True)

    async def power_off(self) -> None:
        self.api.down = True
        self.segment.ip("switch", f"link set {self.name} down")
        await self.stop()


@contextlib.asynccontextmanager
async def cluster(segment, client, pools=POOLS, *, routers: Routers | None = None, metallb: bool = False, **spec):
    nodes = {}
    controller = asyncio.create_task(MetalController(client, pools, metallb=metallb).run())
    try:
        endpoints, endpoints6 = [], []
        for name, number in (("n1", 11), ("n2", 12)):
            segment.serve(name)
            await client.create(NODES, {"metadata": {"name": name, "labels": {"name": name}}})
            await client.patch(NODES, name, "", {"status": READY}, subresource="status")
            endpoints.append({"addresses": [f"172.31.0.{number}"], "nodeName": name})
            endpoints6.append({"addresses": [f"fd31::{number}"], "nodeName": name})
            nodes[name] = Node(segment, client, name, number, routers, six="IPv6" in spec.get("ipFamilies", ()), metallb=metallb)
        metadata = {"name": "web-1", "namespace": "default", "labels": {"kubernetes.io/service-name": "web"}}
        ports = [{"name": "", "port": 8080, "protocol": "TCP"}]
        await client.create(ENDPOINT_SLICES, {"metadata": metadata, "addressType": "IPv4", "endpoints": endpoints, "ports": ports})
        six = {"metadata": {**metadata, "name": "web-2"}, "addressType": "IPv6", "endpoints": endpoints6, "ports": ports}
        if "IPv6" in spec.get("ipFamilies", ()):
            await client.create(ENDPOINT_SLICES, six)
        await client.create(SERVICES, load_balancer("web", "10.96.0.20", **spec))
        yield nodes
    finally:
        controller.cancel()
        await asyncio.gather(controller, *(n.stop() for n in nodes.values()), return_exceptions=True)


def load_balancer(name: str, ip: str, **spec) -> dict:
    ports = [{"port": 80, "protocol": "TCP", "targetPort": 8080}]
    return {
        "metadata": {"name": name, "namespace": "default"},
        "spec": {"type": "LoadBalancer", "clusterIP": ip, "clusterIPs": [ip], "ports": ports, **spec},
    }


async def configure(client, resource, name: str, namespace: str = NAMESPACE, **spec) -> dict:
    """Create an object of MetalLB, as soon as its kind is served."""

    async def created():
        with contextlib.suppress(NotFound):
            return await client.create(resource, {"metadata": {"name": name, "namespace": namespace}, "spec": spec})

    return await until(created, f"{resource.kind} is served")
