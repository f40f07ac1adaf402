"""`moorings cluster report`: writes an archive for a bug report."""

from __future__ import annotations

import asyncio
import os
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING

import click

from .cluster_file_argument import ClusterFile
from .cluster_options import ChosenCluster, with_cluster

if TYPE_CHECKING:
    from moorings_core.clusters.report.archive import Report


@click.command("report")
@with_cluster
@click.option("-f", "--file", type=ClusterFile(), help="the cluster file, whose machines are read over SSH; - for standard input")
@click.option("--out", type=click.Path(dir_okay=False, path_type=Path), help="the file to create; default: moorings-report-TIME.tar.gz")
def command(cluster: ChosenCluster, file: Path | None, out: Path | None) -> None:
    """Write an archive of logs, status and versions for a bug report, without Secrets or keys, and print its path.

    If a host or the API does not answer, the archive has the rest.

    Example: moorings cluster report -f metal.yaml
    """
    path = out or Path(f"moorings-report-{datetime.now(UTC):%Y%m%d-%H%M%S}.tar.gz")
    if os.path.lexists(path):
        raise click.UsageError(f"{path} exists: remove it, or choose another file with --out")
    report = _collect(cluster, file)
    report.write(path)
    for gap in report.gaps:
        click.echo(f"warning: {report.scrubber.scrub(gap)}", err=True)
    click.echo("The archive has the names and addresses of your cluster. Read it before you publish it.", err=True)
    click.echo(str(path))


def _collect(cluster: ChosenCluster, file: Path | None) -> Report:
    from moorings_core.clusters.lifecycle import cluster_text
    from moorings_core.clusters.report import collection
    from moorings_core.config import installation
    from moorings_core.config.kubeconfig_choice import lab_names

    if file is not None:
        if cluster.has_flags:
            raise click.UsageError("-f chooses the cluster by its machines: leave out either -f, or the lab, --kubeconfig and --context")
        return asyncio.run(collection.of_machines(cluster_text.ClusterFile.load(file, is_in_use=True)))
    lab = cluster.lab_name()
    if lab and (cluster.named_target or lab in lab_names()):
        return asyncio.run(collection.of_lab(lab, cluster.target.kubeconfig))
    # A host with only an agent has no kubeconfig to choose, but it has logs.
    return asyncio.run(collection.of_kubeconfig(cluster.target.kubeconfig or installation.admin_kubeconfig()))
