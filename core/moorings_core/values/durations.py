"""Durations as Go writes them."""

from __future__ import annotations

import re

UNITS = {"ns": 1e-9, "us": 1e-6, "µs": 1e-6, "μs": 1e-6, "ms": 1e-3, "s": 1.0, "m": 60.0, "h": 3600.0}
_PART = re.compile(r"(\d+\.?\d*|\.\d+)([^\d.]*)", re.ASCII)
_LONGEST_DURATION = (1 << 63) / 1e9
"""What fits into Go's time.Duration"""


def parse_duration(text: str) -> float:
    """Return a duration of Go in seconds, "1h30m" for one. Raises ValueError in Go's words. Source: Go time.ParseDuration."""
    left = text[1:] if text[:1] in ("+", "-") else text
    if left == "0":
        return 0.0
    total, place = 0.0, 0
    while left and (part := _PART.match(left, place)) is not None:
        number, unit = part.groups()
        if not unit:
            raise ValueError(f'time: missing unit in duration "{text}"')
        if unit not in UNITS:
            raise ValueError(f'time: unknown unit "{unit}" in duration "{text}"')
        total, place = total + float(number) * UNITS[unit], part.end()
        if place == len(left) and total < _LONGEST_DURATION:
            return -total if text[0] == "-" else total
    raise ValueError(f'time: invalid duration "{text}"')
