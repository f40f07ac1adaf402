"""`moorings list`: the labs of this machine."""

from __future__ import annotations

import click

from moorings_core.cli.options import OUTPUT


@click.command("list")
@OUTPUT
def list_command(output: str) -> None:
    """List the labs of this machine. Example: moorings list -o name"""
    from moorings_core.base.terminal.output import show
    from moorings_core.base.terminal.progress import say
    from moorings_labs.lifecycle import lab_status

    rows = lab_status.listing()
    columns = ["name", "state", "nodes", "context", *(["ports", "subnet", "kubeconfig", "egress"] if output == "wide" else [])]
    show(output, {"labs": rows}, rows, columns)
    if not rows:
        say("no labs on this machine: `moorings up` creates one")
