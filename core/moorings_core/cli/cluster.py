"""`moorings cluster status`: what needs attention in a running cluster, from the API alone."""

from __future__ import annotations

import asyncio
import sys
from pathlib import Path

import click

from moorings_core.base.terminal.finding_output import exit_code
from moorings_core.base.terminal.plan_review import announce
from moorings_core.config import read
from moorings_core.config.validation import validate
from moorings_core.health.cluster_status import LAYOUT, cluster_status
from moorings_core.ports.findings import Finding

from . import cluster_lifecycle, cluster_recovery, cluster_report
from .cluster_file_argument import ClusterFile
from .cluster_options import ChosenCluster, with_cluster
from .file_target import cluster_of_file
from .options import TEXT_OUTPUT, Group


@click.group(cls=Group)
def command() -> None:
    """Create, upgrade, reboot, back up, restore or delete a cluster, or show its status.

    Example: moorings cluster create -f metal.yaml
    """


for verb in (
    cluster_lifecycle.create,
    cluster_lifecycle.upgrade,
    cluster_lifecycle.reboot,
    cluster_lifecycle.delete,
    cluster_lifecycle.bundle,
):
    command.add_command(verb)
for verb in (cluster_recovery.backup, cluster_recovery.backups, cluster_recovery.restore, cluster_report.command):
    command.add_command(verb)


@command.command()
@with_cluster
@click.option("-f", "--file", type=ClusterFile(), help="read the cluster that `apply` would change with this file; - for standard input")
@TEXT_OUTPUT
def status(cluster: ChosenCluster, file: Path | None, output: str) -> None:
    """Show a cluster's problems and the commands that fix them. The exit code is 1 if there are problems.

    Example: moorings cluster status
    """
    if file is None:
        report(cluster.run(cluster_status), output)
    else:
        report(_status_by_file(cluster, file), output)


def _status_by_file(cluster: ChosenCluster, file: Path) -> list[Finding]:
    text = read(file)
    chosen = cluster_of_file(cluster, text, str(file))
    if chosen is None:
        from moorings_core.clusters.lifecycle import cluster_text, status

        machines = cluster_text.ClusterFile.load(file, text)
        announce(f"cluster {machines.config.name}")
        return asyncio.run(status.status_of_machines(machines))
    validate(text, str(file), is_on_server=False)
    return chosen.run(cluster_status)


def report(found: list[Finding], output: str) -> None:
    """Print findings and exit, with 1 if any needs attention."""
    LAYOUT.show(found, output)
    sys.exit(exit_code(found))
