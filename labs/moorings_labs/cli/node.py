"""`moorings node`: adds, removes, powers off and starts nodes."""

from __future__ import annotations

import asyncio
from pathlib import Path

import click

from .lab_argument import NODE, OPTION
from .options import DRY_RUN, WAIT

CLOUD = click.option("--cloud", is_flag=True, help="a node of a cluster on hosts, on a machine of its cloud; run it on the server")
DATA = click.option(
    "--data",
    type=click.Path(file_okay=False, path_type=Path),
    default=Path("/var/lib/moorings/server"),
    show_default=True,
    help="with --cloud: the server's directory",
)


@click.group()
def node() -> None:
    """Add, remove, power off and start nodes. Example: moorings node add"""


@node.command()
@click.argument("node_name", metavar="[[LAB/]NODE]", default="")
@OPTION
@click.option("--cpu", type=click.FloatRange(0.05), help="CPU cores; default: all")
@click.option("--memory", default="", help="memory, such as 1Gi; default: all")
@click.option("--label", "labels", multiple=True, metavar="NAME=VALUE", help="label of the Node; may be repeated")
@CLOUD
@DATA
@click.option("--zone", default="", help="with --cloud: where the machine is made, such as a hypervisor's name")
@WAIT
def add(
    node_name: str,
    name: str | None,
    cpu: float | None,
    memory: str,
    labels: tuple[str, ...],
    cloud: bool,
    data: Path,
    zone: str,
    wait: float,
) -> None:
    """Add a node to a running lab, or with --cloud to a cluster on hosts. Example: moorings node add --cpu 2 --memory 1Gi"""
    from moorings_core.ports.cluster import LabNode
    from moorings_core.values.quantity import to_int
    from moorings_labs.host import doctor
    from moorings_labs.lifecycle import add_remove_node

    from . import lab_argument

    if wrong := next((label for label in labels if not label.partition("=")[1]), None):
        raise click.UsageError(f"--label {wrong}: expected NAME=VALUE")
    try:
        most = to_int(memory) if memory else 0
    except ValueError as error:
        raise click.UsageError(f"--memory {memory}: expected an amount such as 512Mi or 1Gi") from error
    pairs = {key: value for key, _, value in (label.partition("=") for label in labels)}
    if cloud:
        from moorings_labs import cloud_nodes

        if cpu and cpu != int(cpu):
            raise click.UsageError(f"--cpu {cpu:g}: a machine has whole CPUs")
        click.echo(asyncio.run(cloud_nodes.add(data, cloud_nodes.Wanted(node_name, int(cpu or 0), most, zone, pairs), wait)))
        return
    doctor.require(doctor.NEEDED[:1])
    name, node = lab_argument.node_of(node_name, name)
    asyncio.run(add_remove_node.add(name, LabNode(node, cpu=cpu or 0, memory=most, labels=pairs), wait))


@node.command()
@NODE
@OPTION
@click.option(
    "--force", is_flag=True, help="remove the node even if that loses pods or data or violates a PodDisruptionBudget; prints what is lost"
)
@CLOUD
@DATA
@WAIT
@DRY_RUN
def remove(node_name: str, name: str | None, force: bool, cloud: bool, data: Path, wait: float, dry_run: bool = False) -> None:
    """Drain a node, then remove it and its disk. Example: moorings node remove node-3"""
    from moorings_labs.host import doctor
    from moorings_labs.lifecycle import add_remove_node

    from . import lab_argument

    if cloud:
        from moorings_labs import cloud_nodes

        asyncio.run(cloud_nodes.remove(data, node_name, wait, force=force, dry_run=dry_run))
        return
    doctor.require(doctor.NEEDED[:1])
    name, node = lab_argument.node_of(node_name, name)
    asyncio.run(add_remove_node.remove(name, node, wait, force=force, dry_run=dry_run))


@node.command()
@NODE
@OPTION
def poweroff(node_name: str, name: str | None) -> None:
    """Power a node off abruptly: all of its processes are killed, its disk is kept. Example: moorings node poweroff node-1"""
    from moorings_labs.lab import find_lab
    from moorings_labs.lifecycle import lab_lifecycle

    from . import lab_argument

    name, node = lab_argument.node_of(node_name, name)
    asyncio.run(lab_lifecycle.power_off(find_lab(name), node))


@node.command()
@NODE
@OPTION
@WAIT
def shutdown(node_name: str, name: str | None, wait: float) -> None:
    """Shut a node down gracefully: its pods end in order of priority, then it is powered off. Example: moorings node shutdown node-1"""
    from moorings_labs.lab import find_lab
    from moorings_labs.lifecycle import lab_lifecycle

    from . import lab_argument

    name, node = lab_argument.node_of(node_name, name)
    asyncio.run(lab_lifecycle.shut_down(find_lab(name), node, wait))


@node.command()
@NODE
@OPTION
@WAIT
def start(node_name: str, name: str | None, wait: float) -> None:
    """Start a node that is powered off, and wait until it is Ready. Example: moorings node start node-1"""
    from moorings_labs.lab import find_lab
    from moorings_labs.lifecycle import lab_lifecycle

    from . import lab_argument

    name, node = lab_argument.node_of(node_name, name)
    asyncio.run(lab_lifecycle.start(find_lab(name), node, wait))
