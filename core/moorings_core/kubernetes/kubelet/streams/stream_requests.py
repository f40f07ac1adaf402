"""Requests that leave HTTP: exec, attach and port-forward, over WebSocket or SPDY, and logs over WebSocket.

`kubelet.server` authorizes them, and imports this module when the first one comes.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from functools import partial
from urllib.parse import parse_qsl

from moorings_core.base.http import websocket
from moorings_core.base.http.message import Request, Response, Takeover
from moorings_core.base.log import get_logger
from moorings_core.kubernetes.kubelet.containers import container_named
from moorings_core.kubernetes.kubelet.pod_workers import PodWorkers
from moorings_core.ports.errors import BadRequest
from moorings_core.ports.objects import Object
from moorings_core.ports.runtime import Runtime, RuntimeFailure, RuntimeUnreachable

from . import pipe
from .attach import AttachSession
from .client_streams import SpdyClient, WebSocketClient
from .port_forward import FORWARD, ForwardSession, ports_of
from .remote_command import PLAIN, PROTOCOLS, Channels, RemoteCommandSession, dial_spdy

log = get_logger(__name__)
LOG_PROTOCOLS = ("binary.k8s.io",)
STREAMS = ("v4.channel.k8s.io", "v3.channel.k8s.io", "v2.channel.k8s.io", "channel.k8s.io")
"""What clients speak over SPDY, the newest first: only that tells how a command ended, and lets its input end"""
TUNNEL = "SPDY/3.1+portforward.k8s.io"
PORT_FORWARD = "portforward.k8s.io"
CHUNK = 64 * 1024


class StreamRequests:
    """Answers them for the pods of this node."""

    def __init__(self, pods: PodWorkers, runtime: Runtime) -> None:
        self._pods, self._runtime = pods, runtime

    @staticmethod
    def logs(request: Request, stream: AsyncIterator[bytes]) -> Response:
        """Answer a request for a container's log, which is `stream`, with WebSocket messages. Raises BadRequest."""
        return _websocket(request, LOG_PROTOCOLS, _Taken(partial(pipe.send, stream)))

    async def remote_command(self, request: Request, verb: str, pod: Object, container: str) -> Response:
        """Answer an exec or attach. Raises BadRequest, RuntimeFailure."""
        query = request.query
        channels = Channels(*(query.get(name) in ("true", "1") for name in ("stdin", "stdout", "stderr", "tty")))
        identity = await self._pods.runs.container_id(pod, container)
        session: RemoteCommandSession
        if verb == "attach" and channels.stdin and not channels.tty and (channels.stdout or channels.stderr):
            session = await self._attach(identity, channels, container_named(pod, container) or {})
        else:
            session = RemoteCommandSession(await self._stream_url(request, verb, identity, channels), channels)
        if request.headers.get("upgrade", "").lower() == "websocket":
            plain = _chosen(request, PROTOCOLS) in ("", PLAIN)
            return _websocket(request, PROTOCOLS, _Taken(lambda reader, writer: session.run(WebSocketClient(reader, writer, plain=plain))))
        offered = {version.strip() for value in request.values("x-stream-protocol-version") for version in value.split(",")}
        chosen = next((version for version in STREAMS if version in offered), STREAMS[0])
        wanted = [channel for channel, _ in channels.opened()]
        return _switched(chosen, lambda reader, writer: session.run(SpdyClient(reader, writer, wanted, plain=chosen != STREAMS[0])))

    async def _stream_url(self, request: Request, verb: str, identity: str, channels: Channels) -> str:
        streams = {"stdin": channels.stdin, "stdout": channels.stdout, "stderr": channels.stderr, "tty": channels.tty}
        if verb == "attach":
            return await self._runtime.attach_url(identity, **streams)
        given = request.target.partition("?")[2]
        command = [value for name, value in parse_qsl(given, keep_blank_values=True) if name == "command"]
        if not command:
            raise BadRequest("you must specify at least one command for the container")
        return await self._runtime.exec_url(identity, command, **streams)

    async def _attach(self, identity: str, channels: Channels, container: Object) -> AttachSession:
        async def is_running() -> bool:
            try:
                return (await self._runtime.inspect(identity)).state == "running"
            except RuntimeUnreachable:
                return True
            except RuntimeFailure:
                return False

        output = await self._runtime.attach_url(identity, stdin=False, stdout=channels.stdout, stderr=channels.stderr, tty=False)
        given = await self._runtime.attach_url(identity, stdin=True, stdout=False, stderr=False, tty=False)
        return AttachSession((output, given), channels, is_running, once=bool(container.get("stdinOnce")))

    async def port_forward(self, request: Request, pod: Object) -> Response:
        """Answer a port-forward. Raises BadRequest, RuntimeFailure."""
        url = await self._runtime.port_forward_url(await self._pods.runs.sandbox_id(pod), ())
        if request.headers.get("upgrade", "").lower() != "websocket":
            return await _spdy(url, PORT_FORWARD)
        if _chosen(request, (TUNNEL, FORWARD)) != TUNNEL:
            session = ForwardSession(url, ports_of(request.target.partition("?")[2]))
            return _websocket(request, (FORWARD,), _Taken(session.run))
        runtime = await dial_spdy(url, PORT_FORWARD)

        async def run(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            await pipe.join((reader, writer), runtime, tunnelled=True)

        return _websocket(request, (TUNNEL,), _Taken(run))


class _Taken:
    """Turns a taken-over transport into streams for a session, and closes it at the end."""

    def __init__(self, run: pipe.Copy) -> None:
        self._run = run

    async def __call__(self, transport: asyncio.Transport, leftover: bytes) -> None:
        loop = asyncio.get_running_loop()
        reader = asyncio.StreamReader(limit=CHUNK, loop=loop)
        protocol = asyncio.StreamReaderProtocol(reader, loop=loop)
        transport.set_protocol(protocol)
        protocol.connection_made(transport)
        writer = asyncio.StreamWriter(transport, protocol, reader, loop)
        if leftover:
            reader.feed_data(leftover)
        try:
            await self._run(reader, writer)
        except (ConnectionError, websocket.WebSocketError) as error:
            log.debug("stream ended", error=str(error))
        finally:
            writer.close()


def _websocket(request: Request, known: tuple[str, ...], takeover: Takeover) -> Response:
    chosen, key = _chosen(request, known), request.headers.get("sec-websocket-key")
    if chosen is None or key is None:
        raise BadRequest(f"none of the offered subprotocols is served; served are {', '.join(known)}")
    headers = {"Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Accept": websocket.accept_key(key)}
    return Response(101, headers=headers | ({"Sec-WebSocket-Protocol": chosen} if chosen else {}), takeover=takeover)


def _chosen(request: Request, known: tuple[str, ...]) -> str | None:
    """Return the subprotocol that is spoken, "" where the client offers none and takes the simplest, None where none fits."""
    offered = [p.strip() for p in request.headers.get("sec-websocket-protocol", "").split(",") if p.strip()]
    return next((p for p in known if p in offered), None) if offered else ""


async def _spdy(url: str, chosen: str) -> Response:
    runtime = await dial_spdy(url, chosen)

    async def run(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        await pipe.join((reader, writer), runtime, tunnelled=False)

    return _switched(chosen, run)


def _switched(chosen: str, run: pipe.Copy) -> Response:
    headers = {"Upgrade": "SPDY/3.1", "Connection": "Upgrade", "X-Stream-Protocol-Version": chosen}
    return Response(101, headers=headers, takeover=_Taken(run))
