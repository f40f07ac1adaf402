"""`moorings diff`: what a cluster file would change in a lab."""

from __future__ import annotations

import sys
from pathlib import Path

import click

from moorings_labs.bundled.bundled_files import ClusterFile


@click.command()
@click.option("-f", "--file", "file", type=ClusterFile(), required=True, help="the cluster file, - for standard input")
@click.option("--name", envvar="MOORINGS_LAB_NAME", help="the lab; default: the file's metadata.name")
def diff(file: Path, name: str | None) -> None:
    """Show what `moorings up -f FILE` would change in a lab, without changing it. Exit code 1: something differs, as with kubectl diff.

    Example: moorings diff -f cluster.yaml
    """
    from moorings_core.config import read, with_lab
    from moorings_labs import apply_changes, layout
    from moorings_labs.change_plan import ApplyMethod
    from moorings_labs.lifecycle import lab_lifecycle, preflight
    from moorings_labs.networking.load_balancer_pool import with_pools

    from . import lab_argument

    text = read(file)
    name, _ = lab_argument.for_up(name, lab_lifecycle.check(text, str(file)).name)
    preflight.check(name, text, str(file))
    if layout.load(name) is None:
        click.echo(f"lab {name} does not exist: `moorings up` creates it")
        sys.exit(1)
    place = layout.find(name)
    steps = apply_changes.planned_changes(place, with_pools(with_lab(text), place))
    for step in steps:
        click.echo(f"{step}{'' if step.method is not ApplyMethod.NEVER else ' (refused)'}")
    sys.exit(1 if steps else 0)
