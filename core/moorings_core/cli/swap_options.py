"""The options of `moorings swap`, and how parameters are written on the command line."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from typing import Any

import click

from .cluster_options import Verb
from .option_types import Seconds

MAX_SECONDS = 7 * 86400
MAX_DEPTH = 16
PARAMETERS = click.option(
    "-p",
    "--parameter",
    "given",
    multiple=True,
    metavar="NAME=VALUE",
    help="set a parameter as in the cluster file; A.B=VALUE sets a nested parameter, and NAME- unsets one. Other parameters are "
    "kept if the backend stays the same",
)
WAIT = click.option("--wait/--no-wait", default=True, help="wait for the result; the swap continues without this command")


def checked_seconds(context: click.Context, parameter: click.Parameter, seconds: float) -> float:
    """Refuse negative and endless times; a callback of options. Raises BadParameter."""
    if not 0 <= seconds <= MAX_SECONDS:
        raise click.BadParameter(f"{seconds:g}: expected 0 to {MAX_SECONDS} seconds")
    return seconds


def timeout_option(default: float, meaning: str = "seconds after which an unfinished swap is rolled back") -> Callable[[Verb], Verb]:
    """Return the option --timeout."""
    return click.option("--timeout", type=Seconds(), default=default, show_default=True, callback=checked_seconds, help=meaning)


def parameter_patch(given: Sequence[str]) -> dict[str, Any]:
    r"""Return the values of --parameter as a JSON merge patch. Raises UsageError.

    A dot nests, except `\.` and the dots of a qualified name such as example.com/size.
    """
    patch: dict[str, Any] = {}
    for text in given:
        name, equals, value = text.partition("=")
        if not equals and not name.endswith("-"):
            raise click.UsageError(f"--parameter {text}: expected NAME=VALUE, or NAME- to unset it")
        *parents, leaf = _path(name if equals else name[:-1])
        place = patch
        for parent in parents:
            place = place.setdefault(parent, {})
            if not isinstance(place, dict):
                raise click.UsageError(f"--parameter {name}: {parent} is already set as a whole")
        place[leaf] = _value([*parents, leaf], value) if equals else None
    return patch


def _path(name: str) -> list[str]:
    parts = [name] if "/" in name and "\\" not in name else re.split(r"(?<!\\)\.", name)
    if not all(parts) or len(parts) > MAX_DEPTH:
        raise click.UsageError(f"--parameter {name!r}: expected a name such as port or bgp.asn, of at most {MAX_DEPTH} parts")
    return [part.replace("\\.", ".") for part in parts]


def _value(path: Sequence[str], text: str) -> object:
    """Read a value as the cluster file would. A password is taken literally, and what JSON lacks, such as a date, is text."""
    import json

    from moorings_core.config import ConfigError
    from moorings_core.config.passwords import FIELD
    from moorings_core.config.typed_text import parameter_value

    if not text or path[-1] == FIELD:
        return text
    name = ".".join(path)
    try:
        return json.loads(json.dumps(parameter_value(path, text), default=str, allow_nan=False))
    except (ConfigError, ValueError, TypeError) as error:
        reason = error.expected if isinstance(error, ConfigError) else "JSON has no such value"
        raise click.UsageError(f"--parameter {name}: {reason}; write text as '{name}=\"TEXT\"'") from None
