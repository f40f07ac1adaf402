"""Reads a stream of flows, and writes its records as lines and as table cells."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator
from datetime import UTC, datetime
from typing import TYPE_CHECKING

import orjson

from moorings_core.ports import flows
from moorings_core.ports.flows import Flow, LeftOut, Peer, Record

from .selection import Selection

if TYPE_CHECKING:
    from moorings_core.client.http import HttpClient

SILENCE_SECONDS = 6 * flows.HEARTBEAT_SECONDS
MAX_LINE_BYTES = 1 << 20


def timestamp() -> str:
    """Return the present time as records have it: RFC 3339 with milliseconds."""
    return datetime.now(UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


def encode(record: Record) -> bytes:
    """Return a record's line."""
    return orjson.dumps(record, option=orjson.OPT_APPEND_NEWLINE)


async def whole_lines(chunks: AsyncIterator[bytes]) -> AsyncGenerator[bytes]:
    """Yield pieces that end with a line. Raises OSError if even the heartbeats stop, or if a line has no end."""
    rest = b""
    while True:
        try:
            async with asyncio.timeout(SILENCE_SECONDS):
                chunk = await anext(chunks, None)
        except TimeoutError:
            raise ConnectionError(f"no data for {SILENCE_SECONDS:.0f} s") from None
        if chunk is None:
            return
        lines, newline, rest = (rest + chunk).rpartition(b"\n")
        if len(rest) > MAX_LINE_BYTES:
            raise ConnectionError(f"a record is longer than {MAX_LINE_BYTES} bytes")
        if newline:
            yield lines + newline


async def watch(client: HttpClient, selection: Selection) -> AsyncGenerator[Record]:
    """Yield records until the server ends the stream. Raises ApiError, OSError."""
    async with client.stream("GET", flows.path(selection.scope), {"watch": "true", **selection.query()}) as response:
        async for lines in whole_lines(response.chunks()):
            for line in filter(None, lines.splitlines()):
                yield orjson.loads(line)


def endpoints(flow: Flow) -> tuple[str, str]:
    """Return source and destination for display: the best known name of each, and the destination's port and Service."""
    destination = flow["destination"]
    target = _name(destination)
    if destination["port"]:
        target = f"[{target}]" if target == destination["address"] and ":" in target else target
        target += f":{destination['port']}"
    if "service" in flow:
        target += f" via {flow['service']}"
    elif "services" in destination:
        target += f" of {','.join(destination['services'])}"
    return _name(flow["source"]), target


def describe_gap(gap: LeftOut) -> str:
    """Return what is missing, in words."""
    if "pod" not in gap:
        return f"{gap['count']:,} flows of node {gap['node']} left out ({gap['cause']})"
    noun = "dropped packets" if gap["verdict"] == "dropped" else "connections"
    side = "from" if gap["direction"] == "Egress" else "to"
    return f"{gap['count']:,} {noun} {side} {gap['namespace']}/{gap['pod']} left out ({gap['cause']})"


def _name(peer: Peer) -> str:
    if "pod" in peer:
        return f"{peer['namespace']}/{peer['pod']}"
    return f"{peer['namespace']}/({peer['address']})" if "namespace" in peer else peer["address"]
