"""A cluster of one node with its DNS server: an API in memory and the server run on an event loop inside the node, pods ask from theirs."""

from __future__ import annotations

import asyncio
import socket
from collections.abc import Callable, Coroutine, Iterator
from contextlib import AsyncExitStack, contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any, TypeVar

import pytest

from moorings_core.base import patience
from moorings_core.base.polling import Attempts
from moorings_core.client.resources import ENDPOINT_SLICES, SERVICES
from moorings_core.ports import dns
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Object, Resource
from moorings_testing.api import in_memory_api
from moorings_testing.builders import node
from moorings_testing.netlab import NODE, NODE6, WORLD, Lab
from moorings_testing.waiting import POLL_SECONDS, until

from .backends import make_dns
from .contract import WITHIN
from .dns_messages import Answer, OutsideWorld, Question, ask
from .node_client import node_client

T = TypeVar("T")
DNS_SERVICE = f"{dns.NAME}.{dns.NAMESPACE}.svc"
# The node, and one of its addresses that it does not have at first
N1 = "n1"
LATE = "172.30.0.9"


class Cluster:
    """For the test's thread. Names of questions are below the cluster's domain, unless they end with a dot."""

    def __init__(self, lab: Lab, loop: asyncio.AbstractEventLoop, config: ClusterConfig, backend: str, parameters: dict[str, Any]) -> None:
        self.lab, self.config = lab, config
        self._loop, self._backend, self._parameters = loop, backend, parameters
        self._opened = AsyncExitStack()
        self._task: asyncio.Task[None] | None = None
        self.api = self.call(self._opened.enter_async_context(in_memory_api(config)))
        self.client = self.call(node_client(self.api, N1))
        """What the server is given"""
        made = node(N1)
        made["status"]["addresses"] = [{"type": "InternalIP", "address": address} for address in (NODE, NODE6, LATE)]
        self.create(made)

    def call(self, work: Coroutine[Any, Any, T]) -> T:
        """Return the result of a coroutine that runs beside the API."""
        return asyncio.run_coroutine_threadsafe(work, self._loop).result(2 * WITHIN)

    def create(self, *objects: Object) -> Object:
        """Create objects, and return the last as stored."""
        return self.call(self.api.create(*objects))

    def delete(self, resource: Resource, name: str, namespace: str = "default") -> None:
        """Delete an object."""
        self.call(self.api.client.delete(resource, name, namespace))

    def make(self, addresses: tuple[str, ...] = (NODE, NODE6), **settings: Any) -> None:
        """Make a server, as an agent does that starts. settings: fields of `services.dns` in the cluster file that are others now."""
        services = self.config.services
        self.config = replace(self.config, services=replace(services, dns=replace(services.dns, **settings)))
        context = NodeContext(N1, addresses, self.client, self.config, Path("/nowhere"), Path("/nowhere"))

        async def made() -> None:
            self._server = make_dns(self._backend, context, self._parameters)

        self.call(made())

    def run(self) -> None:
        """Run the server, for the first time or again."""

        async def started() -> asyncio.Task[None]:
            return asyncio.create_task(self._server.run())

        self._task = self.call(started())

    def start(self) -> None:
        """Run the server, and wait until pods find it."""
        self.run()
        self.expect(DNS_SERVICE, "AAAA" if ":" in self.dns_ip else "A", self.dns_ip)

    def stop(self) -> None:
        """Cancel the server, and wait for its end."""
        if self._task is not None:
            self._loop.call_soon_threadsafe(self._task.cancel)
            self.outcome()

    def outcome(self) -> BaseException | None:
        """Wait until the server has ended; return what it raised, None where it was cancelled."""
        assert self._task is not None
        task, self._task = self._task, None
        done, _ = self.call(asyncio.wait((task,), timeout=WITHIN))
        assert done, f"the server has not ended within {WITHIN:g} s"
        return None if task.cancelled() else task.exception()

    def close(self) -> None:
        """Stop everything."""
        try:
            self.stop()
        finally:
            self.call(self._opened.aclose())

    @property
    def dns_ip(self) -> str:
        """The address in pods' resolv.conf."""
        return dns.cluster_dns_ip(self.config.services.cidrs[0])

    async def _endpoint(self, protocol: str) -> tuple[str, int]:
        """Return where the node's proxy leads a pod that asks the Service. Raises LookupError."""
        client = self.api.client
        services = (await client.list(SERVICES, dns.NAMESPACE, fields=f"metadata.name={dns.NAME}")).items
        names = {port["name"] for service in services for port in service["spec"]["ports"] if port["protocol"] == protocol}
        family = "IPv6" if ":" in self.dns_ip else "IPv4"
        for piece in (await client.list(ENDPOINT_SLICES, dns.NAMESPACE, labels=f"{dns.SERVICE_NAME}={dns.NAME}")).items:
            ports = [port["port"] for port in piece["ports"] if port["name"] in names and port["protocol"] == protocol]
            for endpoint in piece["endpoints"] if piece["addressType"] == family else ():
                if endpoint.get("nodeName") == N1 and endpoint["conditions"].get("ready") is not False and ports:
                    return endpoint["addresses"][0], ports[0]
        raise LookupError(f"the Service {dns.NAME} has no {family} endpoint for {protocol} on the node")

    def ask(self, name: str, kind: str = "A", *, tcp: bool = False, where: str = "p1", size: int = 1232, timeout: float = 5) -> Answer:
        """Ask the server, from a pod's namespace. size: see Question. Raises OSError where it does not answer, and LookupError."""
        whole = name if name.endswith(".") else f"{name}.{self.config.services.dns.domain}."
        server = self.call(self._endpoint("TCP" if tcp else "UDP"))
        return ask(self.lab, where, server, Question(whole, kind, tcp, size), timeout)

    def expect(self, name: str, kind: str, *values: str, rcode: str = "NOERROR", tcp: bool = False) -> Answer:
        """Ask until the records of a type have exactly these values, and return that answer: a change takes a moment."""
        last: object = None
        for _ in Attempts(patience.Deadline(WITHIN), POLL_SECONDS):
            if self._task is not None and self._task.done():
                pytest.fail(f"the server has ended by itself: {self.outcome()!r}")
            try:
                last = answer = self.ask(name, kind, tcp=tcp, timeout=1)
                if (answer.rcode, answer.values(kind)) == (rcode, set(values)):
                    return answer
            except (OSError, LookupError) as error:
                last = error
        pytest.fail(f"{name} {kind} has to be {[*values] or rcode} within {WITHIN:g} s, and the last answer is {last!r}")

    def wait(self, condition: Callable[[], object], message: str) -> None:
        """Wait until a function, which is called where the API is, returns something true."""
        self.call(until(condition, message, timeout=WITHIN))

    @contextmanager
    def outside_world(self) -> Iterator[None]:
        """Run a DNS server for the rest of the world."""
        sock = self.lab.socket("world", WORLD, socket.SOCK_DGRAM)
        sock.bind((WORLD, dns.PORT))
        transport, _ = self.call(self._loop.create_datagram_endpoint(OutsideWorld, sock=sock))
        try:
            yield
        finally:
            self._loop.call_soon_threadsafe(transport.close)
