"""The reverse tunnels that agents have opened to this server and that carry no connection yet."""

import asyncio
import socket
from contextlib import suppress

from moorings_core.base.http import websocket
from moorings_core.base.http.websocket_stream import WebSocketStream
from moorings_core.ports.sites import CONNECTED, PING_SECONDS

MAX_IDLE = 32
"""For each node; the oldest is closed"""
SILENCE_SECONDS = 3 * PING_SECONDS
LIFETIME_SECONDS = 600.0
"""An idle tunnel is then replaced, so that its certificate is verified again"""
ANSWER_SECONDS = 3.0
"""After so long without an answer the next tunnel is tried: a NAT may have forgotten this one"""


class _Tunnel:
    """One WebSocket. Its own task reads it: while it is idle, and once it carries a connection."""

    def __init__(self, stream: WebSocketStream) -> None:
        self.stream = stream
        self.answer: asyncio.Future[socket.socket | str | None] = asyncio.get_running_loop().create_future()
        """The caller's end of the connection, the agent's reason for a refusal, or None if the tunnel has ended"""

    async def wait_for_answer(self) -> bytes:
        """Return the agent's first text message. Raises OSError, TimeoutError."""
        async with asyncio.timeout(LIFETIME_SECONDS):
            while True:
                async with asyncio.timeout(SILENCE_SECONDS):
                    message = await self.stream.receive()
                if message.kind == websocket.TEXT:
                    return message.data


class IdleTunnels:
    """By node, the newest last."""

    def __init__(self) -> None:
        self._idle: dict[str, list[_Tunnel]] = {}
        self._arrival = asyncio.Condition()

    def has(self, node: str) -> bool:
        """Whether a node has an idle tunnel here."""
        return node in self._idle

    async def serve(self, node: str, stream: WebSocketStream) -> None:
        """Keep a tunnel until it is taken, then carry its connection."""
        tunnel = _Tunnel(stream)
        try:
            await self._add(node, tunnel)
            answer = await tunnel.wait_for_answer()
            if self._remove(node, tunnel) or tunnel.answer.done():  # not asked for, or the caller has given up
                return
            if answer != CONNECTED:
                tunnel.answer.set_result(answer[:200].decode(errors="replace"))
                return
            ours, theirs = socket.socketpair()
            tunnel.answer.set_result(theirs)
            await stream.join(ours)
        except (OSError, TimeoutError):
            pass
        finally:
            self._remove(node, tunnel)
            stream.close()
            if not tunnel.answer.done():
                tunnel.answer.set_result(None)

    async def connect(self, node: str, port: int) -> socket.socket:
        """Return a connection to a port of a node; waits for a tunnel without a bound. Raises ConnectionRefusedError."""
        while True:
            async with self._arrival:
                await self._arrival.wait_for(lambda: self.has(node))
                tunnel = self._idle[node][-1]
                self._remove(node, tunnel)
            tunnel.stream.send(str(port).encode(), websocket.TEXT)
            answer = None
            try:
                with suppress(TimeoutError):
                    async with asyncio.timeout(ANSWER_SECONDS):
                        answer = await tunnel.answer
            finally:
                if not isinstance(answer, socket.socket):
                    tunnel.stream.close()
            if isinstance(answer, str):
                raise ConnectionRefusedError(answer)
            if answer is not None:
                answer.setblocking(False)
                return answer

    async def _add(self, node: str, tunnel: _Tunnel) -> None:
        async with self._arrival:
            tunnels = self._idle.setdefault(node, [])
            tunnels.append(tunnel)
            if len(tunnels) > MAX_IDLE:
                tunnels.pop(0).stream.close()
            self._arrival.notify_all()

    def _remove(self, node: str, tunnel: _Tunnel) -> bool:
        """Return whether it was idle."""
        tunnels = self._idle.get(node, [])
        if tunnel not in tunnels:
            return False
        tunnels.remove(tunnel)
        if not tunnels:
            del self._idle[node]
        return True
