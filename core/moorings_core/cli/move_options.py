"""Options of the verbs that move volumes."""

from __future__ import annotations

import math
from typing import Any

import click

from moorings_core.base.values.durations import seconds_of

FORCE = click.option(
    "--force", "--allow-unowned-pods", is_flag=True, help="also move the volumes of pods without an owner, which restarts their containers"
)
TRUST_TRACKING = click.option(
    "--trust-tracking", is_flag=True, help="shorten the pause: do not compare the blocks that changed block tracking reports as unchanged"
)
GROW_VOLUMES = click.option(
    "--grow-volumes", is_flag=True, help="give a larger size to the volumes that would be over 90% full after their move"
)
UPDATE_TEMPLATE = click.option(
    "--update-template/--keep-template",
    default=None,
    help="give the new class and size to the claim template of the StatefulSet; default: only under upstream's Kubernetes",
)
NO_WAIT = click.option("--wait/--no-wait", default=True, help="wait until the volumes have moved; the moves continue without this command")


def _seconds(context: click.Context, parameter: click.Parameter, text: str | None) -> int | None:
    if text is None:
        return None
    seconds = seconds_of(text)
    if seconds is None or seconds > 40_000 * 86400:
        raise click.BadParameter(f"{text!r}: expected a duration such as 0s, 90m, 36h or 7d, of at most 40000d")
    return math.ceil(seconds)


KEEP = click.option(
    "--keep", metavar="DURATION", callback=_seconds, help="how long to keep old volumes after their move, such as 7d; default: forever"
)


def given(**fields: Any) -> dict[str, Any]:
    """Return the options that the user has given."""
    return {name: value for name, value in fields.items() if value is not None and value is not False and value != []}


def template_choice(updates: bool | None) -> dict[str, Any]:
    """Return the field of a move for UPDATE_TEMPLATE; none if the cluster's default applies."""
    return {} if updates is None else {"updateTemplate": updates}
