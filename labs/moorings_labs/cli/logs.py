"""`moorings logs`: the logs of a node or a component."""

from __future__ import annotations

import click

from moorings_core.base.terminal.signals import become
from moorings_core.cli.cluster_options import ChosenCluster, unannounced, with_cluster_options


@click.command()
@click.argument("what", metavar="[LAB/]NODE|COMPONENT")
@with_cluster_options
@click.option("-f", "--follow", is_flag=True, help="keep printing new lines")
@click.option("--tail", default=200, show_default=True, help="the number of recent lines to show")
@unannounced
def logs(what: str, cluster: ChosenCluster, follow: bool, tail: int) -> None:
    """Show the logs of a node (all its programs) or of one program, such as server, agent, containerd, etcd, kubelet or scheduler.

    Example: moorings logs node-1
    """
    from fnmatch import fnmatchcase

    from moorings_labs.lab import NoSuchNode, find_lab

    from . import lab_argument

    name, what = lab_argument.node_of(what, cluster)
    lab = find_lab(name)
    every = sorted(lab.layout.root.glob("nodes/*/logs/*.log"))
    of_node = what in dict(lab.state.nodes)
    files = [file for file in every if (file.parts[-3] == what if of_node else fnmatchcase(file.stem, what))]
    if not files:
        raise NoSuchNode(f"lab {name} has neither a node nor a component {what!r}")
    become(["tail", "-n", str(tail), *(["-F"] if follow else []), *map(str, files)])
