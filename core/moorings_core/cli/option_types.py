"""Types of options that the verbs of all packages share."""

from __future__ import annotations

import math
from typing import Any

import click

from moorings_core.base.values.durations import flag_seconds


def _seconds(value: object) -> float:
    text = str(value)
    try:
        seconds = float(text)
    except ValueError:
        amount = flag_seconds(text.removeprefix("-"))
        sign = -1 if text.startswith("-") else 1
        seconds = math.nan if amount is None else sign * amount
    if math.isnan(seconds):
        raise click.BadParameter(f"{text[:40]!r}: expected a duration such as 30s or 2m, or a number of seconds")
    return seconds


class Seconds(click.FloatRange):
    """A duration or a number of seconds."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        """Return the seconds. Raises BadParameter."""
        return super().convert(_seconds(value), param, ctx)

    def get_metavar(self, param: click.Parameter, ctx: click.Context) -> str:
        """Return the value's name in the help."""
        return "DURATION"

    def _describe_range(self) -> str:
        return "" if self.min is None and self.max is None else super()._describe_range()


class WholeSeconds(click.IntRange):
    """A duration or a number of seconds, without a fraction of a second."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        """Return the seconds. Raises BadParameter."""
        seconds = _seconds(value)
        if not float(seconds).is_integer():
            self.fail(f"{str(value)[:40]!r}: expected whole seconds", param, ctx)
        return super().convert(int(seconds), param, ctx)

    def get_metavar(self, param: click.Parameter, ctx: click.Context) -> str:
        """Return the value's name in the help."""
        return "DURATION"


class Percent(click.FloatRange):
    """A number, with or without the sign % that the cluster file has."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        """Return the number. Raises BadParameter."""
        value = value.removesuffix("%") if isinstance(value, str) else value
        return super().convert(value, param, ctx)


class WholePercent(click.IntRange):
    """As `Percent`, without a fraction."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        """Return the number. Raises BadParameter."""
        value = value.removesuffix("%") if isinstance(value, str) else value
        return super().convert(value, param, ctx)


class ChoiceWithSynonyms(click.Choice[str]):
    """A choice that also takes other commands' words for the same thing."""

    def __init__(self, *choices: str, **synonyms: str) -> None:
        super().__init__(choices)
        self._synonyms = synonyms

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> str:
        """Return one of the choices. Raises BadParameter."""
        return super().convert(self._synonyms.get(value, value), param, ctx)
