"""Options that the verbs of all packages share. Imports only click, so that `--help` is fast."""

import click

OUTPUT = click.option("-o", "--output", type=click.Choice(["json", "yaml", "wide", "name", "table"]), default="table", show_default=True)
WAIT = click.option("--wait", default=60.0, show_default=True, help="timeout of each step, in seconds")
DRY_RUN = click.option("--dry-run", is_flag=True, help="say what would happen, and change nothing")
TEXT_OUTPUT = click.option("-o", "--output", type=click.Choice(["text", "json"]), default="text", show_default=True)
