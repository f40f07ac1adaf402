"""Runs a command in a pod through the API. Source: k8s.io/apimachinery pkg/util/remotecommand, v4.channel.k8s.io."""

import asyncio
import base64
import json
import os
from collections import defaultdict
from collections.abc import Sequence
from contextlib import closing
from urllib.parse import urlencode

from moorings_core.base.component_helpers.probe_pods import CONTAINER
from moorings_core.base.http import websocket
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import PODS
from moorings_core.ports.errors import ServiceUnavailable

STDOUT = b"\1"
STATUS = b"\3"
MAX_OUTPUT_BYTES = 1 << 20
LEAST_SECONDS = 30
"""A command has this long, however short the timeout is"""


async def output_of(client: HttpClient, namespace: str, pod: str, command: Sequence[str], timeout: float) -> str:
    """Return the standard output of a command that succeeds. Raises ApiError."""
    seconds = max(timeout, LEAST_SECONDS)
    query = urlencode({"container": CONTAINER, "stdout": "true", "command": command}, doseq=True)
    headers = {
        "Connection": "Upgrade",
        "Upgrade": "websocket",
        "Sec-WebSocket-Version": "13",
        "Sec-WebSocket-Key": base64.b64encode(os.urandom(16)).decode(),
        "Sec-WebSocket-Protocol": "v4.channel.k8s.io",
    }
    stream = await client.upgrade(f"{PODS.path(namespace, pod, 'exec')}?{query}", headers, method="GET")
    try:
        with closing(stream.writer):
            async with asyncio.timeout(seconds):
                return await _read(stream.reader)
    except (OSError, ValueError, websocket.WebSocketError) as error:
        raise ServiceUnavailable(str(error) or f"no answer in {seconds:g} s") from error


async def _read(reader: asyncio.StreamReader) -> str:
    frames = websocket.Reader(masked=False)
    channels: dict[bytes, bytes] = defaultdict(bytes)
    while not channels[STATUS]:
        data = await reader.read(1 << 16)
        if not data:
            raise ServiceUnavailable("the stream ended before the command")
        for message in frames.feed(data):
            if message.kind == websocket.BINARY:
                channels[message.data[:1]] += message.data[1:]
        if sum(map(len, channels.values())) > MAX_OUTPUT_BYTES:
            raise ServiceUnavailable(f"more than {MAX_OUTPUT_BYTES} bytes of output")
    status = json.loads(channels[STATUS])
    if status.get("status") != "Success":
        raise ServiceUnavailable(status.get("message", "the command failed"))
    return channels[STDOUT].decode(errors="replace")
