"""Reads timestamps of the API, and draws chance that is the same after a restart."""

import hashlib
from datetime import datetime
from functools import lru_cache

from moorings_core.ports.simulation import Span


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
