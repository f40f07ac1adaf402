"""Health checks of etcd's members: a frozen one accepts requests and answers none, and gRPC's keepalive takes 15 s to notice.

A member counts as failed only while another one answers: during an election none does, and there is nowhere else to go.
"""

import asyncio
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from moorings_core.base import problems
from moorings_core.base.log import get_logger

log = get_logger(__name__)
PERIOD = 0.5
PROBE_SECONDS = 1.0
ABORT_AFTER = 2
"""Failed checks in a row after which a member's calls are cancelled; after one it only gets no new ones"""
REPORT_AFTER = 30
"""Failed checks in a row that take longer than a member's restart"""
SILENT_SECONDS = 3.0
"""Longer than an election takes with etcd's default timers"""


class MemberHealth:
    """probe: whether the member at an endpoint answers a linearizable read within PROBE_SECONDS."""

    def __init__(self, endpoints: Sequence[str], probe: Callable[[str], Awaitable[bool]]) -> None:
        self._endpoints, self._probe = endpoints, probe
        self._failures: Counter[str] = Counter()
        self._calls: dict[str, set[Any]] = {endpoint: set() for endpoint in endpoints}
        self.problem = ""

    def is_healthy(self, endpoint: str) -> bool:
        """Whether a member is to get new calls."""
        return not self._failures[endpoint]

    @contextmanager
    def cancelling(self, endpoint: str, call: Any) -> Iterator[None]:
        """Cancel a gRPC call if its member fails during the block."""
        self._calls[endpoint].add(call)
        try:
            yield
        finally:
            self._calls[endpoint].discard(call)

    async def run(self) -> None:
        """Check all members until cancelled."""
        try:
            await self._check()
        finally:
            for endpoint in self._endpoints:
                problems.clear("store", (self, endpoint))

    async def _check(self) -> None:
        answered = time.monotonic()
        while True:
            pause = asyncio.sleep(PERIOD)
            _, *answers = await asyncio.gather(pause, *map(self._probe, self._endpoints))
            if any(answers):
                answered = time.monotonic()
                for endpoint, answer in zip(self._endpoints, answers, strict=True):
                    self._note(endpoint, answers=bool(answer))
            self.problem = "etcd: no member with a leader answers" * (time.monotonic() - answered > SILENT_SECONDS)

    def _note(self, endpoint: str, *, answers: bool) -> None:
        if answers != self.is_healthy(endpoint):
            log.warning("etcd member answers again" if answers else "etcd member does not answer", endpoint=endpoint)
        self._failures[endpoint] = 0 if answers else self._failures[endpoint] + 1
        if self._failures[endpoint] >= REPORT_AFTER:
            problems.report("store", f"the etcd member at {endpoint} does not answer", (self, endpoint))
        else:
            problems.clear("store", (self, endpoint))
        if self._failures[endpoint] >= ABORT_AFTER:
            for call in list(self._calls[endpoint]):
                call.cancel()


def is_cancelling() -> bool:
    """Whether the running task was cancelled: grpc raises CancelledError for a cancelled call, too."""
    task = asyncio.current_task()
    return task is not None and task.cancelling() > 0
