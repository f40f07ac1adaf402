"""The resource `flows` of flows.moorings.dev: nothing is stored, and a watch is relayed to the agents of all nodes."""

from __future__ import annotations

from collections.abc import AsyncGenerator, Callable
from contextlib import aclosing
from typing import cast
from urllib.parse import urlencode

import orjson

from moorings_core.base.http.message import Request, Response
from moorings_core.client.flows.relay import FlowRelay
from moorings_core.client.flows.selection import Selection
from moorings_core.client.flows.sources import NODE_PATH
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.requests import status_errors
from moorings_core.kubernetes.api.requests.request_info import RequestInfo
from moorings_core.kubernetes.api.tunnels.node_relay import NodeRelay, missing_node
from moorings_core.ports import flows
from moorings_core.ports.errors import ServiceUnavailable
from moorings_core.ports.objects import Key, name_of
from moorings_core.ports.simulation import is_simulated


class NetworkFlows:
    """Serves the group."""

    def __init__(self, cache: WatchCache, relay: NodeRelay) -> None:
        self._cache = cache
        self._agents = relay
        self._relay = FlowRelay(self._nodes, self._open_node)

    def answer(self, request: Request, target: RequestInfo, is_allowed: Callable[[], bool]) -> Response:
        """Answer an authorized request. Raises ApiError."""
        if (target.version, target.plural, target.name) != (flows.VERSION, flows.PLURAL, ""):
            raise status_errors.no_resource()
        return self._relay.answer(target.namespace, request, is_allowed)

    def _nodes(self) -> list[str]:
        nodes = (stored.object for stored in self._cache.collection("", "nodes").select())
        return [name_of(node) for node in nodes if not is_simulated(node)]

    async def _open_node(self, name: str, selection: Selection) -> AsyncGenerator[bytes]:
        node = self._cache.collection("", "nodes").get(Key("", name))
        if node is None:
            raise missing_node(name)
        path = f"{NODE_PATH}?{urlencode(selection.query())}"
        response = await self._agents.relay(self._agents.agent(node.object), path, Request("GET", path, {}, b"", {}))
        if response.stream is None:
            raise ServiceUnavailable(f"its agent answered with status {response.status}")
        async with aclosing(cast("AsyncGenerator[bytes]", response.stream)) as chunks:
            if response.status != 200:
                raise ServiceUnavailable(orjson.loads(await anext(chunks, b"{}")).get("message") or f"status {response.status}")
            async for chunk in chunks:
                yield chunk
