"""The one parser of durations, such as "1h30m". Source: Go's time.ParseDuration."""

import re
from collections.abc import Mapping

SECOND = 10**9
GO_UNITS = {"ns": 1, "us": 10**3, "µs": 10**3, "μs": 10**3, "ms": 10**6, "s": SECOND, "m": 60 * SECOND, "h": 3600 * SECOND}
SETTING_UNITS = GO_UNITS | {"d": 86400 * SECOND}
_PART = re.compile(r"(?=\.?\d)0*(\d*)(?:\.(\d*))?([^\d.]*)", re.ASCII)
_MAX_DIGITS = 30
"""More digits before the point are too large for every caller; more after it are less than a nanosecond."""


def parse_nanoseconds(text: str, units: Mapping[str, int] = GO_UNITS) -> int:
    """Return a duration exactly, without Go's limit of 292 years. Raises ValueError with Go's messages."""
    position = 1 if text[:1] in ("+", "-") else 0
    if text[position:] == "0":
        return 0
    total = 0
    while (part := _PART.match(text, position)) is not None:
        whole, fraction, unit = part.groups("")
        if not unit:
            raise ValueError(f'time: missing unit in duration "{text}"')
        if unit not in units:
            raise ValueError(f'time: unknown unit "{unit}" in duration "{text}"')
        if len(whole) > _MAX_DIGITS:
            break
        fraction = fraction[:_MAX_DIGITS]
        total += int(f"0{whole}{fraction}") * units[unit] // int(10 ** len(fraction))
        position = part.end()
        if position == len(text):
            return -total if text[0] == "-" else total
    raise ValueError(f'time: invalid duration "{text}"')


def parse_duration(text: str) -> float:
    """Return the seconds of a duration in Kubernetes' API, which accepts what Go does. Raises ValueError with Go's messages."""
    nanoseconds = parse_nanoseconds(text)
    if not -(1 << 63) <= nanoseconds < 1 << 63:
        raise ValueError(f'time: invalid duration "{text}"')
    return nanoseconds / SECOND


def seconds_of(text: str) -> float | None:
    """Return the seconds of a duration in a setting or flag, or None if it is invalid or negative.

    Days ("7d") and capitals are accepted too. Whole seconds are an int, so that they are printed and stored without ".0".
    """
    try:
        nanoseconds = parse_nanoseconds(text.lower(), SETTING_UNITS)
    except ValueError:
        return None
    if nanoseconds < 0:
        return None
    return nanoseconds / SECOND if nanoseconds % SECOND else nanoseconds // SECOND


def with_unit(text: str) -> str:
    """Return a flag's duration as a setting would have it: on the command line, a plain number is seconds."""
    return f"{text}s" if text.replace(".", "").isdecimal() else text


def flag_seconds(text: str) -> float | None:
    """As `seconds_of`, for a flag."""
    return seconds_of(with_unit(text))
