"""What a user does in the benchmark of many replicas: waits for nodes, applies a Deployment, reads meanwhile, lists and deletes."""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from pathlib import Path

import orjson
import yaml

from moorings_core.ports.objects import Object

from .api_load import Connection, Load
from .api_servers import Server

HELLO = Path(__file__).parents[2] / "labs" / "examples" / "hello-10000.yaml"
DEPLOYMENT, PODS = "/apis/apps/v1/namespaces/default/deployments/hello-world", "/api/v1/namespaces/default/pods"
POLL_SECONDS, READ_SECONDS = 0.05, 0.02
READERS = 20
"""Connections that take turns, so that a read does not wait for the one before it"""


class User:
    """A client of one control plane. limit: the seconds after which a wait is given up."""

    def __init__(self, server: Server, limit: float) -> None:
        self._server, self._limit, self.load = server, limit, Load(server.folder, server.port)

    async def get(self, path: str) -> Object:
        """Return the answer to a GET on a connection of its own."""
        connection = await self.load.connect()
        try:
            return dict(orjson.loads(await connection.ask("GET", path)))
        finally:
            connection.close()

    async def until(self, done: Callable[[Connection], Awaitable[bool]], pause: float = POLL_SECONDS) -> bool:
        """Poll; return whether the condition came true in time."""
        connection = await self.load.connect()
        with suppress(TimeoutError):
            async with asyncio.timeout(self._limit):
                while not await done(connection):
                    await asyncio.sleep(pause)
                connection.close()
                return True
        connection.close()
        return False

    async def wait_for_nodes(self, count: int) -> None:
        """Wait until all nodes are Ready, take pods, and have their leases."""

        async def ready(connection: Connection) -> bool:
            if await _count(connection, "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases") < count:
                return False
            nodes = await connection.ask("GET", "/api/v1/nodes")
            return nodes.count(b'"KubeletReady"') == count and b'"key":"node.kubernetes.io/' not in nodes

        assert await self.until(ready, pause=2), "the nodes did not become ready"

    async def apply(self, replicas: int) -> int:
        """Apply the example with kubectl, and return how many replicas are ready when all are, or at the limit."""
        manifest, seen = yaml.safe_load(HELLO.read_text()), [0]
        manifest["spec"]["replicas"] = replicas

        async def ready(connection: Connection) -> bool:
            seen[0] = orjson.loads(await connection.ask("GET", DEPLOYMENT)).get("status", {}).get("readyReplicas", 0)
            return seen[0] == replicas

        await self._kubectl("apply", "-f", "-", given=orjson.dumps(manifest))
        await self.until(ready)
        return seen[0]

    async def delete(self) -> bool:
        """Delete the Deployment with kubectl; return whether all pods were gone in time."""

        async def gone(connection: Connection) -> bool:
            return not await _count(connection, PODS)

        await self._kubectl("delete", "deployment", "hello-world")
        return await self.until(gone)

    async def ready_pods(self) -> int:
        """List all pods in pages of 500, as kubectl does, and return how many different ones are Ready."""
        connection, token, names = await self.load.connect(), None, set()
        while token != "":
            page = orjson.loads(await connection.ask("GET", f"{PODS}?limit=500&continue={token or ''}"))
            names |= {pod["metadata"]["name"] for pod in page["items"] if _is_ready(pod)}
            token = page["metadata"].get("continue", "")
        connection.close()
        return len(names)

    @asynccontextmanager
    async def reading(self) -> AsyncIterator[list[float]]:
        """Get a node 50 times a second, and collect the seconds from when each read was due: a stall counts for all that it delays."""
        connections, times = [await self.load.connect() for _ in range(READERS)], list[float]()

        async def read(connection: Connection, due: float) -> None:
            while True:
                await asyncio.sleep(due - time.perf_counter())
                await connection.ask("GET", "/api/v1/nodes/sim-1")
                times.append(time.perf_counter() - due)
                due += READERS * READ_SECONDS

        readers = [asyncio.create_task(read(each, time.perf_counter() + turn * READ_SECONDS)) for turn, each in enumerate(connections)]
        try:
            yield times
            assert not [reader.exception() for reader in readers if reader.done()]
        finally:
            for reader, connection in zip(readers, connections, strict=True):
                reader.cancel()
                connection.close()

    async def _kubectl(self, *words: str, given: bytes = b"") -> None:
        place = (f"--kubeconfig={self._server.folder}/kubeconfig", f"--cache-dir={self._server.folder}/cache")
        process = await asyncio.create_subprocess_exec("kubectl", *place, *words, stdin=-1, stdout=asyncio.subprocess.DEVNULL)
        await process.communicate(given)
        assert process.returncode == 0


async def _count(connection: Connection, path: str) -> int:
    page = orjson.loads(await connection.ask("GET", f"{path}?limit=1"))
    return len(page["items"]) + int(page["metadata"].get("remainingItemCount", 0))


def _is_ready(pod: Object) -> bool:
    return any((each["type"], each["status"]) == ("Ready", "True") for each in pod["status"].get("conditions", ()))
