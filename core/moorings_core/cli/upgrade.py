"""`moorings upgrade plan`: holds a running cluster against the installed release, and changes nothing."""

from __future__ import annotations

from functools import partial
from pathlib import Path

import click

from moorings_core.clusters.upgrades.upgrade_plan import upgrade_plan

from .cluster import report
from .cluster_options import ChosenCluster, with_cluster
from .host_options import DATA, is_given, lab_data
from .options import TEXT_OUTPUT, Group


@click.group(cls=Group)
def command() -> None:
    """Prepare an upgrade to this release. Example: moorings upgrade plan"""


@command.command()
@with_cluster
@DATA
@TEXT_OUTPUT
def plan(cluster: ChosenCluster, data: Path, output: str) -> None:
    """Show what an upgrade would change and what blocks it. The exit code is 1 if anything blocks it.

    Run it on a server after installing the new package and before restarting anything.

    Example: moorings upgrade plan
    """
    of_lab = lab_data(cluster)
    work = partial(upgrade_plan, of_lab or data, is_on_server=not of_lab, must_try_store=is_given("data"))
    report(cluster.run(work), output)
