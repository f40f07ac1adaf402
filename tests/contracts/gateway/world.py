"""A gateway without a lab: the API in memory, the real controller, one node with the real HAProxy, all on loopback.

The API refuses endpoints on loopback, so EndpointSlices name ENDPOINT, and the node reads that as 127.0.0.1.
"""

import asyncio
import base64
import itertools
import os
import signal
import socket
import ssl
import tempfile
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from pathlib import Path

import httpx
import pytest

from moorings_core.client.resources import EVENTS, SERVICES
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.node import NodeContext
from moorings_gateway.controller.main import GatewayController
from moorings_gateway.haproxy.driver import Haproxy
from moorings_gateway.node import component, feed
from moorings_gateway.node.endpoints import trim_slice
from moorings_gateway.resources import GROUP, INGRESSES
from moorings_testing import builders
from moorings_testing.api import in_memory_api
from moorings_testing.waiting import until

from .echo import echo, serving

ENDPOINT, LOOPBACK, NGINX = "192.0.2.10", "127.0.0.1", "nginx.ingress.kubernetes.io/"
PORTS = 10


def backend(service: str):
    return {"service": {"name": service, "port": {"number": 80}}}


def rule(host: str, *paths: tuple[str, str, str]):
    """paths: type, path and Service of each; without any, all goes to the Service `a`."""
    found = [{"pathType": kind, "path": path, "backend": backend(service)} for kind, path, service in paths or [("Prefix", "/", "a")]]
    return {**({"host": host} if host else {}), "http": {"paths": found}}


def ingress(name: str, *rules, annotations=None, **spec):
    """Without rules it has one for the host NAME.test. Annotations without a prefix get that of ingress-nginx."""
    full = {key if "/" in key else NGINX + key: value for key, value in (annotations or {}).items()}
    metadata = {"name": name, "namespace": "default", "annotations": full}
    spec = {"rules": list(rules) or [rule(f"{name}.test")], **spec}
    return {"apiVersion": "networking.k8s.io/v1", "kind": "Ingress", "metadata": metadata, "spec": spec}


def gateway(name: str, listener=None, **spec):
    spec = {"gatewayClassName": "moorings", "listeners": [{"name": "only", "port": 80, "protocol": "HTTP", **(listener or {})}], **spec}
    return {"apiVersion": f"{GROUP}/v1", "kind": "Gateway", "metadata": {"name": name}, "spec": spec}


def attached(name: str, parent: str, annotations=None, kind="HTTPRoute", service="a", **rule):
    """Return a route for all hosts of a Gateway."""
    spec = {"parentRefs": [{"name": parent}], "rules": [{"backendRefs": [{"name": service, "port": 80}], **rule}]}
    return {"apiVersion": f"{GROUP}/v1", "kind": kind, "metadata": {"name": name, "annotations": annotations or {}}, "spec": spec}


def secret(name: str, data: dict[str, bytes]):
    encoded = {key: base64.b64encode(value).decode() for key, value in data.items()}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "data": encoded}


def unverified() -> ssl.SSLContext:
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    return context


class Observed(Haproxy):
    """The real data plane, which also says whether it is in the midst of a change."""

    is_changing = False

    async def sync(self, *arguments):
        self.is_changing = True
        await super().sync(*arguments)
        self.is_changing = False


