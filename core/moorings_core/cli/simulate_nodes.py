"""`moorings simulate-nodes`: the simulated nodes of a cluster file as a process of its own, under any API server."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from pathlib import Path

import click

from moorings_core.base.log import setup_logging
from moorings_core.base.supervise import until_stopped
from moorings_core.client.http import HttpClient
from moorings_core.config import read
from moorings_core.config.validation import validate
from moorings_core.kubernetes.simulated_nodes.simulator import simulate
from moorings_core.ports.cluster import ClusterConfig

from .cluster_options import ChosenCluster, with_cluster
from .options import FILE_OR_STDIN, LOG_LEVEL


@click.command()
@click.option(
    "-f", "--file", "--config", "config_file", type=FILE_OR_STDIN, required=True, help="a cluster file with simulated nodes in lab.nodes"
)
@click.option("--stages", multiple=True, type=click.Path(exists=True), help="a file or directory with kwok's Stage objects; repeatable")
@with_cluster
@LOG_LEVEL
def command(config_file: Path, stages: tuple[str, ...], cluster: ChosenCluster, log_level: str) -> None:
    """Simulate nodes against any API server until stopped. The Node objects remain, and the next run reuses them.

    Example: moorings simulate-nodes -f cluster.yaml --kubeconfig admin.conf
    """
    setup_logging(log_level)
    config = validate(read(config_file), str(config_file)).config
    if not config.lab.simulated:
        raise click.UsageError(f"{config_file} has no entry with `runtime: simulated` in lab.nodes")
    simulation = replace(config.lab.simulation, stages=(*config.lab.simulation.stages, *stages))
    cluster.run(partial(_run, replace(config, lab=replace(config.lab, simulation=simulation))))


async def _run(config: ClusterConfig, client: HttpClient) -> None:
    await until_stopped(simulate(client, config, https=client))
