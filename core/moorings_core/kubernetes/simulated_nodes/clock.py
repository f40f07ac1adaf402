"""Timestamps of the API, and chance that is the same after a restart."""

import hashlib
import time
from datetime import datetime
from functools import lru_cache

from moorings_core.ports.simulation import Span


@lru_cache(maxsize=4)
def _second(seconds: int) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


def stamp(now: float) -> str:
    """Return a Unix time as a metav1.Time: RFC 3339 in whole seconds."""
    return _second(int(now))


def micro_stamp(now: float) -> str:
    """Return a Unix time as a metav1.MicroTime."""
    return f"{_second(int(now))[:-1]}.{int(now % 1 * 1e6):06d}Z"


@lru_cache(maxsize=1024)
def unix_time(written: str) -> float:
    """Return the Unix time of a timestamp. Raises ValueError."""
    return datetime.fromisoformat(written).timestamp()


def chance(*about: object) -> float:
    """Return a number from 0 to below 1 that is uniform over the arguments, and always the same for the same ones."""
    return (int.from_bytes(hashlib.blake2b(repr(about).encode(), digest_size=8).digest()) >> 11) / (1 << 53)


def draw(span: Span, *about: object) -> float:
    """Return a duration within a span, always the same for the same arguments."""
    return span.least if span.least == span.most else span.least + (span.most - span.least) * chance(*about)
