"""Finds out whether this node is behind NAT, says so on its Node, and runs reverse tunnels while it is.

A node is behind NAT if its requests arrive from an address that is not its own. A load balancer in front of the API has the same
effect, so the node also has the server dial it. That is not repeated once it has failed: the pod network may
since lead to the node's address, but only as long as the node is known to be behind NAT.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from urllib.parse import quote

import orjson

from moorings_core.base.addresses import parse_address
from moorings_core.base.backoff import Backoff
from moorings_core.base.log import get_logger
from moorings_core.base.supervise import ChangingComponents
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import NODES
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object
from moorings_core.ports.sites import BEHIND_NAT, TUNNELS, nat_address

log = get_logger(__name__)
PERIOD = 600.0
PERIOD_BEHIND_NAT = 60.0
RETRY = Backoff(1.0, 60.0)
DIALS = 2
"""All of them have to fail"""


class NatTraversal:
    """A component of the agent, whose HTTPS server listens already."""

    def __init__(self, client: HttpClient, node: str, addresses: Sequence[str]) -> None:
        self._client = client
        self._node = node
        self._addresses = addresses

    async def run(self) -> None:
        """Serve until cancelled."""
        components = ChangingComponents("reverse tunnels")
        delay = RETRY.first
        try:
            while True:
                try:
                    is_behind_nat = await self._check(components)
                    delay = RETRY.first
                    await asyncio.sleep(PERIOD_BEHIND_NAT if is_behind_nat else PERIOD)
                except (ApiError, OSError) as error:
                    log.info("checking for NAT failed, retrying", error=str(error))
                    await asyncio.sleep(delay := RETRY.after(delay))
        finally:
            await components.keep({})

    async def _check(self, components: ChangingComponents) -> bool:
        node = await self._client.get(NODES, self._node)
        if nat_address(node):
            await components.keep({self._node: self._run_tunnels})
        address = await self._public_address(node)
        await components.keep({self._node: self._run_tunnels} if address else {})
        if address != nat_address(node):
            await self._client.patch(NODES, self._node, "", {"metadata": {"annotations": {BEHIND_NAT: address or None}}})
            log.info("the node is behind NAT" if address else "the node is no longer behind NAT", address=address)
        return bool(address)

    async def _run_tunnels(self) -> None:
        from .reverse_tunnels import ReverseTunnels  # most nodes never need it

        await ReverseTunnels(self._client, self._node, self._addresses[0]).run()

    async def _public_address(self, node: Object) -> str:
        """Return the address of the NAT, "" without one. Raises ApiError, OSError."""
        known = nat_address(node)
        if known and self._client.credentials.server != self._client.configured_server:
            return known  # after a failover, the server may be one that is reached through the pod network's tunnel
        source = parse_address((await self._ask())["address"])
        if source is None or source in map(parse_address, self._addresses):
            return ""
        if not known:
            for _ in range(DIALS):
                if (await self._ask("?dial=true"))["reachable"]:
                    return ""
        return str(source)

    async def _ask(self, query: str = "") -> Object:
        async with asyncio.timeout(30), self._client.stream("GET", f"{TUNNELS}/{quote(self._node)}/source{query}") as response:
            report: Object = orjson.loads(await response.read())
            return report
