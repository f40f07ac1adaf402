"""`moorings diff`: how a cluster differs from a cluster file."""

from __future__ import annotations

import asyncio
import sys
from functools import partial
from pathlib import Path

import click

from .apply import FILE, site_of
from .cluster_options import ChosenCluster, with_cluster


@click.command()
@FILE
@with_cluster
def diff(file: Path, cluster: ChosenCluster) -> None:
    """Show what `moorings apply` would change, without changing anything. As with kubectl diff, the exit code is 1 if anything differs.

    Example: moorings diff -f cluster.yaml
    """
    from moorings_core.operations.admin_client import connected
    from moorings_core.operations.apply.change_plan import ApplyMethod
    from moorings_core.operations.apply.plan import Plan, make_plan
    from moorings_core.operations.apply.site import NoCluster, NotRunning

    try:
        site = site_of(cluster, file)
        plan = asyncio.run(connected(site.kubeconfig, partial(make_plan, site=site)))
    except NoCluster as absence:
        click.echo(absence)
        sys.exit(1)
    except NotRunning as stop:
        click.echo(f"comparing only with the last applied file, because {stop}", err=True)
        plan = Plan("", stop.changes, (), (), ())
    lines = plan.lines(*set(ApplyMethod) - {ApplyMethod.NEVER}) + [f"{line} (refused)" for line in plan.lines(ApplyMethod.NEVER)]
    for line in lines:
        click.echo(line)
    sys.exit(1 if lines else 0)
