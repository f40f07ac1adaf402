"""Options that the verbs of all packages share. Imports only click, so that `--help` is fast."""

import click

OUTPUT = click.option(
    "-o",
    "--output",
    type=click.Choice(["json", "yaml", "wide", "name", "table"]),
    default="table",
    show_default=True,
    help="the output format",
)
WAIT = click.option("--wait", default=60.0, show_default=True, help="timeout of each step, in seconds")
DRY_RUN = click.option("--dry-run", is_flag=True, help="show what would happen without changing anything")
TEXT_OUTPUT = click.option(
    "-o", "--output", type=click.Choice(["text", "json"]), default="text", show_default=True, help="the output format"
)
STATUS_ADDRESS = click.option(
    "--status-address", default="", metavar="ADDRESS:PORT", help="serve /livez, /readyz and /metrics on this address"
)
FROM_CLUSTER = click.option(
    "--from-cluster", is_flag=True, help="take the backend from the cluster file that the Helm chart stores, and follow its swaps"
)


def refuse_with_from_cluster(*names: str) -> None:
    """Raise UsageError if the running command was given one of these parameters, which the cluster file replaces."""
    context = click.get_current_context()
    for option in context.command.params:
        if option.name in names and context.get_parameter_source(option.name) is click.core.ParameterSource.COMMANDLINE:
            raise click.UsageError(f"{option.opts[0]} can't be combined with --from-cluster: set it in the chart's values")
