"""Shortens lists of names for messages."""

from collections.abc import Collection
from heapq import nsmallest

MAX_NAMED = 5


def some(names: Collection[str], separator: str = ", ") -> str:
    """Return the first few names in alphabetical order, and how many are left out."""
    rest = len(names) - MAX_NAMED
    return separator.join(nsmallest(MAX_NAMED, names)) + (f" and {rest:,} more" if rest > 0 else "")
