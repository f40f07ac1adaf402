"""Ends watches, logs, exec sessions and other open streams once their caller would be refused. Upstream lets them run.

After a role, a binding or a service account has changed, a stream is judged again before it sends anything. Idle streams, connections
that have switched protocols, and all other causes, such as a token's expiry, are covered by a periodic review.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncGenerator, AsyncIterator, Callable
from contextlib import aclosing, asynccontextmanager
from functools import partial
from typing import cast

from moorings_core.base.http.message import Response, Takeover, Write
from moorings_core.base.time_slice import TimeSlice
from moorings_core.kubernetes.api.access.attributes import RBAC
from moorings_core.kubernetes.api.cache.collection import Change
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache

SOURCES_OF_RIGHTS = (
    ("", "serviceaccounts"),
    (RBAC, "roles"),
    (RBAC, "rolebindings"),
    (RBAC, "clusterroles"),
    (RBAC, "clusterrolebindings"),
)
SHORTEST_PAUSE_SECONDS = 1.0
LONGEST_PAUSE_SECONDS = 60.0
PAUSE_FACTOR = 200
"""A pause lasts this many times as long as the review before it"""


class Permit:
    """The right to keep one stream open. Once it is lost, it stays lost."""

    __slots__ = ("_changes", "_is_allowed", "_streams", "is_revoked")

    def __init__(self, streams: OpenStreams, is_allowed: Callable[[], bool]) -> None:
        self._streams = streams
        self._is_allowed = is_allowed
        self._changes = -1  # rights may have changed while the response was prepared
        self.is_revoked = False

    def holds(self) -> bool:
        """Whether the stream may send. It is judged only if rights have changed since the last time."""
        if self._changes != self._streams.changes:
            self.judge()
        return not self.is_revoked

    def judge(self) -> None:
        """Authenticate and authorize the request again."""
        self._changes = self._streams.changes
        self.is_revoked = self.is_revoked or not self._is_allowed()


class Review:
    """Judges some streams periodically, for as long as there are any."""

    def __init__(self) -> None:
        self._limits: dict[Permit, asyncio.Timeout] = {}
        self._task: asyncio.Task[None] | None = None

    @asynccontextmanager
    async def covering(self, permit: Permit) -> AsyncIterator[None]:
        """Cancel the block when a review finds that the permit is revoked."""
        try:
            async with asyncio.timeout(None) as limit:
                self._limits[permit] = limit
                self._task = self._task or asyncio.create_task(self._run())
                yield
        except TimeoutError:
            if not permit.is_revoked:
                raise
        finally:
            del self._limits[permit]
            if self._task and not self._limits:
                self._task.cancel()
                self._task = None

    async def _run(self) -> None:
        pause = SHORTEST_PAUSE_SECONDS
        while True:
            await asyncio.sleep(pause)
            time_slice = TimeSlice()
            seconds = 0.0
            for permit in list(self._limits):
                started = time.perf_counter()
                self._judge(permit)
                seconds += time.perf_counter() - started
                await time_slice.maybe_yield()
            pause = min(max(SHORTEST_PAUSE_SECONDS, PAUSE_FACTOR * seconds), LONGEST_PAUSE_SECONDS)

    def _judge(self, permit: Permit) -> None:
        limit = self._limits.get(permit)
        if limit is not None and not limit.expired():
            permit.judge()
            if permit.is_revoked:
                limit.reschedule(0)


class OpenStreams:
    """The streams of one server. Watches have a review of their own, because thousands of them make it rare."""

    def __init__(self, cache: WatchCache) -> None:
        self.changes = 0
        """How often an object that gives rights was changed or deleted"""
        self._cache = cache
        self._watches = Review()
        self._sessions = Review()
        self._is_following = False

    def guard(self, response: Response, is_allowed: Callable[[], bool], *, is_watch: bool) -> None:
        """Make a response's stream or connection end when `is_allowed` returns False."""
        if not self._is_following:
            self._follow()
        permit = Permit(self, is_allowed)
        if response.takeover is not None:
            response.takeover = partial(self._take_over, permit, response.takeover)
        elif response.stream is not None:
            response.stream = self._chunks(permit, response.stream, is_watch=is_watch)
        if response.push is not None:
            response.push = partial(_offer_push, permit, response.push)

    def _follow(self) -> None:
        self._is_following = True
        for group, plural in SOURCES_OF_RIGHTS:
            self._cache.collection(group, plural).listen(self._note, None)

    def _note(self, change: Change) -> None:
        if change.old is not None:
            self.changes += 1

    async def _chunks(self, permit: Permit, stream: AsyncIterator[bytes], *, is_watch: bool) -> AsyncIterator[bytes]:
        """A watch ends as at its timeout. Any other body breaks off, so that it can't pass for complete."""
        review = self._watches if is_watch else self._sessions
        async with review.covering(permit), aclosing(cast("AsyncGenerator[bytes]", stream)):
            async for chunk in stream:
                if not permit.holds():
                    break
                yield chunk
        if permit.is_revoked and not is_watch:
            raise ConnectionAbortedError("the client's access has ended")

    async def _take_over(self, permit: Permit, takeover: Takeover, transport: asyncio.Transport, leftover: bytes) -> None:
        async with self._sessions.covering(permit):
            await takeover(transport, leftover)
        if permit.is_revoked:
            transport.abort()


def _offer_push(permit: Permit, push: Callable[[Write], None], write: Write) -> None:
    push(lambda chunk: permit.holds() and write(chunk))
