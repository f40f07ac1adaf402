"""Formats bytes as resource quantities."""

from moorings_core.base.values.quantity import canonical


def quantity(size: int) -> str:
    """Return bytes as a quantity, in KiB and more where they are even."""
    return canonical(f"{size // 1024}Ki") if size % 1024 == 0 else str(size)
