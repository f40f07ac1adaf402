"""Flows under upstream's API server: every node serves the aggregated API, and relays the flows of all nodes.

The API server authenticates and authorizes a request before it forwards it, so the API's port accepts only the front proxy's client
certificate. The nodes' port accepts only certificates of ca.crt, which must sign nothing but the certificate that all nodes share.
Source: Kubernetes' documentation, "Configure the Aggregation Layer".
"""

import asyncio
import json
import re
import ssl
from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import AsyncExitStack
from functools import partial
from pathlib import Path
from urllib.parse import urlencode

from moorings_core.base.backoff import Backoff
from moorings_core.base.http.message import Request, Response
from moorings_core.base.http.server import HttpServer
from moorings_core.base.log import get_logger
from moorings_core.client.flows import sources
from moorings_core.client.flows.relay import FlowRelay
from moorings_core.client.flows.selection import Selection
from moorings_core.client.informer import Informer
from moorings_core.client.resources import CONFIG_MAPS, NODES
from moorings_core.client.shared_informer import SharedInformer
from moorings_core.client.transport import Connection, Endpoint
from moorings_core.ports import flows
from moorings_core.ports.errors import ApiError, NotFound, ServiceUnavailable, Unauthorized
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import status_of
from moorings_core.ports.simulation import REAL_NODES

log = get_logger(__name__)
API_PORT = 9648
NODE_PORT = 9649
DIAL_SECONDS = 10.0
RELOAD_SECONDS = 60.0
RETRY = Backoff(1.0, 30.0)
AUTHENTICATION = "extension-apiserver-authentication"
GROUP_PATH = f"/apis/{flows.GROUP}/{flows.VERSION}"
FLOWS_PATH = re.compile(rf"{re.escape(GROUP_PATH)}(?:/namespaces/([a-z0-9-]{{1,63}}))?/{flows.PLURAL}")
DISCOVERY = {
    "kind": "APIResourceList",
    "apiVersion": "v1",
    "groupVersion": f"{flows.GROUP}/{flows.VERSION}",
    "resources": [{"name": flows.PLURAL, "singularName": "flow", "namespaced": True, "kind": "Flow", "verbs": ["watch"]}],
}
JSON = {"Content-Type": "application/json"}


class AggregatedApi:
    """certificates: a directory with tls.crt, tls.key and ca.crt."""

    def __init__(self, context: NodeContext, certificates: Path) -> None:
        self._context = context
        self._certificates = certificates
        self._nodes = SharedInformer(context.client, NODES, labels=REAL_NODES)
        self._authentication = Informer(context.client, CONFIG_MAPS, "kube-system", fields=f"metadata.name={AUTHENTICATION}")
        self._relay = FlowRelay(lambda: [key.name for key in self._nodes.items], self._open_node)
        self._client_tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)

    async def run(self) -> None:
        """Serve until cancelled. A failure is logged and retried, since the pod network must not depend on this."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self._nodes.run())
            tasks.create_task(self._authentication.run())
            delay = 0.0
            while True:
                try:
                    await self._serve()
                except (OSError, ValueError) as error:
                    log.error("serving flows failed", error=str(error) or "timeout", certificates=str(self._certificates))
                delay = RETRY.after(delay)
                await asyncio.sleep(delay)

    async def _serve(self) -> None:
        await self._nodes.synced()
        await self._authentication.synced()
        async with AsyncExitStack() as stack:
            servers = []
            for address in self._context.addresses:
                for port, answer in ((API_PORT, self._answer_api), (NODE_PORT, self._answer_node)):
                    server = HttpServer(partial(_with_status, answer), takes_body=lambda request: False)
                    stack.push_async_callback(server.close)
                    await server.start(address, port, self._load_certificates()[port])
                    servers.append((port, server))
            log.info("serving flows", port=API_PORT)
            while True:
                await asyncio.sleep(RELOAD_SECONDS)
                contexts = self._load_certificates()
                for port, server in servers:
                    server.use_tls(contexts[port])

    def _setting(self, name: str) -> str:
        config_map = self._authentication.get(AUTHENTICATION, "kube-system") or {}
        return str((config_map.get("data") or {}).get(name, ""))

    def _load_certificates(self) -> dict[int, ssl.SSLContext]:
        """Return the servers' contexts by port. Raises OSError, ValueError."""
        front_proxy_ca = self._setting("requestheader-client-ca-file")
        if not front_proxy_ca:
            raise ValueError("the API server has no aggregation layer: it needs --requestheader-client-ca-file")
        own_ca = (self._certificates / "ca.crt").read_text()
        self._client_tls = self._tls(ssl.PROTOCOL_TLS_CLIENT, own_ca)
        return {API_PORT: self._tls(ssl.PROTOCOL_TLS_SERVER, front_proxy_ca), NODE_PORT: self._tls(ssl.PROTOCOL_TLS_SERVER, own_ca)}

    def _tls(self, protocol: int, authority: str) -> ssl.SSLContext:
        context = ssl.SSLContext(protocol)
        context.minimum_version = ssl.TLSVersion.TLSv1_2
        context.check_hostname = False
        context.verify_mode = ssl.CERT_REQUIRED
        context.load_verify_locations(cadata=authority)
        context.load_cert_chain(self._certificates / "tls.crt", self._certificates / "tls.key")
        return context

    def _answer_api(self, request: Request) -> Response:
        allowed_names = json.loads(self._setting("requestheader-allowed-names") or "[]")
        if not request.peer or (allowed_names and not set(request.peer.get("commonName", ())) & set(allowed_names)):
            raise Unauthorized("flows are served only through the API server")
        path = request.target.partition("?")[0]
        if path == GROUP_PATH:
            return Response(200, json.dumps(DISCOVERY).encode(), dict(JSON))
        if match := FLOWS_PATH.fullmatch(path):
            return self._relay.answer(match[1] or "", request)
        raise NotFound("the server could not find the requested resource")

    def _answer_node(self, request: Request) -> Response:
        return sources.answer(self._context.name, request)

    async def _open_node(self, name: str, selection: Selection) -> AsyncGenerator[bytes]:
        status = status_of(self._nodes.get(name) or {})
        address = next((entry["address"] for entry in status.get("addresses") or () if entry["type"] == "InternalIP"), None)
        if address is None:
            raise ServiceUnavailable("it has no address yet")
        async with AsyncExitStack() as stack:
            async with asyncio.timeout(DIAL_SECONDS):
                connection = await Connection.open(Endpoint(address, NODE_PORT, lambda: self._client_tls))
                stack.callback(connection.close)
                response = await connection.exchange("GET", f"{sources.NODE_PATH}?{urlencode(selection.query())}", {"Host": name}, b"")
                if response.status != 200:
                    raise ServiceUnavailable(json.loads(await response.read()).get("message") or f"status {response.status}")
            async for chunk in response.chunks():
                yield chunk


async def beside(work: Awaitable[None], context: NodeContext, certificates: Path | None) -> None:
    """Run a node's pod network, and with certificates also the API of flows."""
    serving = asyncio.create_task(AggregatedApi(context, certificates).run()) if certificates else None
    try:
        await work
    finally:
        if serving:
            serving.cancel()
            await asyncio.gather(serving, return_exceptions=True)


async def _with_status(answer: Callable[[Request], Response], request: Request) -> Response:
    try:
        return answer(request)
    except ApiError as error:
        return Response(error.code, json.dumps(error.status()).encode(), dict(JSON))
