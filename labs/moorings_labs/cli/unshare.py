"""`moorings unshare`: a command in the namespaces of rootless labs."""

from __future__ import annotations

import click

from moorings_core.base.terminal.signals import become_inside


@click.command(context_settings={"allow_interspersed_args": False})
@click.argument("command", nargs=-1, required=True)
def unshare(command: tuple[str, ...]) -> None:
    """Run a command where the addresses and files of your rootless labs are within reach.

    The command is root in their user namespace, and has no network but theirs. For real root, it runs unchanged.

    Example: moorings unshare pytest -n 2
    """
    from moorings_labs.rootless import entry

    entry.join(across_exec=True)
    become_inside(["env", "--"], command)
