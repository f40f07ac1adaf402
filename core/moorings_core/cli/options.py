"""Options that the verbs of all packages share. Imports only click, so that `--help` is fast."""

import functools
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import click

from .option_types import ChoiceWithSynonyms, Seconds

EXISTING_FILE = click.Path(exists=True, dir_okay=False, path_type=Path)
FILE_OR_STDIN = click.Path(exists=True, dir_okay=False, allow_dash=True, path_type=Path)
OUTPUT = click.option(
    "-o",
    "--output",
    type=ChoiceWithSynonyms("json", "yaml", "wide", "name", "table", text="table"),
    default="table",
    show_default=True,
    help="the output format",
)
WAIT = click.option("--wait", type=Seconds(), default=60.0, show_default=True, help="timeout of each step")
DRY_RUN = click.option("--dry-run", is_flag=True, help="show what would happen without changing anything")
TEXT_OUTPUT = click.option(
    "-o", "--output", type=ChoiceWithSynonyms("text", "json", table="text"), default="text", show_default=True, help="the output format"
)
TABLE_OUTPUT = click.option(
    "-o", "--output", type=ChoiceWithSynonyms("table", "json", text="table"), default="table", show_default=True, help="the output format"
)
LOG_LEVEL = click.option("--log-level", default="INFO", show_default=True, help="the lowest level to log, such as DEBUG or INFO")
STATUS_ADDRESS = click.option(
    "--status-address", default="", metavar="ADDRESS:PORT", help="serve /livez, /readyz and /metrics on this address"
)
FROM_CLUSTER = click.option(
    "--from-cluster", is_flag=True, help="take the backend from the cluster file that the Helm chart stores, and follow its swaps"
)


class Group(click.Group):
    """A group whose help wraps the summaries of its commands, which click would cut off at the end of the line."""

    def add_command(self, cmd: click.Command, name: str | None = None) -> None:
        """Add a command, with its whole first sentence as its summary."""
        cmd.short_help = cmd.get_short_help_str(sys.maxsize)
        super().add_command(cmd, name)


def with_dry_run(verb: Callable[..., Any]) -> Callable[..., Any]:
    """Add --dry-run and -o to a verb that prints a plan only in a dry run."""

    @functools.wraps(verb)
    def called(*words: Any, dry_run: bool = False, output: str = "text", **options: Any) -> Any:
        if output == "json" and not dry_run:
            raise click.UsageError("-o json prints the plan of a dry run: add --dry-run")
        return verb(*words, dry_run=dry_run, output=output, **options)

    return DRY_RUN(TEXT_OUTPUT(called))


def refuse_with_from_cluster(*names: str) -> None:
    """Raise UsageError if the running command was given one of these parameters, which the cluster file replaces."""
    context = click.get_current_context()
    for option in context.command.params:
        if option.name in names and context.get_parameter_source(option.name) is click.core.ParameterSource.COMMANDLINE:
            raise click.UsageError(f"{option.opts[0]} can't be combined with --from-cluster: set it in the chart's values")
