"""`moorings completion`: the shell completion script."""

from __future__ import annotations

import click
from click.shell_completion import get_completion_class


@click.command()
@click.argument("shell", type=click.Choice(["bash", "zsh", "fish"]))
def completion(shell: str) -> None:
    """Print the shell completion script for commands, labs and nodes. Example: source <(moorings completion bash)"""
    completer = get_completion_class(shell)
    assert completer is not None, "click has all three"
    click.echo(completer(click.get_current_context().find_root().command, {}, "moorings", "_MOORINGS_COMPLETE").source())
