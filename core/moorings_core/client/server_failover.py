"""Failover between API servers: an agent whose server is not ready moves to another one, so that it needs no load balancer.

The servers are the endpoints of the Service `kubernetes`, and the one in the kubeconfig. They are kept in a file for the next start.
"""

import asyncio
import json
import random
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_core.base.addresses import url_host
from moorings_core.base.log import RepeatFilter, get_logger
from moorings_core.base.pki.kubeconfig import SERVER_NAME
from moorings_core.base.tasks import all_in_background
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object

from .http import HttpClient
from .kubeconfig import MAX_SERVERS, Credentials
from .resources import ENDPOINT_SLICES

log = get_logger(__name__)
PERIOD = 1.0
PROBE_SECONDS = 2.0
LONGEST_PAUSE = 10.0
"""While no server is ready: each look at the others is a TLS handshake with each"""
DISCOVERY_SECONDS = 10.0
"""The endpoints are read and not watched: without HTTP/2 a watch is a connection"""


class ServerFailover:
    """A component of the agent, which runs before all others."""

    def __init__(self, client: HttpClient, file: Path) -> None:
        self._client, self._file, self._configured = client, file, client.credentials
        self._servers = _read(file)

    async def run(self) -> None:
        """Keep the client on a ready server until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._discover())
            pause = PERIOD
            while True:
                has_server = len(self._servers) < 2 or await _is_ready(self._client) or await self._move()
                pause = PERIOD if has_server else min(1.5 * pause, LONGEST_PAUSE)
                await asyncio.sleep(pause)

    async def _discover(self) -> None:
        failed = RepeatFilter(log.info)
        while True:
            try:
                for piece in (await self._client.list(ENDPOINT_SLICES, "default", fields="metadata.name=kubernetes")).items:
                    await self._learn(piece)
            except (ApiError, OSError) as error:
                failed("discovering the API servers failed", error=str(error))
            await asyncio.sleep(DISCOVERY_SECONDS if self._servers else PERIOD)

    async def _learn(self, piece: Object) -> None:
        """Servers that are down stay known: after a power cut one of them may be the first that is back."""
        port = piece["ports"][0]["port"]
        live = [f"https://{url_host(endpoint['addresses'][0])}:{port}" for endpoint in piece.get("endpoints") or ()]
        if not set(live) <= set(self._servers):
            self._servers = list(dict.fromkeys([*live, *self._servers]))[:MAX_SERVERS]
            if len(self._servers) > 1:
                await asyncio.to_thread(atomic_files.write, self._file, json.dumps(self._servers).encode())

    async def _move(self) -> bool:
        """Return whether it has moved. The others are asked in random order, and the first that is ready is taken: so agents spread."""
        present = self._client.credentials.server
        others = list({self._configured.server, *self._servers} - {present})
        async with all_in_background(self._ask(url) for url in random.sample(others, len(others))) as asking:
            for answer in asyncio.as_completed(asking):
                if (found := await answer) is not None:
                    log.warning("API server is not ready, moving to another one", server=present, to=found.server)
                    self._client.move_to(found)
                    return True
            return False

    async def _ask(self, url: str) -> Credentials | None:
        name = self._configured.server_name if url == self._configured.server else SERVER_NAME
        async with HttpClient(replace(self._client.credentials, server=url, server_name=name)) as client:
            return client.credentials if await _is_ready(client) else None


async def _is_ready(client: HttpClient) -> bool:
    """Asked as a stream, which does not wait for one of the client's slots: requests that hang may have taken all."""
    with suppress(ApiError, OSError, TimeoutError):
        async with asyncio.timeout(PROBE_SECONDS), client.stream("GET", "/readyz") as response:
            await response.read()
            return True
    return False


def _read(file: Path) -> list[str]:
    try:
        return [str(url) for url in json.loads(file.read_bytes())][:MAX_SERVERS]
    except (OSError, ValueError, TypeError):
        return []
