"""Group commit for etcd: waiting commits share one transaction, so one fsync and one round trip serve many writers."""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Sequence
from typing import NamedTuple

import grpc

from moorings_core.ports.store import OutcomeUnknown, PreconditionFailed, PutRecord, StoreUnavailable, ValueTooLarge

from .client import EtcdClient, is_not_started
from .revisions import RevisionMapping
from .transactions import Commit, failures, request, revisions

MAX_IN_FLIGHT = 4
"""Transactions in flight at a time: while etcd syncs one, the next are on their way"""
STALL_SECONDS = 0.5
"""After which a transaction no longer counts as in flight: one that was sent to a leader that is gone fails only seconds later"""
MAX_TRANSACTION_BYTES = 1 << 20
"""etcd refuses requests over 1.5 MiB (--max-request-bytes); a single commit over this goes alone"""


REFUSED = (grpc.StatusCode.RESOURCE_EXHAUSTED, grpc.StatusCode.INVALID_ARGUMENT, grpc.StatusCode.PERMISSION_DENIED)
"""Errors after which a write was certainly not applied"""


class Job(NamedTuple):
    """A queued commit, and the future of its caller."""

    commit: Commit
    done: asyncio.Future[list[int]]


class GroupCommitter:
    """Sends commits in as few transactions as they fit into."""

    def __init__(self, members: EtcdClient, prefix: str, most: int) -> None:
        self._members, self._prefix, self._most = members, prefix, most
        self.numbers = RevisionMapping()
        self._waiting: deque[Job] = deque()
        self._flights: set[asyncio.Task[None]] = set()
        self._recent: dict[asyncio.Task[None], asyncio.TimerHandle] = {}
        self.problem = ""
        """Why etcd refused the newest transaction, "" when it answered it"""

    async def commit(self, commit: Commit) -> Sequence[int]:
        """Write all operations of a commit or none; return their revisions. Raises PreconditionFailed, StoreUnavailable."""
        job = Job(commit, asyncio.get_running_loop().create_future())
        self._waiting.append(job)
        self._pump()
        return await job.done

    async def close(self) -> None:
        """Finish what is under way."""
        while self._flights:
            await asyncio.wait(self._flights)  # since Python 3.12, `gather` of finished tasks returns without letting their callbacks run

    def _pump(self) -> None:
        while self._waiting and len(self._recent) < MAX_IN_FLIGHT:
            self._send(self._gather())

    def _send(self, jobs: list[Job]) -> None:
        flight = asyncio.create_task(self._fly(jobs))
        self._flights.add(flight)
        self._recent[flight] = asyncio.get_running_loop().call_later(STALL_SECONDS, self._make_room, flight)
        flight.add_done_callback(self._flights.discard)
        flight.add_done_callback(self._make_room)

    def _make_room(self, flight: asyncio.Task[None]) -> None:
        if (timer := self._recent.pop(flight, None)) is not None:
            timer.cancel()
        self._pump()

    def _gather(self) -> list[Job]:
        """Take as many waiting commits as make one transaction: no key twice, or etcd refuses it."""
        jobs, keys, size = [self._waiting.popleft()], set[str](), 0
        keys.update(o.key for o in jobs[0].commit.operations)
        size = _size(jobs[0].commit)
        while self._waiting:
            candidate = self._waiting[0].commit
            names = {o.key for o in candidate.operations}
            size += _size(candidate)
            if len(keys) + len(names) > self._most or size > MAX_TRANSACTION_BYTES or keys & names:
                break
            keys |= names
            jobs.append(self._waiting.popleft())
        return jobs

    async def _fly(self, jobs: list[Job]) -> None:
        commits = [job.commit for job in jobs]
        try:
            answer = await self._members.request("Txn", request(commits, self._prefix))
        except grpc.aio.AioRpcError as error:
            self._refused(jobs, error)
            return
        except asyncio.CancelledError:
            _fail(jobs, OutcomeUnknown, "the server ends")
            raise
        self.problem = ""
        if answer.succeeded:
            for job, mine in zip(jobs, revisions(commits, answer, self.numbers), strict=True):
                if not job.done.done():
                    job.done.set_result(mine)
            return
        self._lost(jobs, failures(commits, answer, self.numbers))

    def _lost(self, jobs: Sequence[Job], lost: Sequence[tuple[int, str, int] | None]) -> None:
        """Fail the commits whose precondition failed; queue the others of the same transaction again."""
        for job, failure in zip(jobs, lost, strict=True):
            if failure is None:
                self._waiting.append(job)
            elif not job.done.done():
                job.done.set_exception(PreconditionFailed(*failure))

    def _refused(self, jobs: Sequence[Job], error: grpc.aio.AioRpcError) -> None:
        if error.code() == grpc.StatusCode.INVALID_ARGUMENT and len(jobs) > 1:
            for job in jobs:  # which of them is too big, only etcd knows
                self._send([job])
            return
        failure = failure_of(error)
        if not isinstance(failure, ValueTooLarge):
            self.problem = str(failure)
        _fail(jobs, type(failure), str(failure))


def failure_of(error: grpc.aio.AioRpcError) -> StoreUnavailable:
    """Return the error for a write that failed: refused, or of unknown outcome."""
    if _too_large(error):
        return ValueTooLarge(f"{explain(error)}; etcd's --max-request-bytes limits the size of a request")
    if is_not_started(error) or error.code() in REFUSED:
        return StoreUnavailable(explain(error))
    return OutcomeUnknown(explain(error))


def _too_large(error: grpc.aio.AioRpcError) -> bool:
    """Whether etcd, or gRPC on the way, refuses a request for its size. Source: k8s.io/apiserver pkg/endpoints/handlers/rest.go."""
    return any(text in (error.details() or "") for text in ("request is too large", "larger than max"))


def explain(error: grpc.aio.AioRpcError) -> str:
    """Return the error message of etcd or of the connection."""
    return f"etcd: {error.details() or error.code().name}"


def _size(commit: Commit) -> int:
    return sum(len(o.value) + len(o.key) for o in commit.operations if isinstance(o, PutRecord))


def _fail(jobs: Sequence[Job], kind: type[StoreUnavailable], reason: str) -> None:
    for job in jobs:
        if not job.done.done():
            job.done.set_exception(kind(reason))
