"""Rate limits for the calls of one account: a token bucket whose rate halves when the cloud throttles, and grows again slowly.

Calls that were throttled are made again. Deletions and detachments may use the last tokens, so that a queue of creations never keeps them
waiting. Thread-safe, blocks.
Source: AWS and Google both ask clients for exponential back-off with jitter; additive increase, multiplicative decrease as in TCP.
"""

import random
import threading
import time
from collections.abc import Callable
from itertools import count
from typing import TypeVar

from moorings_core.base.backoff import Backoff

from .errors import CloudError, OutcomeUnknown, Throttled

T = TypeVar("T")
RESERVED = 2
"""Calls that only deletions may make at once. They go first anyway; a large reserve would keep the others waiting after a throttling"""
HALVED_SECONDS = 1.0
"""How long calls may be refused that were made before the rate was halved"""
SLOWEST = 0.05
"""The share of the configured rate that is left in a long throttling"""
RECOVERY_SECONDS = 60.0
ATTEMPTS = 5
ATTEMPTS_WITHOUT_ANSWER = 3
LONGEST_PAUSE = 8.0


class RateLimiter:
    """rate: calls a second; burst: calls that may be made at once after a pause."""

    def __init__(
        self, rate: float, burst: int, clock: Callable[[], float] = time.monotonic, sleep: Callable[[float], None] = time.sleep
    ) -> None:
        self._most, self._rate, self._burst = rate, rate, burst
        self._clock, self._sleep = clock, sleep
        self._tokens, self._at, self._halved = float(burst), clock(), -HALVED_SECONDS
        self._lock = threading.Lock()

    @property
    def rate(self) -> float:
        """The present rate."""
        return self._rate

    def call(
        self, function: Callable[[], T], translate: Callable[[Exception], CloudError | None], *, repeat: bool, deletes: bool = False
    ) -> T:
        """Make a call, and again where it was throttled. Raises CloudError.

        translate: returns the error for one of an SDK, None for a mistake of our own; repeat: the call is made again where its answer is
        lost, too, since a second one does no harm.
        """
        for attempt in count(1):
            self.wait(deletes=deletes)
            try:
                return function()
            except Exception as caught:
                error = caught if isinstance(caught, CloudError) else translate(caught)
                if error is None:
                    raise
            if isinstance(error, Throttled):
                self.throttled()
            if attempt >= _attempts(error, repeat):
                raise error  # without what the SDK has raised: its text may have the request, and so a session token
            self._sleep(random.uniform(0, Backoff(0.4, LONGEST_PAUSE, factor=4).delay(attempt)))
        raise AssertionError("the last attempt returns or raises")

    def wait(self, *, deletes: bool = False) -> None:
        """Return when a call may be made."""
        while (delay := self._take(0 if deletes else min(RESERVED, self._burst - 1))) > 0:
            self._sleep(delay * random.uniform(1, 1.2))

    def throttled(self) -> None:
        """Note that the cloud refused a call for its rate."""
        with self._lock:
            self._refill()
            if self._at - self._halved >= HALVED_SECONDS:
                self._halved = self._at
                self._rate = max(self._rate / 2, self._most * SLOWEST)
            self._tokens = min(self._tokens, 0.0)

    def _take(self, kept: int) -> float:
        """Take a token and return 0, or return the seconds after which to try again."""
        with self._lock:
            self._refill()
            if self._tokens >= 1 + kept:
                self._tokens -= 1
                return 0.0
            return max((1 + kept - self._tokens) / self._rate, 0.001)

    def _refill(self) -> None:
        now = self._clock()
        passed, self._at = now - self._at, now
        self._rate = min(self._rate + self._most * passed / RECOVERY_SECONDS, self._most)
        self._tokens = min(self._tokens + passed * self._rate, float(self._burst))


def _attempts(error: CloudError, repeat: bool) -> int:
    if isinstance(error, Throttled):
        return ATTEMPTS
    return ATTEMPTS_WITHOUT_ANSWER if repeat and isinstance(error, OutcomeUnknown) else 1
