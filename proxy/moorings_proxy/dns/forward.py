"""Forwarder with a cache: queries for names outside of the cluster go to upstream servers.

Source: RFC 6891, 6.1.1 and 7 (EDNS belongs to one hop), RFC 5452 (forged answers), RFC 7766, 5 (TCP after a truncated answer).
"""

import asyncio
import contextlib
import secrets
import struct
import time
from collections import OrderedDict
from collections.abc import Callable, Sequence
from typing import NamedTuple

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.base.log import get_logger
from moorings_core.base.tasks import cancel_all
from moorings_core.config.resolv_conf import Upstream

from . import upstream_answers, wire
from .upstream_answers import UpstreamAnswer
from .upstream_health import UpstreamHealth
from .wire import Query, WireError

log = get_logger(__name__)
CACHE_ENTRIES = 4096
CACHE_BYTES = 4 << 20
UNCACHED_NAMES = 32
MAX_IN_FLIGHT = 512
# A query ends after TRIES * TRY_SECONDS, before the 5 s of a client's resolver
TRY_SECONDS = 1.5
TRIES = 3

MAX_TRIES = 8
PASSED_ON = wire.RECURSION_DESIRED | wire.AUTHENTIC_DATA | wire.CHECKING_DISABLED
FAILURES = (OSError, WireError, TimeoutError, asyncio.IncompleteReadError)


class NoUpstreamAnswer(Exception):
    """No upstream server has answered; rcode is the response code for the client."""

    def __init__(self, rcode: int = wire.SERVFAIL) -> None:
        super().__init__(rcode)
        self.rcode = rcode


class _Question(NamedTuple):
    """What upstream servers are sent for a client: for equal ones an answer holds, too."""

    name: str
    type: int
    klass: int
    flags: int
    dnssec: bool


class _Kept(NamedTuple):
    since: float
    until: float
    answer: UpstreamAnswer


