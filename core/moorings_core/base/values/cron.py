"""Cron expressions: five fields, or @hourly and its like. Source: robfig/cron's standard parser, whose messages these are."""

import re
from dataclasses import dataclass

from .durations import seconds_of

FIELDS = (("minute", 0, 59), ("hour", 0, 23), ("day of month", 1, 31), ("month", 1, 12), ("day of week", 0, 6))
LEAP_YEAR = 2000
MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
DAYS = ("sun", "mon", "tue", "wed", "thu", "fri", "sat")
EVERY = re.compile(r"@every (\d+(\.\d+)?(h|m|s|ms|us|ns))+")
DESCRIBED = {
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
    "@monthly": "0 0 1 * *",
    "@weekly": "0 0 * * 0",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@hourly": "0 * * * *",
}
NUMBER = re.compile(r"0*([0-9]{1,18})")


@dataclass(frozen=True, slots=True)
class Expression:
    """The values that each field allows."""

    minutes: frozenset[int] = frozenset()
    hours: frozenset[int] = frozenset()
    days: frozenset[int] = frozenset()
    months: frozenset[int] = frozenset()
    weekdays: frozenset[int] = frozenset()
    either_day: bool = False
    """Whether a day of the month or of the week is enough: where both are given"""
    every: float = 0
    """Seconds between two times, in place of the fields"""


def split_zone(text: str) -> tuple[str | None, str]:
    """Return the time zone that a schedule begins with, if any, and the rest."""
    first, _, rest = text.partition(" ")
    return (first.partition("=")[2], rest.strip()) if first.startswith(("TZ=", "CRON_TZ=")) else (None, text)


def parse(text: str) -> Expression:
    """Parse an expression without a time zone. Raises ValueError."""
    if EVERY.fullmatch(text):
        return Expression(every=max(int(seconds_of(text.removeprefix("@every ")) or 0), 1))
    if text.startswith("@") and text not in DESCRIBED:
        raise ValueError(f"unrecognized descriptor: {text}")
    words = DESCRIBED.get(text, text).split()
    if len(words) != len(FIELDS):
        raise ValueError(f"expected exactly 5 fields, found {len(words)}: [{' '.join(words)}]")
    minutes, hours, days, months, weekdays = (
        frozenset(number for part in dict.fromkeys(word.split(",")) for number in _range(part, *field))
        for word, field in zip(words, FIELDS, strict=True)
    )
    return Expression(minutes, hours, days, months, weekdays, either_day=not (_is_any(words[2]) or _is_any(words[4])))


def problem(text: str, time_zone: str = "") -> str:
    """Return what is wrong with a schedule or its time zone, or ""."""
    from calendar import monthrange  # every process reads the cluster file, and few files have a schedule
    from zoneinfo import ZoneInfo

    try:
        zone, expression = split_zone(text.strip())
        times = parse(expression)
        ZoneInfo(zone or time_zone or "UTC")
    except (ValueError, KeyError, OSError) as error:
        return f"the schedule {text!r} or its time zone is not valid: {error}"
    if not times.every and not times.either_day and all(min(times.days) > monthrange(LEAP_YEAR, month)[1] for month in times.months):
        return f"the schedule {text!r} is not valid: none of its months has such a day, so it would never run"
    return ""


def _is_any(text: str) -> bool:
    return any(part in ("*", "?", "*/1") for part in text.split(","))


def _range(part: str, name: str, least: int, most: int) -> range:
    span, slash, step_text = part.partition("/")
    first, dash, last = span.partition("-")
    step = _number(step_text) if slash else 1
    if not step:
        raise ValueError(f"step of range should be a positive number: {part}")
    if first in ("*", "?") and not dash:
        return range(least, most + 1, step)
    start = _number(first, name)
    end = _number(last, name) if dash else most if slash else start
    if start < least:
        raise ValueError(f"beginning of range ({start}) below minimum ({least}): {part}")
    if end > most:
        raise ValueError(f"end of range ({end}) above maximum ({most}): {part}")
    if start > end:
        raise ValueError(f"beginning of range ({start}) beyond end of range ({end}): {part}")
    return range(start, end + 1, step)


def _number(word: str, field: str = "") -> int:
    if digits := NUMBER.fullmatch(word):
        return int(digits[1])
    names, offset = {"month": (MONTHS, 1), "day of week": (DAYS, 0)}.get(field, ((), 0))
    if word.lower() not in names:
        raise ValueError(f"failed to parse int from {word}")
    return names.index(word.lower()) + offset
