"""Options that the instruments and `fault` share."""

from __future__ import annotations

import math
import warnings

import click

from moorings_core.base.values.durations import flag_seconds
from moorings_core.cli.cluster_options import namespace_option

NAMESPACE = namespace_option("the namespace of pods and Services that are named without a namespace")


def seconds(context: click.Context, parameter: click.Parameter, text: str | None) -> float:
    """Read a duration, or a number of seconds; without one there is no end."""
    value = math.inf if text is None else flag_seconds(text)
    if value is None:
        raise click.BadParameter(f"{text!r} is not a duration such as 500ms, 10s or 2m")
    return value


def hide_warnings() -> None:
    """The verbs report an incomplete measurement by their summary and exit code."""
    from moorings_labs.instruments.errors import IncompleteMeasurement

    warnings.simplefilter("ignore", IncompleteMeasurement)


def printable(text: str) -> str:
    """Escape what a packet's content could make a terminal do."""
    return "".join(character if character.isprintable() else repr(character)[1:-1] for character in text)