class Forwarder:
    """Queries upstream servers; concurrent equal queries share one request."""

    def __init__(self, upstreams: Callable[[], Sequence[Upstream]]) -> None:
        self._upstreams = upstreams
        self._health = UpstreamHealth()
        self._checks: set[asyncio.Task[None]] = set()
        self._cache: OrderedDict[_Question, _Kept] = OrderedDict()
        self._bytes = 0
        self._uncached: BoundedCache[tuple[str, int], None] = BoundedCache(UNCACHED_NAMES)
        self._flying: dict[_Question, asyncio.Future[UpstreamAnswer]] = {}

    async def ask(self, query: Query, client: str, *, tcp: bool = False) -> bytes:
        """Return the answer to a query, SERVFAIL when no upstream gives one. client is the address the query came from."""
        try:
            answer, age = await self.look_up(query, client)
        except NoUpstreamAnswer as error:
            return wire.reply(query, error.rcode)
        if tcp and answer.truncated:
            return wire.reply(query, wire.SERVFAIL)
        return upstream_answers.write(answer, query, age, 65535 if tcp else query.size)

    async def look_up(self, query: Query, client: str) -> tuple[UpstreamAnswer, int]:
        """Return an answer and its age in seconds. Raises NoUpstreamAnswer.

        A question that comes back from a server it was just sent to has gone in a circle: it is refused.
        """
        key = _Question(query.name, query.type, query.klass, query.flags & PASSED_ON, query.dnssec)
        if (kept := self._known(key)) is not None:
            return kept.answer, int(time.monotonic() - kept.since)
        upstreams = self._upstreams()
        if any(client == address for address, _ in upstreams) and any(other[:3] == key[:3] for other in self._flying):
            log.warning("forwarding loop", name=query.name, upstream=client)
            raise NoUpstreamAnswer(wire.REFUSED)
        flying = self._flying.get(key)
        if flying is None:
            if len(self._flying) >= MAX_IN_FLIGHT or not upstreams:
                raise NoUpstreamAnswer
            flying = asyncio.ensure_future(self._fetch(key, query, upstreams))
            self._flying[key] = flying
            flying.add_done_callback(lambda _: self._flying.pop(key, None))
        try:
            return await asyncio.shield(flying), 0
        except FAILURES as error:
            log.debug("no answer", name=query.name, error=str(error))
            raise NoUpstreamAnswer from error

    def resolved(self) -> list[tuple[str, int]]:
        """Return the names and types that have had records: those with a TTL of 0, then the cache's, each with the last used first."""
        cached = [(key.name, key.type) for key, kept in reversed(self._cache.items()) if kept.answer.has_records]
        return [*reversed(list(self._uncached)), *cached]

    def _known(self, key: _Question) -> _Kept | None:
        kept = self._cache.get(key)
        if kept is None or kept.until <= time.monotonic():
            return None
        self._cache.move_to_end(key)
        return kept

    async def _fetch(self, key: _Question, query: Query, upstreams: Sequence[Upstream]) -> UpstreamAnswer:
        upstreams = self._health.ordered(upstreams)[:MAX_TRIES]
        for upstream in set(self._health.take_checks(time.monotonic())) - {upstreams[0]}:
            check = asyncio.create_task(self._check_health(upstream, query))
            self._checks.add(check)
            check.add_done_callback(self._checks.discard)
        answer = await _Attempts(query, upstreams, self._health).run()
        self._keep(key, answer)
        return answer

    async def _check_health(self, upstream: Upstream, query: Query) -> None:
        """Send a copy of a query to a server that is down; no client waits for it."""
        with contextlib.suppress(*FAILURES):
            async with asyncio.timeout(TRY_SECONDS):
                await _ask_udp(upstream, query, edns=False)
            self._health.answered(upstream)

    def _keep(self, key: _Question, answer: UpstreamAnswer) -> None:
        if answer.seconds <= 0:
            if answer.has_records:
                self._uncached[key.name, key.type] = None
            return
        self._forget(key)
        now = time.monotonic()
        self._cache[key] = _Kept(now, now + answer.seconds, answer)
        self._bytes += len(answer.data)
        while len(self._cache) > CACHE_ENTRIES or self._bytes > CACHE_BYTES:
            self._forget(next(iter(self._cache)))

    def _forget(self, key: _Question) -> None:
        kept = self._cache.pop(key, None)
        self._bytes -= len(kept.answer.data) if kept else 0


class _Attempts:
    """One query, sent to one server after the other. Earlier attempts stay open, so a slow answer still counts."""

    def __init__(self, query: Query, upstreams: Sequence[Upstream], health: UpstreamHealth) -> None:
        self._query = query
        self._upstreams = upstreams
        self._health = health
        self._open: dict[asyncio.Task[UpstreamAnswer], Upstream] = {}
        self._edns = True
        self._refusals: dict[Upstream, UpstreamAnswer] = {}
        self._error: Exception = TimeoutError("no upstream has answered")

    async def run(self) -> UpstreamAnswer:
        """Return the first usable answer, or else a server's refusal. Raises one of FAILURES."""
        try:
            with contextlib.suppress(TimeoutError):
                async with asyncio.timeout(TRIES * TRY_SECONDS):
                    if answer := await self._ask_all():
                        return answer
        finally:
            await cancel_all(self._open)
        if self._refusals:
            return self._refusals.popitem()[1]
        raise self._error

    async def _ask_all(self) -> UpstreamAnswer | None:
        tries = max(TRIES, len(self._upstreams))
        for attempt in range(tries):
            upstream = self._upstreams[attempt % len(self._upstreams)]
            if attempt == tries - 1 and not self._query.dnssec:
                self._edns = False  # there are routers that drop what they do not know
            task = asyncio.create_task(_ask(upstream, self._query, self._edns))
            self._open[task] = upstream
            if answer := await self._wait(TRIES * TRY_SECONDS / tries):
                return answer
            if not task.done() and attempt < len(self._upstreams):
                self._health.failed(upstream)
            if self._refusals and attempt + 1 >= len(self._upstreams):
                break
        while self._open and not (self._refusals and all(map(self._health.is_down, self._open.values()))):
            if answer := await self._wait(None):
                return answer
        return None

    async def _wait(self, seconds: float | None) -> UpstreamAnswer | None:
        done, _ = await asyncio.wait(self._open, timeout=seconds, return_when=asyncio.FIRST_COMPLETED)
        return next(filter(None, map(self._usable, done)), None)

    def _usable(self, task: asyncio.Task[UpstreamAnswer]) -> UpstreamAnswer | None:
        upstream = self._open.pop(task)
        try:
            answer = task.result()
        except FAILURES as error:
            self._error = error
            self._health.failed(upstream)
            return None
        self._health.answered(upstream)
        if answer.rcode in (wire.FORMERR, wire.NOTIMP, wire.BADVERS) and (self._edns or not answer.has_question):
            self._edns = False  # the answer of a server that does not know EDNS
            self._error = WireError(f"upstream answered with code {answer.rcode}")
            return None
        if answer.rcode in (wire.REFUSED, wire.SERVFAIL):
            self._refusals[upstream] = answer  # the next server may know it, as glibc's resolv/res_send.c assumes, too
            return None
        return answer