class World:
    """http, https: the Ingresses' ports. The Services `a` and `b` are echo servers."""

    def __init__(self, api, directory: Path, stack: AsyncExitStack, parameters) -> None:
        self.api, self.directory, self.stack = api, directory, stack
        self.http = _free_ports()
        self.https, self._marks = self.http + 1, itertools.count()
        self.parameters = {"nodePorts": f"{self.http}-{self.http + PORTS - 1}", "maxConnections": 500, **parameters}
        self.context = NodeContext("node", (LOOPBACK,), api.client, ClusterConfig(), directory, directory)
        self.controller = GatewayController(api.client, self.parameters)
        self.haproxy: Observed | None = None

    def data_plane(self) -> Observed:
        self.haproxy = Observed.of(self.context, self.parameters)
        return self.haproxy

    async def service(self, name: str, *handlers, tls=None) -> None:
        """Make a Service with port 80, and an endpoint for each of aiohttp's handlers; without any, one echo server."""
        ports = [await self.stack.enter_async_context(serving(each, tls)) for each in handlers or [echo(name)]]
        await self.api.create({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": {"ports": [{"port": 80}]}})
        for port in ports:
            await self.endpoint(name, port)

    async def endpoint(self, service: str, port: int) -> None:
        """Add a port of loopback to a Service, as the EndpointSlice SERVICE-PORT."""
        metadata = {"name": f"{service}-{port}", "labels": {"kubernetes.io/service-name": service}}
        piece = {"addressType": "IPv4", "ports": [{"name": "", "port": port}], "endpoints": [{"addresses": [ENDPOINT]}]}
        await self.api.create({"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": metadata, **piece})

    async def apply(self, *objects) -> None:
        """Create objects, and wait until they are served."""
        await self.api.create(*objects)
        await self.settled()

    async def settled(self) -> None:
        """Wait until all changes are served. The controller's workers may overtake each other, a node's changes come in order."""
        queue = self.controller._queue
        await self._mark()
        await until(lambda: not (queue._queue or queue._running), "the controller is idle")
        await self._mark()

    async def _mark(self) -> None:
        host = f"mark{next(self._marks)}.test"
        await self.api.client.patch(INGRESSES, "mark", "default", {"spec": {"rules": [rule(host, ("Exact", "/mark", "mark"))]}})

        async def is_served():
            with suppress(httpx.TransportError):
                return '"name": "mark"' in (await self.request(f"http://{host}/mark")).text

        await until(is_served, "the gateway follows", timeout=20)
        await until(lambda: not self.haproxy.is_changing)

    async def request(self, url: str, method="GET", *, headers=None, content=None, http2=False, source=LOOPBACK, verify=None):
        """Send a request on a new connection to the Ingresses' port, whatever its host. The path goes as it is written."""
        scheme, _, rest = url.partition("://")
        host, _, path = rest.partition("/")
        transport = httpx.AsyncHTTPTransport(verify=verify or unverified(), http2=http2, local_address=source)
        async with httpx.AsyncClient(transport=transport, trust_env=False, timeout=30) as client:
            return await client.request(
                method,
                f"{scheme}://{LOOPBACK}:{self.https if scheme == 'https' else self.http}",
                headers={"host": host, **(headers or {})},
                content=content,
                extensions={"target": f"/{path}".encode(), "sni_hostname": host},
            )

    async def who(self, url: str, **options) -> str | int:
        """Return the name of the echo server that answers, or else the status."""
        answer = await self.request(url, **options)
        return answer.json()["name"] if answer.status_code == 200 else answer.status_code

    async def node_port(self, gateway: str) -> int:
        """Return the node port of a Gateway's first listener."""
        return (await self.api.client.get(SERVICES, f"gateway-{gateway}", "default"))["spec"]["ports"][0]["targetPort"]

    async def event(self, name: str, reason: str) -> str:
        """Wait for an Event about an object, and return its message."""

        async def message():
            events = (await self.api.client.list(EVENTS)).items
            return " ".join(each["message"] for each in events if (each["involvedObject"]["name"], each["reason"]) == (name, reason))

        return await until(message, f"the Event {reason} of {name}", timeout=5)


@asynccontextmanager
async def started(**parameters):
    """Yield a World that serves."""
    async with AsyncExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="gateway-")))  # short, for the sockets' paths
        stack.enter_context(pytest.MonkeyPatch.context()).setattr(feed, "trim_slice", _on_loopback)
        world = World(await stack.enter_async_context(in_memory_api()), directory, stack, parameters)
        await world.api.create(builders.node("node"), ingress("mark"))
        for name in ("a", "b", "mark"):
            await world.service(name)
        stack.push_async_callback(_end_haproxy, directory)
        world.node = component.GatewayNode(world.context, world.parameters, world.data_plane)
        world.tasks = [asyncio.create_task(part.run()) for part in (world.controller, world.node)]
        for task in world.tasks:
            stack.push_async_callback(_cancel, task)
        await until(lambda: _listens(world.https), "HAProxy listens", timeout=30)
        await world.settled()
        yield world


def _on_loopback(piece):
    trimmed = trim_slice(piece)
    return trimmed | {state: [LOOPBACK for each in trimmed[state] if each == ENDPOINT] for state in ("ready", "terminating")}


def _listens(port: int) -> bool:
    return f" 0100007F:{port:04X} 00000000:0000 0A " in Path("/proc/net/tcp").read_text()


def _free_ports() -> int:
    """Return the first of some free ports below those that the kernel hands out."""
    for number in range(os.getpid(), os.getpid() + 500):
        first = 20000 + number % 500 * PORTS
        with suppress(OSError):
            for port in range(first, first + PORTS):
                socket.create_server((LOOPBACK, port)).close()
            return first
    raise OSError("no free ports")


async def _cancel(task: asyncio.Task) -> None:
    task.cancel()
    with suppress(asyncio.CancelledError):
        await task


def _processes(directory: Path) -> list[int]:
    """Return the HAProxy processes with their configuration in a directory: replaced ones may still drain."""
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if b"\0-f\0" + bytes(directory) + b"/" in (process / "cmdline").read_bytes():
                found.append(int(process.name))
    return found


async def _end_haproxy(directory: Path) -> None:
    for pid in _processes(directory):
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    await until(lambda: not _processes(directory), "HAProxy ends")
