"""`moorings export`: a lab's logs, or its context."""

from __future__ import annotations

import asyncio
import os
from pathlib import Path

import click

from moorings_core.base.terminal.plan_review import Preview
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.cli.cluster_options import ChosenCluster, with_cluster
from moorings_core.cli.options import Group, with_dry_run

from .lab_argument import with_lab_argument


@click.group(cls=Group)
def export() -> None:
    """Write a lab's logs to a directory, or its context to your kubeconfig. Example: moorings export logs"""


@export.command()
@click.argument("directory", required=False, type=click.Path(file_okay=False, path_type=Path))
@with_cluster
@with_dry_run
def logs(directory: Path | None, cluster: ChosenCluster, dry_run: bool = False, output: str = "text") -> None:
    """Write a lab's logs, objects, routes, rules, captures and timeline to a directory; print its path.

    The values of Secrets are left out; logs and captures are not redacted. Example: moorings export logs ./logs
    """
    import tempfile

    from moorings_core.base.terminal.progress import say
    from moorings_labs.diagnostics import export as exporting
    from moorings_labs.lab import find_lab

    lab = find_lab(cluster.required_lab())
    if dry_run:
        change = exporting.preview(directory) if directory else "write to a new temporary directory"
        Preview(f"lab {lab.state.name}", output=output).show(PlanStep("logs", change, Method.CREATE))
        return
    target = directory or Path(tempfile.mkdtemp(prefix=f"moorings-{lab.state.name}-"))
    for problem in asyncio.run(exporting.logs(lab, target)):
        say(f"left out: {problem}")
    click.echo(str(target.absolute()))


@export.command()
@with_lab_argument
@click.option(
    "--kubeconfig", type=click.Path(dir_okay=False, path_type=Path), help="add the context to this file; default: your kubeconfig"
)
@with_dry_run
def kubeconfig(name: str | None, kubeconfig: Path | None, dry_run: bool = False, output: str = "text") -> None:
    """Add a lab's context to your kubeconfig and make it the current one, as `up` does. Example: moorings export kubeconfig demo"""
    from moorings_labs.access import kubeconfig_contexts
    from moorings_labs.lab import find_lab

    from . import lab_argument

    lab = find_lab(lab_argument.resolve(name))
    preview = lab_argument.announce_lab(lab.state.name, dry_run=dry_run, output=output)
    places = kubeconfig_contexts.places(kubeconfig, os.environ)
    if dry_run:
        context = f"context {kubeconfig_contexts.name_of(lab.state.name)}"
        preview.show(*(PlanStep(place.path, context, Method.CREATE) for place in places))
        return
    problems = kubeconfig_contexts.add(lab.layout, places, switch=True)
    kubeconfig_contexts.say_added(lab.layout, places, problems)
    if problems:
        raise SystemExit(1)
