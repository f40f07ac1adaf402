"""Merges the flows of all nodes into one response. The request has been authorized for its namespace before it gets here."""

from __future__ import annotations

import asyncio
import time
from collections import Counter
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Collection
from contextlib import aclosing, suppress

import orjson

from moorings_core.base.backoff import Backoff
from moorings_core.base.http.message import Request, Response
from moorings_core.ports.errors import ApiError, BadRequest, MethodNotAllowed, TooManyRequests
from moorings_core.ports.flows import HEARTBEAT_SECONDS

from .reader import encode, whole_lines
from .selection import Selection

MAX_STREAMS = 8
"""For each namespace, and for the whole cluster: every stream is a connection to every node"""
STREAM_SECONDS = 1800.0
"""As for other watches: the reader then has to authenticate again"""
CHECK_SECONDS = 1.0
MAX_QUEUED_PIECES = 16
RETRY = Backoff(0.5, 10.0)
Nodes = Callable[[], Collection[str]]
Opener = Callable[[str, Selection], AsyncGenerator[bytes]]
"""Yields the bytes of a node's stream. Raises ApiError, OSError, EOFError, ValueError"""


class FlowRelay:
    """Answers watches of flows."""

    def __init__(self, nodes: Nodes, open_node: Opener) -> None:
        self._nodes = nodes
        self._open_node = open_node
        self._streams = Counter[str]()

    def answer(self, namespace: str, request: Request, is_allowed: Callable[[], bool] = lambda: True) -> Response:
        """Return the stream of a namespace, or of all for "". It ends when is_allowed turns false. Raises ApiError."""
        if request.method != "GET" or request.query.get("watch") not in ("true", "1"):
            raise MethodNotAllowed("flows are not stored and can only be watched: use `moorings flows`, or add ?watch=true")
        selection = Selection.parse(namespace, request.query)
        if selection.node and selection.node not in self._nodes():
            raise BadRequest(f"node: {selection.node!r} is not a node of this cluster")
        if self._streams[namespace] >= MAX_STREAMS:
            raise TooManyRequests(f"the flows of {namespace or 'the cluster'} are already being watched {MAX_STREAMS} times")
        return Response(200, headers={"Content-Type": "application/json"}, stream=self._stream(selection, is_allowed))

    async def _stream(self, selection: Selection, is_allowed: Callable[[], bool]) -> AsyncIterator[bytes]:
        if self._streams[selection.scope] >= MAX_STREAMS:  # requests that arrived together have all passed the first check
            return
        self._streams[selection.scope] += 1
        merge = _Merge(selection, self._open_node)
        end = time.monotonic() + STREAM_SECONDS
        written = time.monotonic()
        try:
            while time.monotonic() < end and is_allowed():
                merge.follow({node for node in self._nodes() if selection.node in ("", node)})
                next_check = time.monotonic() + CHECK_SECONDS
                while time.monotonic() < next_check and (piece := await merge.next_piece(next_check - time.monotonic())):
                    written = time.monotonic()
                    yield piece
                if time.monotonic() - written > HEARTBEAT_SECONDS:
                    written = time.monotonic()
                    yield b"\n"
        finally:
            self._streams -= Counter([selection.scope])
            merge.follow(set())


class _Merge:
    """The connections of one reader. If it is slow they stall, and the nodes count what they leave out."""

    def __init__(self, selection: Selection, open_node: Opener) -> None:
        self._selection = selection
        self._open_node = open_node
        self._pieces = asyncio.Queue[bytes](MAX_QUEUED_PIECES)
        self._tasks: dict[str, asyncio.Task[None]] = {}
        self._problems: dict[str, str] = {}
        self._until_ready: int | None = None
        """How many queued pieces come before the record Ready; None while a node has yet to answer"""

    def follow(self, nodes: set[str]) -> None:
        for node in self._tasks.keys() - nodes:
            self._tasks.pop(node).cancel()
            self._problems.pop(node, None)
        for node in nodes - self._tasks.keys():
            self._tasks[node] = asyncio.create_task(self._follow_node(node))

    async def next_piece(self, timeout: float) -> bytes:
        if self._until_ready is not None:
            self._until_ready -= 1
        elif len(self._problems) == len(self._tasks):
            self._until_ready = self._pieces.qsize()
        if self._until_ready == 0:
            return encode({"kind": "Ready", "nodes": sum(not problem for problem in self._problems.values())})
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout):
                return await self._pieces.get()
        return b""

    async def _follow_node(self, node: str) -> None:
        delay = 0.0
        while True:
            try:
                await self._copy(node)
                problem = "the node ended the stream"
            except (EOFError, ValueError):
                problem = "the connection broke off"
            except (ApiError, OSError) as error:
                problem = str(error) or type(error).__name__
            delay = RETRY.after(delay if self._problems.get(node) else 0.0)
            await self._report(node, problem)
            await asyncio.sleep(delay)

    async def _copy(self, node: str) -> None:
        """A node's first line is its NodeStatus."""
        has_status = False
        async with aclosing(self._open_node(node, self._selection)) as chunks:
            async for piece in whole_lines(chunks):
                lines = piece.lstrip(b"\n")
                if lines and not has_status:
                    status, _, lines = lines.partition(b"\n")
                    if problem := orjson.loads(status).get("problem"):
                        raise ConnectionError(problem)
                    has_status = True
                    await self._report(node, "")
                if lines:
                    await self._pieces.put(lines)

    async def _report(self, node: str, problem: str) -> None:
        if self._problems.get(node) != problem:
            await self._pieces.put(encode({"kind": "NodeStatus", "node": node, "problem": problem}))
            self._problems[node] = problem
