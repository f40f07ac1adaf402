"""`moorings graph`: the topology as SVG."""

from __future__ import annotations

from pathlib import Path

import click

from moorings_core.cli.cluster_file_argument import ClusterFile
from moorings_core.cli.cluster_options import ChosenCluster, unannounced, with_cluster


@click.command()
@with_cluster
@click.option("-f", "--file", "file", type=ClusterFile(), help="draw this cluster file or example instead of a lab; needs no root")
@unannounced
def graph(cluster: ChosenCluster, file: Path | None) -> None:
    """Print the topology of a lab or a cluster file as SVG. Example: moorings graph -f two-racks > racks.svg"""
    from moorings_core.config import read_valid
    from moorings_labs.lab import find_lab
    from moorings_labs.lifecycle import lab_lifecycle
    from moorings_labs.picture import drawing, scene

    if file and cluster.has_flags:
        raise click.UsageError("name a lab or give --file, not both")
    subject = scene.of_file(lab_lifecycle.check(read_valid(file), str(file))) if file else scene.of_lab(find_lab(cluster.required_lab()))
    click.echo(drawing.document(subject), nl=False)
