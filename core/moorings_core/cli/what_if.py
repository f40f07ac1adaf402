"""`moorings what-if`: what a change would do to a cluster, decided on a copy."""

from __future__ import annotations

import gc
import json
import time
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

import click

from moorings_core.base.limits import MAX_PLANNED_PODS
from moorings_core.capacity import manifests, profiles, snapshot, what_if_report
from moorings_core.capacity.scenario import Answer, Scenario, answer
from moorings_core.capacity.served_kinds import require_served
from moorings_core.client.http import HttpClient
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler

from .capacity_options import SCHEDULER_CONFIG, SEED, SVG
from .cluster_options import ChosenCluster, namespace_option, with_cluster
from .options import TEXT_OUTPUT

DOES_NOT_FIT = 5


@click.command()
@click.option(
    "--add", "files", multiple=True, type=click.Path(exists=True, allow_dash=True, path_type=Path), help="simulate applying these manifests"
)
@click.option(
    "--replicas", type=click.IntRange(0, MAX_PLANNED_PODS), metavar="N", help="override the replicas of the single workload in --add"
)
@click.option("--drain", multiple=True, metavar="NODE", help="simulate cordoning this node and evicting its pods as their budgets allow")
@click.option("--remove-nodes", multiple=True, metavar="N|N%|NODE|SELECTOR", help="simulate the sudden loss of these nodes")
@click.option(
    "--add-nodes",
    multiple=True,
    metavar="N[,KEY=VALUE...]",
    help="simulate adding nodes; the keys are like, label, taint, or a resource such as cpu",
)
@namespace_option("the namespace for manifests that name none")
@with_cluster
@SCHEDULER_CONFIG
@SEED
@TEXT_OUTPUT
@SVG
def command(
    files: Sequence[Path],
    replicas: int | None,
    drain: Sequence[str],
    remove_nodes: Sequence[str],
    add_nodes: Sequence[str],
    cluster: ChosenCluster,
    scheduler_config: str | None,
    seed: int,
    output: str,
    svg: Path | None,
) -> None:
    """Show where pods would go, and why some would wait. It only reads the cluster. The options can be repeated and combined.

    Exit code 5: pods would wait, be refused or be lost, or a drain would be blocked.

    Example: moorings what-if --add deployment.yaml --replicas 500 --add-nodes 20,cpu=64
    """
    if not (files or drain or remove_nodes or add_nodes):
        raise click.UsageError("specify a change: --add, --drain, --remove-nodes or --add-nodes")
    if replicas is not None and not files:
        raise click.UsageError("--replicas needs --add")
    scenario = Scenario([each for file in files for each in manifests.read(file)], replicas, drain, remove_nodes, add_nodes, seed=seed)
    found = cluster.run(lambda client: _ask(client, scenario, cluster.namespace, scheduler_config))
    report = what_if_report.document(found)
    click.echo(json.dumps(report, indent=2) if output == "json" else what_if_report.text(report))
    if svg:
        svg.write_text(what_if_report.picture(report, found), "utf-8")
    if not report["fits"]:
        raise SystemExit(DOES_NOT_FIT)


async def _ask(client: HttpClient, scenario: Scenario, namespace: str, scheduler_config: str | None) -> Answer:
    begun = time.perf_counter()
    await require_served(client, scenario.manifests)
    with snapshot.without_collector():
        used, notes = await profiles.of_cluster(client, scheduler_config)
        cluster = await snapshot.take(client, OfflineScheduler().resources)
        read = time.perf_counter() - begun
        found = await answer(replace(scenario, namespace=namespace), cluster, used)
        gc.freeze()  # the process is about to end: else the next collection and the last one would walk through it all
    return replace(found, notes=notes + found.notes, seconds={"read": read, **found.seconds})
