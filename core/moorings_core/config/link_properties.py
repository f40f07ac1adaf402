"""A link's properties as users write them: {mtu: 1400, rate: 10Mbit, delay: 20ms, jitter: 2ms, loss: 0.1%}."""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Any

from moorings_core.base.values.durations import seconds_of
from moorings_core.ports.links import RATE_UNITS, LinkProperties

from .yaml_reader import Cursor, Parser, integer, record, schema_of, with_schema

MIN_MTU = 576
MAX_MTU = 65535
MIN_RATE = 8 * 10**3
MAX_RATE = 100 * 10**9
MAX_DELAY = 60
MAX_JITTER = 2
"""Seconds. Source: net/sched/sch_netem.c, which caps jitter at INT_MAX nanoseconds"""
_NUMBER = r"([0-9]{1,12}(?:\.[0-9]{1,20})?(?:e-[0-9]{1,2})?) ?"
_BITS = {unit.lower(): bits for unit, bits in RATE_UNITS.items()}


def parse_rate(text: str) -> int:
    """Return bits a second. "Mbps" is refused, because tc(8) reads it as bytes and most people as bits. Raises ValueError."""
    match = re.fullmatch(rf"{_NUMBER}([kmg]?bit)(?:/s)?", text.lower())
    rate = round(float(match[1]) * _BITS[match[2]]) if match else 0
    if not MIN_RATE <= rate <= MAX_RATE:
        raise ValueError(f"expected a rate from 8kbit to 100Gbit, such as 10Mbit, got {text[:40]!r}")
    return rate


def parse_delay(text: str) -> float:
    """Return seconds. Raises ValueError."""
    seconds = seconds_of(text)
    if seconds is None or seconds > MAX_DELAY:
        raise ValueError(f"expected a duration of at most {MAX_DELAY}s, such as 20ms, got {text[:40]!r}")
    return seconds


def parse_loss(text: str) -> float:
    """Return percent; the sign is optional. Raises ValueError."""
    match = re.fullmatch(rf"{_NUMBER}%?", text)
    if not match or float(match[1]) > 100:
        raise ValueError(f"expected a percentage from 0 to 100, such as 0.1%, got {text[:40]!r}")
    return float(match[1])


def checked(cursor: Cursor, properties: LinkProperties) -> LinkProperties:
    """Return properties whose fields agree with each other. Raises ConfigError."""
    if properties.jitter > min(properties.delay, MAX_JITTER):
        raise cursor.at("jitter").fail(f"expected at most the delay, which is {properties.delay * 1000:g}ms, and at most {MAX_JITTER}s")
    return properties


def link_properties(cursor: Cursor) -> LinkProperties:
    """Parse a mapping of FIELDS."""
    return checked(cursor, _RECORD(cursor))


def _scalar(parse_text: Callable[[str], float], example: str) -> Parser[float]:
    def parse(cursor: Cursor) -> float:
        if not isinstance(cursor.node.value, str):
            raise cursor.fail(f"expected a value such as {example}, got {cursor.describe()}")
        try:
            return parse_text(cursor.node.value)
        except ValueError as error:
            raise cursor.fail(str(error)) from None

    return with_schema(parse, {"type": ["string", "number"], "examples": [example]})


FIELDS: dict[str, tuple[str, Parser[Any]]] = {
    "mtu": ("mtu", integer(MIN_MTU, MAX_MTU)),
    "rate": ("rate", _scalar(parse_rate, "10Mbit")),
    "delay": ("delay", _scalar(parse_delay, "20ms")),
    "jitter": ("jitter", _scalar(parse_delay, "2ms")),
    "loss": ("loss", _scalar(parse_loss, "0.1%")),
}
_RECORD = record(LinkProperties, FIELDS)
with_schema(link_properties, schema_of(_RECORD))
