"""A peer that closes during the TLS handshake is named as the cause: asyncio's own errors don't mention TLS."""

import asyncio
import socket
import ssl
import struct

import pytest

from moorings_core.base.http.message import Request
from moorings_core.kubernetes.api.admission.webhooks.https_transport import WebhookClient
from moorings_core.kubernetes.api.admission.webhooks.review import CallFailed
from moorings_core.kubernetes.api.tunnels.node_relay import Endpoint, NodeRelay
from moorings_core.ports.errors import ApiError

CAUSE = "the connection was closed before the TLS handshake was complete$"


@pytest.fixture(params=["close", "reset"])
async def port(request):
    async def close_after_hello(reader, writer):
        header = await reader.readexactly(5)
        await reader.readexactly(int.from_bytes(header[3:]))  # unread data would turn the close into a reset
        if request.param == "reset":
            writer.get_extra_info("socket").setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        writer.close()

    async with await asyncio.start_server(close_after_hello, "127.0.0.1", 0) as server:
        yield server.sockets[0].getsockname()[1]


async def test_a_webhook(port):
    with pytest.raises(CallFailed, match=CAUSE):
        await WebhookClient(None).call({"url": f"https://127.0.0.1:{port}/"}, {}, timeout=30)


async def test_a_relayed_request(port):
    endpoint = Endpoint("127.0.0.1", port, ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
    with pytest.raises(ApiError, match=CAUSE):
        await NodeRelay(None).relay(endpoint, "/", Request("GET", "/", {}, b"", {}))
