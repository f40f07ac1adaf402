"""How soon the gateway follows the API: a real server with its controller, the node's component, and HAProxy.

A change is timed from before its request to the API until the first answer from the new endpoint.
"""

from __future__ import annotations

import asyncio
import os
import signal
import subprocess
import sys
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import Any

from moorings_core.client.http import HttpClient
from moorings_core.client.resources import ENDPOINT_SLICES, NODES, SERVICES
from moorings_core.ports.errors import NotFound
from moorings_core.ports.gateway import CLASS, RUN_DIRECTORY
from moorings_core.ports.objects import Object, Resource
from moorings_gateway.resources import GATEWAY_CLASSES, GATEWAYS, ROUTES

from . import api_servers
from .gateway_node import NODE
from .gateway_peers import ENDPOINTS, HOST, PORT
from .report import figure, spread

HTTP_ROUTES = ROUTES[0]
SETTINGS = "gateway: {backend: haproxy}\n"
CHANGES, STARTS, WRITERS, SECONDS, POLL_SECONDS = 20, 3, 16, 600, 0.002
GATEWAY = {
    "metadata": {"name": "bench"},
    "spec": {"gatewayClassName": CLASS, "listeners": [{"name": "web", "protocol": "HTTP", "port": 80}]},
}


def endpoint_slice(number: int, address: str) -> Object:
    """Return the slice of a route's Service."""
    metadata = {"namespace": "default", "name": f"r{number}", "labels": {"kubernetes.io/service-name": f"r{number}"}}
    return {"metadata": metadata | {"resourceVersion": ""}, "addressType": "IPv4", "ports": [{"port": PORT}], **_at(address)}


def _at(address: str) -> Object:
    return {"endpoints": [{"addresses": [address]}]}


def _to(service: int) -> Object:
    return {"rules": [{"backendRefs": [{"name": f"r{service}", "port": 80}]}]}


def _service(number: int) -> Object:
    return {"metadata": {"name": f"r{number}"}, "spec": {"ports": [{"port": 80}]}}


def _route(number: int) -> Object:
    return {"metadata": {"name": f"r{number}"}, "spec": {"parentRefs": [{"name": "bench"}], "hostnames": [HOST % number], **_to(number)}}


class Bench:
    """A server and a node. The Service of route N has the first endpoint where N is even, else the second."""

    def __init__(self, server: api_servers.Server, routes: int) -> None:
        self.server, self.routes, self.client = server, routes, HttpClient.from_kubeconfig(server.folder / "kubeconfig", timeout=SECONDS)
        self.pid_file, self.port = server.folder / "run" / RUN_DIRECTORY / "haproxy.pid", 0

    async def fill(self) -> tuple[float, float]:
        """Create all objects; return the seconds until the routes are created, and until the last has its status."""
        await _until(lambda: self._get(GATEWAY_CLASSES, CLASS, ""))
        await self.client.create(NODES, {"metadata": {"name": NODE}})
        await self._create(GATEWAYS, lambda _: GATEWAY, 1)
        self.port = (await _until(lambda: self._get(SERVICES, "gateway-bench")))["spec"]["ports"][0]["targetPort"]
        await self._create(SERVICES, _service, self.routes)
        await self._create(ENDPOINT_SLICES, lambda number: endpoint_slice(number, ENDPOINTS[number % 2]), self.routes)
        begun = time.perf_counter()
        await self._create(HTTP_ROUTES, _route, self.routes)
        created = time.perf_counter() - begun
        for number in range(self.routes)[-WRITERS:]:
            await _until(lambda number=number: self._has_status(number), 0.1)
        return created, time.perf_counter() - begun

    @asynccontextmanager
    async def node(self) -> AsyncIterator[tuple[int, float]]:
        """Start the component where no HAProxy runs; yield its process, and the seconds until the last route was served."""
        command = [sys.executable, "-m", "tests.bench.gateway_node", str(self.server.folder)]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as process:
            try:
                assert process.stdin and process.stdout and process.stdout.readline()
                begun = time.perf_counter()
                process.stdin.write(b"\n")
                await self.served(self.routes - 1, self.routes - 1, 0.01)
                yield process.pid, time.perf_counter() - begun
            finally:
                process.kill()
        haproxy = int(self.pid_file.read_text())
        os.kill(haproxy, signal.SIGKILL)
        await asyncio.to_thread(os.waitpid, haproxy, 0)  # daemons are children of a namespace's first process

    async def served(self, route: int, endpoint: int, pause: float = POLL_SECONDS) -> None:
        """Wait until a route leads to an endpoint."""

        async def is_there() -> bool:
            with suppress(ConnectionError):
                reader, writer = await asyncio.open_connection("127.0.0.1", self.port)
                writer.write(f"GET / HTTP/1.1\r\nHost: {HOST % route}\r\nConnection: close\r\n\r\n".encode())
                answer = await reader.read()
                writer.close()
                return f"\r\n\r\n{ENDPOINTS[endpoint % 2]} ".encode() in answer
            return False

        await _until(is_there, pause)

    async def change_endpoint(self, number: int) -> float:
        """Give the first route's Service the other endpoint, from number 1 on; return milliseconds."""
        return await self._timed(self.client.patch(ENDPOINT_SLICES, "r0", "default", _at(ENDPOINTS[number % 2])), 0, number)

    async def change_route(self, number: int, pause: float = POLL_SECONDS) -> float:
        """Lead the third route to another Service, from number 1 on; return milliseconds."""
        return await self._timed(self.client.patch(HTTP_ROUTES, "r2", "default", {"spec": _to(number + 2)}), 2, number, pause)

    async def restart(self) -> float:
        """Kill the server; return the seconds from its start until it has served a change."""
        (process,) = self.server.processes
        process.kill()
        process.wait()
        self.server.processes.clear()
        begun = time.perf_counter()
        self.server.start(*process.args)
        await asyncio.to_thread(self.server.wait_ready)
        await _until(lambda: self._get(HTTP_ROUTES, "r2"), 0.05)
        await self.change_route(CHANGES + 1, 0.05)
        return time.perf_counter() - begun

    async def _timed(self, change: Awaitable[object], route: int, endpoint: int, pause: float = POLL_SECONDS) -> float:
        begun = time.perf_counter()
        await asyncio.gather(change, self.served(route, endpoint, pause))
        return 1000 * (time.perf_counter() - begun)

    async def _create(self, resource: Resource, make: Callable[[int], Object], count: int) -> None:
        numbers = iter(range(count))

        async def write() -> None:
            for obj in map(make, numbers):
                metadata = {**obj["metadata"], "namespace": "default"}
                await self.client.create(resource, {"apiVersion": resource.api_version, "kind": resource.kind, **obj, "metadata": metadata})

        await asyncio.gather(*(write() for _ in range(WRITERS)))

    async def _get(self, resource: Resource, name: str, namespace: str = "default") -> Object:
        with suppress(NotFound):
            return await self.client.get(resource, name, namespace)
        return {}

    async def _has_status(self, number: int) -> bool:
        return "status" in await self._get(HTTP_ROUTES, f"r{number}")


