"""`moorings upgrade plan`: holds a running cluster against the installed release, and changes nothing."""

from __future__ import annotations

from functools import partial
from pathlib import Path

import click

from moorings_core.config.kubeconfig_choice import labs
from moorings_core.operations.status.upgrade_plan import upgrade_plan

from .admin_connection import with_server
from .cluster import report
from .cluster_options import LAB_ARGUMENT, ChosenCluster
from .host_options import DATA, is_given
from .options import TEXT_OUTPUT


@click.group()
def command() -> None:
    """Prepare an upgrade to this release. Example: moorings upgrade plan"""


@command.command()
@LAB_ARGUMENT
@with_server
@DATA
@TEXT_OUTPUT
def plan(cluster: ChosenCluster, data: Path, output: str) -> None:
    """Show what an upgrade would change and what blocks it. The exit code is 1 if anything blocks it.

    Run it on a server after installing the new package and before restarting anything.

    Example: moorings upgrade plan
    """
    lab = None if is_given("data") else cluster.lab_name()
    if lab:
        data = labs(lab).server_data(lab)
    report(cluster.run(partial(upgrade_plan, data, is_on_server=not lab)), output)
