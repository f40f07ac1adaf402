"""Relay of requests to node agents: plain requests are forwarded, upgraded connections piped byte for byte.

Upstream's UpgradeAwareHandler and the kubelet's URL layout are the model; the API server
authenticates with its own client certificate.
"""

import asyncio
import socket
import ssl
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Mapping
from contextlib import closing
from dataclasses import dataclass, replace
from functools import partial
from urllib.parse import quote

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.base.http.message import Request, Response
from moorings_core.base.log import get_logger
from moorings_core.base.tasks import cancel_all
from moorings_core.client import transport
from moorings_core.client.transport import VALUE, Dial, InvalidRequest, request_head
from moorings_core.ports.errors import ApiError, BadRequest, NotFound, ServiceUnavailable, reason_of
from moorings_core.ports.objects import Object, annotations_of, name_of
from moorings_core.ports.simulation import is_simulated
from moorings_core.ports.sites import nat_address

log = get_logger(__name__)
AGENT_PORT = 10250
HEAD_SECONDS = 60.0
CHUNK = 256 * 1024
CONFIRMED_SECONDS = 600.0
CONFIRMED = 4096
HOP_BY_HOP_HEADERS = {
    "connection",
    "keep-alive",
    "proxy-authenticate",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
    "authorization",
    "host",
}
Headers = Iterable[tuple[str, str]]


@dataclass(frozen=True, slots=True)
class Endpoint:
    """Where to connect; tls None is plain TCP."""

    host: str
    port: int
    tls: ssl.SSLContext | None
    server_name: str = ""
    dial: Dial | None = None
    """How to connect, if not by the machine's own routes"""


class NodeRelay:
    """Relays requests to agents, pods and services."""

    def __init__(self, tls: ssl.SSLContext | None) -> None:
        self._tls = tls
        self._confirmed = BoundedCache[tuple[str, str], float](CONFIRMED)
        self.reverse_dial: Callable[[str, int], Awaitable[socket.socket]] | None = None
        """Connects to a port of a node behind NAT, by the node's name"""

    @property
    def tls(self) -> ssl.SSLContext | None:
        """The context with the server's client certificate."""
        return self._tls

    def dialer(self, node: Object | None, port: int) -> Dial | None:
        """Return a dialer for a port of a node behind NAT, None to use the machine's routes."""
        if node is None or self.reverse_dial is None or not nat_address(node):
            return None
        return partial(self.reverse_dial, name_of(node), port)

    def use_tls(self, tls: ssl.SSLContext) -> None:
        """Use another context for new connections."""
        self._tls = tls

    @property
    def has_agent_certificate(self) -> bool:
        """Whether there is a client certificate that agents accept."""
        return self._tls is not None

    def agent(self, node: Object) -> Endpoint:
        """Return the agent of a node. Raises ServiceUnavailable if the Node has no address, BadRequest if it is simulated.

        Its certificate has to have the node's name: the node itself reports the address, and another server may be there,
        this one above all.
        """
        status, name = node.get("status", {}), name_of(node)
        if is_simulated(node):
            raise BadRequest(f"node {name} is simulated: it has no agent, and its pods have no containers, logs or ports")
        port = status.get("daemonEndpoints", {}).get("kubeletEndpoint", {}).get("Port", AGENT_PORT)
        for address in status.get("addresses", ()):
            if address["type"] == "InternalIP":
                return Endpoint(address["address"], port, self._tls, name if self._tls else "", self.dialer(node, port))
        raise ServiceUnavailable(f"node {name} has no address yet")

    async def confirm(self, node: Object | None, address: str) -> None:
        """Return where an address is a node's own: its agent answers there. Raises ApiError.

        Without a certificate for agents this can't be verified, and every address is accepted.
        """
        if self._tls is None:
            return
        if node is None:
            raise BadRequest("address not allowed")
        key, now = (name_of(node), address), time.monotonic()
        if self._confirmed.get(key, 0.0) > now:
            return
        _, writer = await self._dial(replace(self.agent(node), host=address))
        writer.close()
        self._confirmed[key] = now + CONFIRMED_SECONDS

    async def reaches_directly(self, node: Object, seconds: float) -> bool:
        """Whether a node's agent answers at its InternalIP in time."""
        try:
            async with asyncio.timeout(seconds):
                _, writer = await self._dial(replace(self.agent(node), dial=None))
        except (ApiError, TimeoutError):
            return False
        writer.close()
        return True

    async def relay(self, endpoint: Endpoint, path: str, request: Request, extra: Headers = ()) -> Response:
        """Forward a request, with extra headers, and return the response; a connection that switches protocols is piped from then on."""
        upgrading = "upgrade" in request.headers.get("connection", "").lower()
        try:
            head = _head(endpoint, path, request, upgrading, extra)
        except InvalidRequest as error:
            raise ServiceUnavailable(f"error trying to reach service: {error}") from error
        reader, writer = await self._dial(endpoint)
        try:
            writer.write(head + request.body)
            await writer.drain()
            async with asyncio.timeout(HEAD_SECONDS):
                status, headers, repeated = await _read_head(reader)
        except (OSError, TimeoutError, asyncio.IncompleteReadError, ValueError) as error:
            writer.close()
            raise ServiceUnavailable(f"error dialing backend {endpoint.host}:{endpoint.port}: {reason_of(error)}") from error
        kept = {k: v for k, v in headers.items() if k not in HOP_BY_HOP_HEADERS and k != "content-length"}
        if status == 101:
            switched = {k: headers[k] for k in ("upgrade", "connection") if k in headers}
            return Response(101, headers=kept | switched, takeover=_pipe(reader, writer))
        if request.method == "HEAD" or status in (204, 304):  # RFC 9112 section 6.3: whatever the headers say
            writer.close()
            return Response(status, headers=kept | {k: v for k, v in headers.items() if k == "content-length" and status != 204})
        return Response(status, headers=kept, stream=_body(reader, writer, headers), repeated=repeated)

    async def _dial(self, endpoint: Endpoint) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        context = endpoint.tls
        tls = (lambda: context) if context else None
        target = transport.Endpoint(endpoint.host, endpoint.port, tls, endpoint.server_name, endpoint.dial)
        try:
            return await transport.open_streams(target, CHUNK)
        except (OSError, TimeoutError) as error:
            text = f"error dialing backend: dial tcp {endpoint.host}:{endpoint.port}: {reason_of(error)}"
            raise ApiError(text, code=500) from error


