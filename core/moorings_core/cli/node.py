"""`moorings node`: adds and removes nodes. Labs provide their own by the entry point `lab` of the group moorings.nodes."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import TYPE_CHECKING, Protocol

import click
from click.shell_completion import CompletionItem

from moorings_core.base.entry_points import entry_points
from moorings_core.base.terminal.plan_review import Review, announce
from moorings_core.ports.losses import Waiver

from .cluster_options import ChosenCluster, unannounced, with_cluster_options
from .options import WAIT, Group
from .plan_options import OF_REMOVALS, with_review, with_waivers

if TYPE_CHECKING:
    from moorings_core.ports.cluster import LabNode

CLOUD = click.option("--cloud", is_flag=True, help="act on a cloud machine of an installed cluster instead of a lab; run it on the server")
DATA = click.option(
    "--data",
    type=click.Path(file_okay=False, path_type=Path),
    default=Path("/var/lib/moorings/server"),
    show_default=True,
    help="with --cloud: the server's data directory",
)


class LabNodes(Protocol):
    """What labs provide. Their module also adds its own verbs to the group `node`. A node's name may be LAB/NODE."""

    def add_node(self, cluster: ChosenCluster, wanted: LabNode, wait: float) -> None:
        """Add a node and wait until it is Ready."""

    def remove_node(
        self, cluster: ChosenCluster, node_name: str, wait: float, *, force: bool, review: Review, waivers: frozenset[Waiver]
    ) -> None:
        """Drain and remove a node."""

    def complete(self, context: click.Context, parameter: click.Parameter, incomplete: str) -> list[CompletionItem]:
        """Complete the name of a lab's node."""


def _load_labs() -> LabNodes | None:
    entry = entry_points("moorings.nodes").get("lab")
    return entry.load() if entry else None


def _labs() -> LabNodes:
    labs = _load_labs()
    if labs is None:
        raise click.UsageError("labs are not installed here: give --cloud, or install moorings again")
    return labs


def _refuse_other_cluster(cluster: ChosenCluster) -> None:
    if cluster.has_flags:
        raise click.UsageError("--cloud acts on the server in --data: leave out --name, --kubeconfig and --context")


def _complete(context: click.Context, parameter: click.Parameter, incomplete: str) -> list[CompletionItem]:
    labs = _load_labs()
    return labs.complete(context, parameter, incomplete) if labs else []


class _NodeGroup(Group):
    def list_commands(self, context: click.Context) -> list[str]:
        _load_labs()
        return super().list_commands(context)

    def get_command(self, context: click.Context, name: str) -> click.Command | None:
        if name not in self.commands:
            _load_labs()
        return super().get_command(context, name)


@click.group(cls=_NodeGroup)
def node() -> None:
    """Add, remove, power off and start nodes. Example: moorings node add"""


@node.command()
@click.argument("node_name", metavar="[[LAB/]NODE]", default="")
@with_cluster_options
@click.option("--cpu", type=click.FloatRange(0.05), help="the node's CPU cores; default: all")
@click.option("--memory", default="", help="the node's memory, such as 1Gi; default: all")
@click.option("--disk", default="", help="in a lab: the size of the node's own disk, such as 2Gi; default: no disk")
@click.option("--label", "labels", multiple=True, metavar="NAME=VALUE", help="label of the Node; may be repeated")
@click.option(
    "--switch", "switches", multiple=True, metavar="NAME", help="in a lab: the node's switch, rack or site; repeat for more interfaces"
)
@CLOUD
@DATA
@click.option("--zone", default="", help="with --cloud: the zone in which to create the machine, such as a hypervisor's name")
@WAIT
def add(
    node_name: str,
    cluster: ChosenCluster,
    cpu: float | None,
    memory: str,
    labels: tuple[str, ...],
    cloud: bool,
    data: Path,
    zone: str,
    wait: float,
    disk: str = "",
    switches: tuple[str, ...] = (),
) -> None:
    """Add a node to a running lab, or with --cloud to a cluster on hosts. Example: moorings node add --cpu 2 --memory 1Gi"""
    from moorings_core.base.values.sizes import parse_bytes
    from moorings_core.config import lab_disk
    from moorings_core.ports.cluster import LabNode
    from moorings_core.ports.topology import MAIN_SWITCH

    if wrong := next((label for label in labels if not label.partition("=")[1]), None):
        raise click.UsageError(f"--label {wrong}: expected NAME=VALUE")
    try:
        most = parse_bytes(memory) if memory else 0
    except ValueError as error:
        raise click.UsageError(f"--memory: {error}") from error
    if disk and cloud:
        raise click.UsageError("--disk is for labs: give it or --cloud, not both")
    try:
        disk_size = lab_disk.parse_size(disk) if disk else 0
    except ValueError as error:
        raise click.UsageError(f"--disk {disk}: {error}") from error
    pairs = {key: value for key, _, value in (label.partition("=") for label in labels)}
    if cloud:
        from moorings_core.clusters.nodes import cloud_nodes

        _refuse_other_cluster(cluster)
        if switches:
            raise click.UsageError("--switch is for labs, and can't be combined with --cloud")
        if cpu and cpu != int(cpu):
            raise click.UsageError(f"--cpu {cpu:g}: a machine has whole CPUs")
        announce(f"the cluster of {data}")
        click.echo(asyncio.run(cloud_nodes.add(data, cloud_nodes.Wanted(node_name, int(cpu or 0), most, zone, pairs), wait)))
        return
    _labs().add_node(
        cluster, LabNode(node_name, cpu=cpu or 0, memory=most, labels=pairs, disk=disk_size, switches=switches or (MAIN_SWITCH,)), wait
    )


@node.command()
@click.argument("node_name", metavar="[LAB/]NODE", shell_complete=_complete)
@with_cluster_options
@with_waivers(*OF_REMOVALS)
@click.option("--force", is_flag=True, help="the same as all of the five flags above")
@CLOUD
@DATA
@WAIT
@with_review
@unannounced
def remove(
    node_name: str, cluster: ChosenCluster, force: bool, cloud: bool, data: Path, wait: float, review: Review, waivers: frozenset[Waiver]
) -> None:
    """Drain a node, then remove it and its disk. Example: moorings node remove node-3"""

    if cloud:
        from moorings_core.clusters.nodes import cloud_nodes

        _refuse_other_cluster(cluster)
        asyncio.run(cloud_nodes.remove(data, node_name, wait, force=force, review=review, waivers=waivers))
        return
    _labs().remove_node(cluster, node_name, wait, force=force, review=review, waivers=waivers)
