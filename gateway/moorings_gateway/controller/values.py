"""Values in routes and annotations. Each function returns the value as the model has it, or raises ValueError with what was expected."""

import re
from ipaddress import ip_network

from moorings_core.base.addresses import parse_network
from moorings_core.base.values.durations import parse_duration
from moorings_gateway.patterns import searcher

MAX_REGEX = 4200
MAX_MILLISECONDS = 24 * 3600 * 1000
SIZES = {"": 1, "k": 1 << 10, "m": 1 << 20, "g": 1 << 30}


def regex(text: str) -> str:
    """A regular expression in PCRE's syntax."""
    if len(text) > MAX_REGEX:
        raise ValueError(f"a regular expression may have {MAX_REGEX} characters")
    try:
        searcher(header_value(text))
    except ValueError as error:
        raise ValueError(f"{text!r} is no regular expression: {error}") from error
    return text


def header_value(text: str) -> str:
    """Text without control characters. Source: RFC 9110, 5.5"""
    if re.search(r"[\x00-\x08\x0a-\x1f\x7f]", text):
        raise ValueError(f"{text[:100]!r} has a line break or another control character")
    return text


def token(text: str) -> str:
    """The name of a header, cookie or method. Source: RFC 9110, 5.6.2"""
    if not re.fullmatch(r"[-!#$%&'*+.^_`|~0-9A-Za-z]{1,256}", text):
        raise ValueError(f"expected a name of letters, digits and dashes, got {text[:100]!r}")
    return text


def milliseconds(text: str) -> int:
    """A duration of GEP-2257, which is a subset of Go's; a day at most."""
    return min(round(parse_duration(text) * 1000), MAX_MILLISECONDS)


def number(text: str) -> int:
    """A whole number."""
    if not re.fullmatch(r"[0-9]{1,9}", text):
        raise ValueError("expected a whole number")
    return int(text)


def seconds(text: str) -> int:
    """Seconds, with or without their unit, as milliseconds."""
    return min(number(text.removesuffix("s")) * 1000, MAX_MILLISECONDS)


def size(text: str) -> int:
    """A size as nginx writes it."""
    found = re.fullmatch(r"([0-9]{1,12})([kmg]?)", text.lower())
    if not found:
        raise ValueError("expected a size such as 512k, 8m or 1g")
    return int(found[1]) * SIZES[found[2]]


def boolean(text: str) -> bool:
    """As Go's strconv.ParseBool, in any letter case."""
    if text.lower() not in ("1", "t", "true", "0", "f", "false"):
        raise ValueError('expected "true" or "false"')
    return text.lower() in ("1", "t", "true")


def words(text: str) -> list[str]:
    """A list with commas."""
    return [header_value(each.strip()) for each in text.split(",") if each.strip()]


def networks(text: str) -> list[str]:
    """Addresses and ranges with commas."""
    if not words(text) or "%" in text:
        raise ValueError("expected addresses or ranges such as 10.0.0.0/8")
    return [str(parse_network(str(ip_network(each, strict=False)))) for each in words(text)]
