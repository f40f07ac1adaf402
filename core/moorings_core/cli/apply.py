"""`moorings apply`: makes a running cluster what its cluster file says."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import TYPE_CHECKING

import click

from moorings_core.terminal.signals import ended_by_signals

from .cluster_file_argument import ClusterFile
from .cluster_options import ChosenCluster, with_cluster
from .move_options import FORCE, KEEP, NO_WAIT, TRUST_TRACKING
from .options import DRY_RUN
from .swap_options import timeout_option

if TYPE_CHECKING:
    from moorings_core.operations.apply.site import Site

FILE = click.option("-f", "--file", "file", type=ClusterFile(), required=True, help="the cluster file, - for standard input")


@click.command()
@FILE
@with_cluster
@DRY_RUN
@FORCE
@KEEP
@TRUST_TRACKING
@NO_WAIT
@click.option("--restart/--no-restart", default=True, help="restart servers and agents now, or leave that for a later apply")
@timeout_option(60.0, "timeout of each swap and each restart, in seconds; volumes may take longer to move")
def apply(
    file: Path,
    cluster: ChosenCluster,
    dry_run: bool,
    force: bool,
    keep: int | None,
    wait: bool,
    timeout: float,
    trust_tracking: bool,
    restart: bool,
) -> None:
    """Make a running cluster what a cluster file says. It shows first what changes live, what restarts, and what can't change.

    If any check fails, nothing changes. Backends that `moorings swap` has changed follow the file, too. Safe to interrupt and repeat.

    Example: moorings apply -f cluster.yaml --dry-run
    """
    from moorings_core.operations.apply import execution
    from moorings_core.swaps.backend_swap import Options

    of_storage = Options(force=force, readAll=not trust_tracking)
    if keep is not None:
        of_storage["keepSeconds"] = keep
    with ended_by_signals():
        asyncio.run(
            execution.apply(site_of(cluster, file), execution.ApplyOptions(timeout, of_storage, wait, dry_run, restart), click.echo)
        )


def site_of(cluster: ChosenCluster, file: Path) -> Site:
    """Return the hosts or the lab that a file is meant for; without a name, its metadata.name is the lab. Raises MooringsError."""
    from moorings_core.config import read
    from moorings_core.config.kubeconfig_choice import labs
    from moorings_core.operations.apply.site import hosts

    if kubeconfig := cluster.hosts_kubeconfig():
        return hosts(kubeconfig, read(file), str(file))
    site: Site = labs(cluster.lab).site(cluster.lab, read(file), str(file))
    return site
