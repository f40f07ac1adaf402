"""The values in a trace's cells. Each parser raises ValueError with what it expected. Pure."""

import re
from datetime import UTC, datetime

from moorings_core.base.values.durations import seconds_of
from moorings_core.base.values.quantity import parse
from moorings_core.kubernetes.scheduler.state.pod_resources import CPU, MAX_AMOUNT, MEMORY, STORAGE

MAX_SECONDS = 1e11
NUMBER = re.compile(r"\+?(\d{1,18}\.?\d{0,18}|\.\d{1,18})([eE][+-]?\d{1,2})?", re.ASCII)
CLOCK = re.compile(r"(\d{1,6}):([0-5]\d):([0-5]\d(?:\.\d{1,9})?)", re.ASCII)
GROUPED = re.compile(r"[1-9]\d{0,2}[.,]\d{3}(?!\d).*", re.ASCII)
QUANTITY = re.compile(r"([\d.]{1,40}(?:[eE][+-]?\d{1,2})?)\s?(m|(?:k|[KMGTP]i?)B?|)", re.ASCII)


def with_decimal_point(cell: str, delimiter: str) -> str:
    """Return a number with a point for its decimal comma. Between semicolons, 1.500 and 1,500 could be either of two numbers."""
    if GROUPED.fullmatch(cell) and (delimiter == ";" or "," in cell):
        raise ValueError("its separator could be a decimal or a thousands separator; write it like 1500 or 1.5")
    return cell.replace(",", ".") if cell.count(",") == 1 and "." not in cell else cell


def seconds(cell: str) -> float:
    """Parse 90, 0.5, 1h30m or 1:30:00."""
    if NUMBER.fullmatch(cell):
        found = float(cell)
    elif clock := CLOCK.fullmatch(cell):
        found = int(clock[1]) * 3600 + int(clock[2]) * 60 + float(clock[3])
    elif (duration := seconds_of(cell)) is not None:
        found = duration
    else:
        raise ValueError("expected seconds, or a duration such as 1h30m or 1:30:00")
    if found > MAX_SECONDS:
        raise ValueError(f"expected at most {MAX_SECONDS:,.0f} seconds; are these milliseconds or microseconds?")
    return found


def moment(cell: str) -> float:
    """Parse what `seconds` does, or a time of ISO 8601; one without a zone is UTC."""
    if not re.match(r"\d{4}-\d\d-\d\d", cell):
        try:
            return seconds(cell)
        except ValueError as error:
            raise ValueError(f"{error} (write dates in ISO 8601, such as 2026-03-01T08:00:00Z)") from None
    try:
        found = datetime.fromisoformat(cell)
    except ValueError:
        raise ValueError("expected a time such as 2026-03-01T08:00:00Z") from None
    return found.replace(tzinfo=found.tzinfo or UTC).timestamp()


def is_like_serial_date(cell: str) -> bool:
    """Whether a cell could be a date from 2000 to 2049 as spreadsheets count them, in days since 1899-12-30."""
    number = cell.replace(",", ".")
    return NUMBER.fullmatch(number) is not None and 36_526 <= float(number) < 54_789


def whole(cell: str, low: int, high: int) -> int:
    """Parse a whole number within bounds; 3.0 is one."""
    if not re.fullmatch(r"[+-]?\d{1,12}(\.0*)?", cell, re.ASCII) or not low <= int(float(cell)) <= high:
        raise ValueError(f"expected a whole number from {low:,} to {high:,}")
    return int(float(cell))


def amount(resource: str, cell: str) -> int:
    """Parse a quantity as the scheduler counts it: cpu in millicores, all else in whole units. 16GiB and 16 GB are taken, too."""
    found = QUANTITY.fullmatch(cell)
    example = {CPU: "2 or 500m", MEMORY: "16Gi", STORAGE: "100Gi"}.get(resource, "2")
    if found is None or not NUMBER.fullmatch(found[1]) or (found[2] and "e" in found[1].lower()):
        raise ValueError(f"expected a quantity such as {example}")
    suffix = found[2].removesuffix("B")
    value = parse(found[1] + ("k" if suffix == "K" else suffix))
    if resource in (MEMORY, STORAGE) and (suffix == "m" or (not suffix and 0 < value < 4096)):
        raise ValueError(f"that would be {float(value):g} bytes; give a unit, as in {example}")
    if value * (1000 if resource == CPU else 1) > MAX_AMOUNT:
        raise ValueError("that exceeds the largest value that the scheduler supports")
    if resource not in (CPU, MEMORY, STORAGE) and value.denominator != 1:
        raise ValueError("expected a whole number")
    return -int(-value * (1000 if resource == CPU else 1) // 1)


def labels(cell: str) -> tuple[tuple[str, str], ...]:
    """Parse KEY=VALUE pairs between spaces or commas."""
    pairs = [each.partition("=") for each in cell.replace(",", " ").split()]
    if not all(key and sign for key, sign, _ in pairs):
        raise ValueError("expected labels such as zone=a disk=ssd")
    return tuple(sorted((key, value) for key, _, value in pairs))