def container_path(verb: str, pod: Object, container: str, query: Mapping[str, str], raw_query: str) -> str:
    """Return the agent's path for logs, exec, attach or portForward of a pod. Raises BadRequest, NotFound."""
    metadata = pod["metadata"]
    where = f"{quote(metadata['namespace'])}/{quote(metadata['name'])}"
    if verb == "portForward":
        return f"/portForward/{where}?{raw_query}"
    return f"/{verb}/{where}/{quote(_container(pod, container))}?{raw_query}"


def _container(pod: Object, wanted: str) -> str:
    spec, name = pod["spec"], name_of(pod)
    known = [c["name"] for f in ("containers", "initContainers", "ephemeralContainers") for c in spec.get(f) or ()]
    if wanted:
        if wanted not in known:
            raise BadRequest(f"container {wanted} is not valid for pod {name}")
        return wanted
    default = annotations_of(pod).get("kubectl.kubernetes.io/default-container")
    if default in known:
        return str(default)
    if len(spec["containers"]) == 1:
        return str(known[0])
    listed = " ".join(c["name"] for c in spec["containers"])
    raise BadRequest(f"a container name must be specified for pod {name}, choose one of: [{listed}]")


def assigned_node(pod: Object) -> str:
    """Return the node that a pod runs on. Raises BadRequest where it has none."""
    node = pod["spec"].get("nodeName")
    if not node:
        raise BadRequest(f"pod {name_of(pod)} does not have a host assigned")
    return str(node)


def missing_node(name: str) -> NotFound:
    """Return the error for a node that is gone."""
    return NotFound(f'nodes "{name}" not found', details={"name": name, "kind": "nodes"})


