"""Connections to the runtime's streaming server."""

from __future__ import annotations

import asyncio
import socket
import threading

import pytest
import uvloop

from moorings_core.kubernetes.kubelet.streams.remote_command import dial_spdy

VERDICT = b"verdict" * 1000


class EarlyEnd:
    """A server that writes a verdict and closes, whatever it is still being sent."""

    def __init__(self):
        self._listening = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self._listening.getsockname()[1]}/attach"
        self.go, self.over = threading.Event(), threading.Event()
        self._thread = threading.Thread(target=self._serve)
        self._thread.start()

    def _serve(self):
        with self._listening, self._listening.accept()[0] as connection:
            connection.recv(65536)
            connection.sendall(b"HTTP/1.1 101 Switching Protocols\r\n\r\n")
            self.go.wait(10)
            connection.recv(1)
            connection.sendall(VERDICT)
        self.over.set()

    def join(self):
        self._thread.join()


@pytest.mark.parametrize("loop", ["asyncio", "uvloop"])
def test_a_verdict_is_read_after_the_runtime_refused_further_input(loop):
    async def session():
        server = EarlyEnd()
        reader, writer = await dial_spdy(server.url, "v4.channel.k8s.io")
        writer.write(b"input")
        server.go.set()
        assert server.over.wait(10), "the event loop reads nothing meanwhile"
        writer.write(b"more input")
        found = await reader.read()
        writer.close()
        server.join()
        return found

    run = uvloop.run if loop == "uvloop" else asyncio.run
    assert run(session()) == VERDICT
