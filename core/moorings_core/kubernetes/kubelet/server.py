"""The agent's HTTPS server with the kubelet's API: logs, exec, attach, port-forward, pods, health, metrics, node logs.

Each request is authorized first (kubelet/request_auth.py). Connections leave HTTP in `streams.stream_requests`.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator, Callable
from functools import cached_property
from typing import TYPE_CHECKING

import orjson

from moorings_core.base.http.message import Request, Response
from moorings_core.base.http.server import HttpServer
from moorings_core.base.monitoring import metrics
from moorings_core.client.flows import sources as flow_sources
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Object
from moorings_core.ports.runtime import Runtime, RuntimeFailure

from . import node_logs, running_pods
from .pod_logs import read_logs
from .pod_workers import PodWorkers
from .request_auth import RequestAuthorizer
from .stats_provider import StatsProvider

if TYPE_CHECKING:
    from .cadvisor_metrics import CadvisorMetrics
    from .streams.stream_requests import StreamRequests


class AgentServer:
    """Serves requests of the API server and other authorized clients."""

    def __init__(
        self, pods: PodWorkers, runtime: Runtime, callers: RequestAuthorizer, usage: StatsProvider, cadvisor: Callable[[], CadvisorMetrics]
    ) -> None:
        """cadvisor: imports and returns the source of /metrics/cadvisor, which most nodes are never asked for."""
        self._pods, self._runtime, self._callers, self._usage, self._create_cadvisor = pods, runtime, callers, usage, cadvisor
        self.http = HttpServer(self.answer, takes_body=_has_certificate)

    @cached_property
    def _cadvisor(self) -> CadvisorMetrics:
        return self._create_cadvisor()

    async def answer(self, request: Request) -> Response:
        """Answer a request; errors become Status objects or plain text as the kubelet gives them."""
        try:
            await self._callers.admit(request)
            return await self._route(request)
        except ApiError as error:
            return Response(error.code, orjson.dumps(error.status()), {"Content-Type": "application/json"})
        except RuntimeFailure as error:
            failed = ApiError(str(error))
            return Response(500, orjson.dumps(failed.status()), {"Content-Type": "application/json"})

    async def _route(self, request: Request) -> Response:
        match request.path.strip("/").split("/"):
            case ["containerLogs", namespace, name, container]:
                return await self._logs(request, self._pods.find(namespace, name), container)
            case ["exec" | "attach" as verb, namespace, name, container]:
                return await (await self._streams()).remote_command(request, verb, self._pods.find(namespace, name), container)
            case ["portForward", namespace, name]:
                return await (await self._streams()).port_forward(request, self._pods.find(namespace, name))
            case ["logs", *_]:
                return await node_logs.answer(request)
            case ["healthz"]:
                return Response(200, b"ok", {"Content-Type": "text/plain"})
            case ["metrics"]:
                return Response(200, await asyncio.to_thread(metrics.render_all), {"Content-Type": "text/plain; version=0.0.4"})
            case ["metrics", "resource"]:
                return Response(200, await self._usage.resources(), {"Content-Type": "text/plain; version=0.0.4"})
            case ["metrics", "cadvisor"]:
                return Response(200, await self._cadvisor.text(), {"Content-Type": "text/plain; version=0.0.4"})
            case ["flows"]:
                return flow_sources.answer(self._callers.node, request)
            case ["stats", "summary"]:
                return Response(200, orjson.dumps(await self._usage.summary()), {"Content-Type": "application/json"})
            case ["pods"]:
                items = list(self._pods.pods.items.values())
                body = {"kind": "PodList", "apiVersion": "v1", "metadata": {}, "items": items}
                return Response(200, orjson.dumps(body), {"Content-Type": "application/json"})
            case ["runningpods"]:
                return Response(200, orjson.dumps(await running_pods.listed(self._runtime)), {"Content-Type": "application/json"})
        raise NotFound(f"the node agent serves no {request.path}")

    async def _logs(self, request: Request, pod: Object, container: str) -> Response:
        query = request.query
        options = read_logs.LogOptions.of(query, time.time())
        run = await self._pods.runs.find(pod, container, query.get("previous") == "true")
        stream: AsyncIterator[bytes] = read_logs.read(run.log, options, lambda: self._pods.runs.is_running(run))
        if request.headers.get("upgrade", "").lower() == "websocket":
            return (await self._streams()).logs(request, stream)
        return Response(200, headers={"Content-Type": "text/plain"}, stream=stream)

    async def _streams(self) -> StreamRequests:
        return await asyncio.to_thread(_stream_requests, self._pods, self._runtime)


def _stream_requests(pods: PodWorkers, runtime: Runtime) -> StreamRequests:
    """Import what answers upgraded requests: most agents never get one, and each is to weigh little. Blocks."""
    from .streams.stream_requests import StreamRequests

    return StreamRequests(pods, runtime)


def _has_certificate(head: Request) -> bool:
    """Whether a request's body is received: no path of the agent reads one, the API server passes on those that it is sent."""
    return bool(head.peer)