def _head(endpoint: Endpoint, path: str, request: Request, upgrading: bool, extra: Headers) -> bytes:
    host = f"[{endpoint.host}]" if ":" in endpoint.host else endpoint.host
    dropped = HOP_BY_HOP_HEADERS | {name.strip().lower() for name in request.headers.get("connection", "").split(",")} | {"content-length"}
    lines = [("Host", f"{host}:{endpoint.port}")]
    if request.remote:  # Source: Go's httputil.ReverseProxy, apimachinery pkg/util/net/http.go, AppendForwardedForHeader
        lines.append(("X-Forwarded-For", ", ".join([*request.values("x-forwarded-for"), request.remote])))
        dropped.add("x-forwarded-for")
    lines += [(name, value) for name in request.headers if name not in dropped for value in request.values(name)]
    lines += extra
    if upgrading:
        lines += [("Connection", "Upgrade"), ("Upgrade", request.headers.get("upgrade", ""))]
    else:
        lines += [("Connection", "close")]
    lines.append(("Content-Length", str(len(request.body))))
    return request_head(request.method, path, lines)


async def _read_head(reader: asyncio.StreamReader) -> tuple[int, dict[str, str], tuple[tuple[str, str], ...]]:
    """Return the status, the headers, and those whose name comes again later."""
    text = (await reader.readuntil(b"\r\n\r\n")).decode("latin-1")
    first, *rest = text.strip().split("\r\n")
    headers, repeated = dict[str, str](), list[tuple[str, str]]()
    for line in rest:
        name, _, value = line.partition(":")
        name = name.strip().lower()
        if not VALUE.fullmatch(line):  # a bare line end would begin a header of its own where this one is passed on
            continue
        if name in headers and name not in HOP_BY_HOP_HEADERS and name != "content-length":
            repeated.append((name, headers[name]))
        headers[name] = value.strip()
    return int(first.split()[1]), headers, tuple(repeated)


async def _body(reader: asyncio.StreamReader, writer: asyncio.StreamWriter, headers: Mapping[str, str]) -> AsyncIterator[bytes]:
    """Yield a body as it comes, in pieces however long its chunks are. Raises OSError, EOFError, ValueError where it breaks off."""
    with closing(writer):
        if headers.get("transfer-encoding", "").lower() == "chunked":
            while size := int((await reader.readline()).split(b";")[0], 16):
                async for data in _exactly(reader, size):
                    yield data
                await reader.readexactly(2)
        elif "content-length" in headers:
            async for data in _exactly(reader, int(headers["content-length"])):
                yield data
        else:
            while data := await reader.read(CHUNK):
                yield data


async def _exactly(reader: asyncio.StreamReader, size: int) -> AsyncIterator[bytes]:
    while size > 0:
        data = await reader.read(min(size, CHUNK))
        if not data:
            raise EOFError("the backend closed the connection in the middle of its response")
        size -= len(data)
        yield data


def streams_of(transport: asyncio.Transport) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """Return reader and writer for a connection that has left HTTP."""
    loop = asyncio.get_running_loop()
    reader = asyncio.StreamReader(limit=CHUNK, loop=loop)
    protocol = asyncio.StreamReaderProtocol(reader, loop=loop)
    transport.set_protocol(protocol)
    protocol.connection_made(transport)
    return reader, asyncio.StreamWriter(transport, protocol, reader, loop)


class _pipe:
    """Joins a client's connection with the one to a node, both ways, until either side ends."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader, self._writer = reader, writer

    async def __call__(self, transport: asyncio.Transport, leftover: bytes) -> None:
        reader, client = streams_of(transport)
        if leftover:
            self._writer.write(leftover)
        copies = [
            asyncio.create_task(_copy(reader, self._writer)),
            asyncio.create_task(_copy(self._reader, client)),
        ]
        try:
            await copies[1]
        finally:
            await cancel_all(copies)
            self._writer.close()
            client.close()


async def _copy(source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
    try:
        while data := await source.read(CHUNK):
            sink.write(data)
            await sink.drain()
        if sink.can_write_eof():
            sink.write_eof()
    except (ConnectionError, ssl.SSLError) as error:
        log.debug("pipe ended", error=str(error))