async def _until(condition: Callable[[], Awaitable[Any]], pause: float = 0.02) -> Any:
    async with asyncio.timeout(SECONDS):
        while not (found := await condition()):
            await asyncio.sleep(pause)
    return found


def _megabytes(pid: int) -> float:
    return int(Path(f"/proc/{pid}/smaps_rollup").read_text().partition("\nPss:")[2].split()[0]) * 1024 / 1e6


async def few(folder: Path, routes: int) -> None:
    """Measure the change of an endpoint."""
    with api_servers.moorings(folder / "server", SETTINGS) as server:
        bench = Bench(server, routes)
        await bench.fill()
        async with bench.node():
            spread(
                "gateway, endpoint changed to first request", [await bench.change_endpoint(n + 1) for n in range(CHANGES)], "ms", "<= 50"
            )


async def many(folder: Path, routes: int) -> None:
    """Measure starts, changes and memory with many routes."""
    with api_servers.moorings(folder / "server", SETTINGS) as server:
        bench, what, starts = Bench(server, routes), f"gateway, {routes} routes", []
        created, accepted = await bench.fill()
        figure(f"{what}, created", created, "s")
        figure(f"{what}, created and accepted", accepted, "s")
        figure(f"{what}, with Services and slices, server's CPU", server.cpu_seconds(), "s")
        for _ in range(STARTS):
            before = server.cpu_seconds()
            async with bench.node() as (_, seconds):
                starts.append((seconds, server.cpu_seconds() - before))
        seconds, of_server = sorted(starts)[STARTS // 2]
        figure(f"{what}, cold start to serving", seconds, "s", "<= 2")
        figure(f"{what}, cold start, server's CPU", of_server, "s")
        async with bench.node() as (pid, _):
            await _changes(bench, what, pid)


async def _changes(bench: Bench, what: str, component: int) -> None:
    spread(f"{what}, one route changed", [await bench.change_route(n + 1) for n in range(CHANGES)], "ms", "<= 100")
    spread(f"{what}, one endpoint changed", [await bench.change_endpoint(n + 1) for n in range(CHANGES)], "ms", "<= 50")
    figure(f"{what}, HAProxy, PSS", _megabytes(int(bench.pid_file.read_text())), "MB")
    figure(f"{what}, component with Python, PSS", _megabytes(component), "MB")
    figure(f"{what}, server's restart to a change served", await bench.restart(), "s")
    figure(f"{what}, server's restart, its CPU", bench.server.cpu_seconds(), "s")
