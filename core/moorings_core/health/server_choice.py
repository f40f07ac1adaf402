"""Finds a server that answers, among those that a kubeconfig lists."""

import asyncio
from contextlib import suppress
from dataclasses import replace

from moorings_core.base.tasks import all_in_background
from moorings_core.client.http import HttpClient
from moorings_core.client.kubeconfig import Credentials
from moorings_core.ports.errors import ApiError
from moorings_core.ports.findings import Finding

from .cluster_findings import SERVER_LOG

PROBE_SECONDS = 5.0


async def move_to_ready_server(client: HttpClient) -> list[Finding]:
    """If the client's server is not ready and another one is, use that. Return a finding if it has moved."""
    own = client.credentials
    if not own.other_servers or await _if_ready(own):
        return []
    async with all_in_background(_if_ready(replace(own, server=url)) for url in own.other_servers) as probes:
        for probe in asyncio.as_completed(probes):
            if other := await probe:
                client.move_to(other)
                text = f"the kubeconfig's server {own.server} is silent or not ready, so {other.server} was asked"
                return [Finding.failed("servers", text, f"{SERVER_LOG.format('that server')}; meanwhile: kubectl --server {other.server}")]
        return []


async def _if_ready(credentials: Credentials) -> Credentials | None:
    with suppress(ApiError, OSError, ValueError):  # ValueError: the URL was edited by hand
        async with HttpClient(credentials, timeout=PROBE_SECONDS) as client:
            if (await client.raw("GET", "/readyz")).status == 200:
                return credentials
    return None
