"""Sizes in bytes, as users write them in files and flags: "512Mi", "2G", "1048576"."""

from .quantity import to_int

MAX_BYTES = (1 << 63) - 1
MAX_LENGTH = 64


def parse_bytes(text: str) -> int:
    """Return a quantity in bytes, rounded up. Raises ValueError, which says what is expected."""
    expected = f"expected a size such as 512Mi or 2Gi, got {text[:MAX_LENGTH]!r}"
    if len(text) > MAX_LENGTH:
        raise ValueError(expected)
    try:
        size = to_int(text)
    except ValueError:
        raise ValueError(expected) from None
    if text.startswith("-"):
        raise ValueError(f"{expected}, which is negative")
    if text.endswith(("m", "u", "n")):
        raise ValueError(f"{expected}, whose unit is a fraction of a byte; did you mean {text[:-1]}Mi?")
    if size > MAX_BYTES:
        raise ValueError(f"{expected}, which is 8Ei or more")
    return size
