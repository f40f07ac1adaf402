"""The size of a lab node's disk."""

from moorings_core.base.values.quantity import to_int

MIN_SIZE = 128 << 20
"""Room for the journal, the base images and the store"""
MAX_SIZE = 1 << 40


def parse_size(text: str) -> int:
    """Return bytes. Raises ValueError, which says what is expected."""
    try:
        size = to_int(text)
    except ValueError:
        size = 0
    if not MIN_SIZE <= size <= MAX_SIZE:
        raise ValueError("expected a size from 128Mi to 1Ti, such as 2Gi")
    return size
