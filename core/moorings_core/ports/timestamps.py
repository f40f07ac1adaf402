"""Timestamps of the API: RFC 3339 in UTC, with whole seconds (metav1.Time) or microseconds (MicroTime)."""

import time
from datetime import UTC, datetime
from functools import lru_cache

from .objects import Object


def now() -> str:
    """Return the present time as a metav1.Time."""
    return _second(int(time.time()))


def stamp(when: datetime) -> str:
    """Return a time as a metav1.Time."""
    return unix_stamp(when.timestamp())


def unix_stamp(seconds: float) -> str:
    """Return a Unix time as a metav1.Time."""
    return _second(int(seconds))


def micro_stamp(seconds: float) -> str:
    """Return a Unix time as a metav1.MicroTime."""
    return f"{_second(int(seconds))[:-1]}.{int(seconds % 1 * 1e6):06d}Z"


@lru_cache(maxsize=16)
def _second(seconds: int) -> str:
    """This is cached, because the API server needs the present time for every write."""
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


def parse(text: object) -> datetime | None:
    """Return the time that a metav1.Time or MicroTime means; None for an absent or unreadable one."""
    if not isinstance(text, str) or not text:
        return None
    try:
        when = datetime.fromisoformat(text)
    except ValueError:
        return None
    return when if when.tzinfo else when.replace(tzinfo=UTC)


def since(text: object, end: datetime) -> float:
    """Return the seconds from a written time until another time; 0 when it is absent or ahead.

    Args:
        text: A time from an object, or None.
        end: The later time.
    """
    when = parse(text)
    return max((end - when).total_seconds(), 0.0) if when else 0.0


def created(obj: Object) -> str:
    """Return a sort key: the time an object was made, as written (they compare as text), then its name."""
    metadata = obj["metadata"]
    return f"{metadata.get('creationTimestamp') or ''} {metadata['name']}"
