"""`moorings apply`: makes a running cluster what its cluster file says."""

from __future__ import annotations

import asyncio
from contextlib import AbstractAsyncContextManager, nullcontext
from pathlib import Path
from typing import TYPE_CHECKING

import click

from moorings_core.base.terminal.signals import ended_by_signals
from moorings_core.ports.losses import Waiver

from .cluster_file_argument import ClusterFile
from .cluster_lifecycle import BUNDLES, MACHINE_SECONDS
from .cluster_options import ChosenCluster, unannounced, with_cluster
from .move_options import GROW_VOLUMES, KEEP, NO_WAIT, TRUST_TRACKING
from .plan_options import OF_REMOVALS, with_review, with_waivers
from .swap_options import timeout_option

if TYPE_CHECKING:
    from moorings_core.base.terminal.plan_review import Review
    from moorings_core.clusters.apply.options import ApplyOptions
    from moorings_core.clusters.apply.site import Site

FILE = click.option("-f", "--file", "file", type=ClusterFile(), required=True, help="the cluster file, - for standard input")


@click.command()
@FILE
@with_cluster
@with_review
@with_waivers(*Waiver)
@click.option(
    "--force", is_flag=True, help="--allow-unowned-pods for volume moves; with `machines`, also what `node remove --force` allows"
)
@KEEP
@TRUST_TRACKING
@GROW_VOLUMES
@NO_WAIT
@click.option("--restart/--no-restart", default=True, help="restart servers and agents now, or leave the restarts to a later apply")
@BUNDLES
@timeout_option(60.0, f"timeout of each swap and restart; volumes may take longer to move, and `machines` get at least {MACHINE_SECONDS}s")
@unannounced
def apply(
    file: Path,
    cluster: ChosenCluster,
    review: Review,
    waivers: frozenset[Waiver],
    force: bool,
    keep: int | None,
    wait: bool,
    timeout: float,
    trust_tracking: bool,
    restart: bool,
    bundles: tuple[Path, ...] = (),
    grow_volumes: bool = False,
) -> None:
    """Apply a cluster file to a running cluster. It first shows its plan, and at a terminal it asks before you lose anything.

    If any check fails, nothing changes. Backends that were changed by `moorings swap` are also set to match the file. The command is safe
    to interrupt and repeat.

    A file with a `machines` section identifies its cluster, and the command adds and removes hosts or pool machines to match it.

    Example: moorings apply -f cluster.yaml --dry-run
    """
    from moorings_core.clusters.apply import execution
    from moorings_core.clusters.apply.options import ApplyOptions
    from moorings_core.config import read, require_document
    from moorings_core.swaps.backend_swap import Options

    from .file_target import cluster_of_file

    of_storage = Options(force=force, readAll=not trust_tracking)
    if grow_volumes:
        of_storage["growVolumes"] = True
    if keep is not None:
        of_storage["keepSeconds"] = keep
    options = ApplyOptions(timeout, of_storage, wait, review.dry_run, restart, waivers)

    async def work(opening: AbstractAsyncContextManager[Site]) -> None:
        async with opening as site:
            await execution.apply(site, options, review)

    with ended_by_signals():
        text = read(file)
        require_document(text, str(file))
        chosen = cluster_of_file(cluster, text, str(file))
        asyncio.run(work(site_of(chosen, file, text, options, bundles, force=force)))


def site_of(
    cluster: ChosenCluster | None, file: Path, text: str, options: ApplyOptions, bundles: tuple[Path, ...] = (), *, force: bool = False
) -> AbstractAsyncContextManager[Site]:
    """Open the machines, the hosts or the lab that `cluster_of_file` has chosen."""
    from moorings_core.clusters.apply.site import hosts
    from moorings_core.config.kubeconfig_choice import labs

    if cluster is None:
        from moorings_core.clusters.lifecycle import cluster_text, machines_site, session

        waivers = options.waivers.union(OF_REMOVALS) if force else options.waivers
        of_machines = session.Options(max(options.timeout, MACHINE_SECONDS), options.dry_run, bundles, waivers=waivers)
        return machines_site.open_machines(cluster_text.ClusterFile.load(file, text), of_machines)
    lab = cluster.lab_name()
    if lab is None or cluster.kubeconfig_file:  # with --kubeconfig only the API is used, so a lab keeps its nodes
        return nullcontext(hosts(cluster.kubeconfig(), text, str(file)))
    site: Site = labs(lab).site(lab, text, str(file))
    site.kubeconfig = cluster.target.kubeconfig or site.kubeconfig
    return nullcontext(site)
