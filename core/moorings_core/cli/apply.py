"""`moorings apply`: makes a running cluster what its cluster file says."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import TYPE_CHECKING

import click

from moorings_core.terminal.signals import ended_by_signals

from .cluster_file_argument import ClusterFile
from .cluster_lifecycle import BUNDLES, MACHINE_SECONDS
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
@click.option("--restart/--no-restart", default=True, help="restart servers and agents now, or leave the restarts to a later apply")
@BUNDLES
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
    bundles: tuple[Path, ...] = (),
) -> None:
    """Apply a cluster file to a running cluster. It first shows which changes apply live, which need a restart, and which are impossible.

    If any check fails, nothing changes. Backends that were changed by `moorings swap` are also set to match the file. The command is safe
    to interrupt and repeat.

    A file with a `machines` section identifies its cluster, and the command adds and removes hosts or pool machines to match it. With such
    a file, --force also removes nodes that have local volumes or pods without an owner.

    Example: moorings apply -f cluster.yaml --dry-run
    """
    from moorings_core.config import read
    from moorings_core.operations.apply import execution
    from moorings_core.swaps.backend_swap import Options

    of_storage = Options(force=force, readAll=not trust_tracking)
    if keep is not None:
        of_storage["keepSeconds"] = keep
    options = execution.ApplyOptions(timeout, of_storage, wait, dry_run, restart)
    text = read(file)
    with ended_by_signals():
        if cluster == ChosenCluster(None, None) and _has_machines(text, str(file)):
            from moorings_core.operations.clusters import cluster_text, creation, session

            of_machines = session.Options(max(timeout, MACHINE_SECONDS), dry_run, bundles, force=force)
            asyncio.run(creation.apply(cluster_text.ClusterFile.load(file, text), of_machines, options, click.echo))
        else:
            asyncio.run(execution.apply(site_of(cluster, file, text), options, click.echo))


def _has_machines(text: str, source: str) -> bool:
    from moorings_core.config.yaml_reader import parse_document

    document = parse_document(text, source)
    machines = document.fields().get("machines") if document else None
    return machines is not None and not machines.fields().keys().isdisjoint(("hosts", "pools"))


def site_of(cluster: ChosenCluster, file: Path, text: str | None = None) -> Site:
    """Return the hosts or the lab that a file is meant for; without a name, its metadata.name is the lab. Raises MooringsError."""
    from moorings_core.config import read
    from moorings_core.config.kubeconfig_choice import labs
    from moorings_core.operations.apply.site import hosts

    text = read(file) if text is None else text
    if kubeconfig := cluster.hosts_kubeconfig():
        return hosts(kubeconfig, text, str(file))
    site: Site = labs(cluster.lab).site(cluster.lab, text, str(file))
    return site
