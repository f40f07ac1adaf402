"""Tables and durations for people."""

from collections.abc import Sequence

from moorings_core.base.terminal.output import aligned, line_width

from .svg import printable

UNITS = ((86400, "d"), (3600, "h"), (60, "m"), (1, "s"))
MAX_ROWS = 20
"""Of a list for people; JSON has all"""


def table(header: Sequence[str], rows: Sequence[Sequence[object]]) -> list[str]:
    """Return aligned lines and an empty one; nothing without rows."""
    cells = [[printable(f"{cell:,}" if isinstance(cell, int) else str(cell)) for cell in row] for row in (header, *rows[:MAX_ROWS])]
    lines = aligned(cells, line_width())
    return [*lines, *([f"and {len(rows) - MAX_ROWS:,} more: -o json has all"] if len(rows) > MAX_ROWS else ()), ""] if rows else []


def duration(seconds: float) -> str:
    """Return seconds in their two largest units, as 2h30m."""
    if seconds < 60:
        return f"{seconds:.3g}s"
    (size, unit), (smaller, second) = next(UNITS[i : i + 2] for i in range(3) if seconds >= UNITS[i][0])
    rest = int(seconds % size // smaller)
    return f"{int(seconds // size)}{unit}" + (f"{rest}{second}" if rest else "")


def counted(number: int, noun: str) -> str:
    """Return "1 pod" or "1,200 pods"."""
    return f"{number:,} {noun}{'' if number == 1 else 's'}"
