"""`moorings kubeconfig`: where a lab's kubeconfig is."""

from __future__ import annotations

import click

from .lab_argument import with_lab_argument


@click.command()
@with_lab_argument
@click.option("--raw", is_flag=True, help="print the file's content instead of its path")
def kubeconfig(name: str | None, raw: bool) -> None:
    """Print the path of a lab's kubeconfig, or the file. Example: export KUBECONFIG=$(moorings kubeconfig)"""
    from moorings_labs.lab import find_lab

    from . import lab_argument

    lab = find_lab(lab_argument.resolve(name))
    click.echo(lab.layout.kubeconfig.read_text() if raw else str(lab.layout.kubeconfig), nl=not raw)
