"""`moorings diff`: how a cluster differs from a cluster file."""

from __future__ import annotations

import asyncio
import sys
from dataclasses import replace
from pathlib import Path

import click

from .apply import FILE, site_of
from .cluster_options import ChosenCluster, unannounced, with_cluster
from .options import TEXT_OUTPUT


@click.command()
@FILE
@with_cluster
@TEXT_OUTPUT
@unannounced
def diff(file: Path, cluster: ChosenCluster, output: str = "text") -> None:
    """Show the plan of `moorings apply`, by reading alone. As with kubectl diff, the exit code is 1 if anything differs.

    Example: moorings diff -f cluster.yaml
    """
    from moorings_core.base.terminal.plan_review import Review
    from moorings_core.base.terminal.plans import Plan
    from moorings_core.clusters.apply.options import ApplyOptions
    from moorings_core.clusters.apply.plan import field_step, propose
    from moorings_core.clusters.apply.site import NotRunning
    from moorings_core.config import read, require_document

    from .file_target import cluster_of_file

    text = read(file)
    require_document(text, str(file))
    chosen = cluster_of_file(cluster, text, str(file))

    async def compare() -> Plan:
        options = ApplyOptions(timeout=60.0, dry_run=True)
        async with site_of(chosen, file, text, options) as site:
            return (await propose(site, options, checked=False)).plan

    try:
        plan = asyncio.run(compare())
    except NotRunning as stop:
        click.echo(f"comparing only with the last applied file, because {stop}", err=True)
        plan = Plan("the last applied file", [field_step(change) for change in stop.changes])
    Review(output=output).show(replace(plan, unchanged=""))
    sys.exit(1 if plan.steps else 0)