async def _ask(upstream: Upstream, query: Query, edns: bool) -> UpstreamAnswer:
    """Ask one server, by TCP as well when its answer is too long for UDP. Raises one of FAILURES."""
    answer = await _ask_udp(upstream, query, edns)
    if not answer.truncated:
        return answer
    try:
        async with asyncio.timeout(TRY_SECONDS):
            return await _ask_tcp(upstream, query, edns)
    except FAILURES as error:
        log.debug("no answer by TCP", name=query.name, upstream=upstream[0], error=str(error))
        return answer


def _check(data: bytes, query: Query, id_: int) -> UpstreamAnswer:
    """Return an answer if it is one to this question. Raises WireError."""
    if len(data) < 12 or data[:2] != struct.pack(">H", id_) or data[2] & 0xF8 != 0x80:
        raise WireError("not an answer to this")
    same = data[4:6] == b"\0\1" and data[12 : 12 + len(query.question)].lower() == query.question.lower()
    # A server that can't read a message may answer without its question.
    if not same and (data[4:6] != b"\0\0" or data[3] & 15 not in (wire.FORMERR, wire.NOTIMP)):
        raise WireError("not an answer to this")
    return upstream_answers.read(data)


class _Exchange(asyncio.DatagramProtocol):
    """One query from a random port: a forged answer would have to match port and id."""

    def __init__(self, query: Query, id_: int, done: asyncio.Future[UpstreamAnswer]) -> None:
        self._query, self._id, self._done = query, id_, done

    def datagram_received(self, data: bytes, _address: tuple[str | int, ...]) -> None:
        try:
            answer = _check(data, self._query, self._id)
        except WireError:
            return  # a forged one: the true one may still come
        if not self._done.done():
            self._done.set_result(answer)

    def error_received(self, exc: Exception) -> None:
        if not self._done.done():
            self._done.set_exception(exc)


async def _ask_udp(upstream: Upstream, query: Query, edns: bool) -> UpstreamAnswer:
    loop, id_ = asyncio.get_running_loop(), secrets.randbelow(65536)
    done: asyncio.Future[UpstreamAnswer] = loop.create_future()
    transport, _ = await loop.create_datagram_endpoint(lambda: _Exchange(query, id_, done), remote_addr=upstream)
    with contextlib.closing(transport):
        transport.sendto(wire.pack_query(query, id_, edns=edns))
        return await done


async def _ask_tcp(upstream: Upstream, query: Query, edns: bool) -> UpstreamAnswer:
    reader, writer = await asyncio.open_connection(*upstream)
    with contextlib.closing(writer):
        id_ = secrets.randbelow(65536)
        message = wire.pack_query(query, id_, edns=edns)
        writer.write(struct.pack(">H", len(message)) + message)
        length = struct.unpack(">H", await reader.readexactly(2))[0]
        return _check(await reader.readexactly(length), query, id_)
