"""The labs' part of `moorings node`: core's `LabNodes`, and the verbs that power nodes off and start them."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from typing import TYPE_CHECKING

from moorings_core.base.terminal.plan_review import Review
from moorings_core.cli.cluster_options import ChosenCluster, with_cluster_options
from moorings_core.cli.node import node
from moorings_core.cli.options import WAIT
from moorings_core.ports.losses import Waiver

from . import lab_argument
from .lab_argument import NODE

if TYPE_CHECKING:
    from moorings_core.ports.cluster import LabNode


complete = lab_argument.complete_nodes


def add_node(cluster: ChosenCluster, wanted: LabNode, wait: float) -> None:
    """Add a node and wait until it is Ready."""
    from moorings_labs.host import doctor
    from moorings_labs.lifecycle import add_remove_node
    from moorings_labs.rootless import entry, mode

    entry.join_existing()
    if wanted.disk:
        mode.require_real_root("--disk", "loop devices")
    doctor.require(doctor.NEEDED[:1])
    lab, name = lab_argument.node_of(wanted.name, cluster)
    asyncio.run(add_remove_node.add(lab, replace(wanted, name=name), wait))


def remove_node(cluster: ChosenCluster, node_name: str, wait: float, *, force: bool, review: Review, waivers: frozenset[Waiver]) -> None:
    """Drain and remove a node."""
    from moorings_labs.host import doctor
    from moorings_labs.lifecycle import add_remove_node
    from moorings_labs.rootless import entry

    entry.join_existing()
    doctor.require(doctor.NEEDED[:1])
    lab, name = lab_argument.node_of(node_name, cluster)
    asyncio.run(add_remove_node.remove(lab, name, wait, force=force, dry_run=review.dry_run, review=review, waivers=waivers))


@node.command()
@NODE
@with_cluster_options
def poweroff(node_name: str, cluster: ChosenCluster) -> None:
    """Power a node off abruptly: all of its processes are killed, its disk is kept. Example: moorings node poweroff node-1"""
    from moorings_labs.lab import find_lab
    from moorings_labs.lifecycle import lab_lifecycle

    name, node = lab_argument.node_of(node_name, cluster)
    asyncio.run(lab_lifecycle.power_off(find_lab(name), node))


@node.command()
@NODE
@with_cluster_options
@WAIT
def shutdown(node_name: str, cluster: ChosenCluster, wait: float) -> None:
    """Shut a node down gracefully: its pods end in order of priority, then it is powered off. Example: moorings node shutdown node-1"""
    from moorings_labs.lab import find_lab
    from moorings_labs.lifecycle import lab_lifecycle

    name, node = lab_argument.node_of(node_name, cluster)
    asyncio.run(lab_lifecycle.shut_down(find_lab(name), node, wait))


@node.command()
@NODE
@with_cluster_options
@WAIT
def start(node_name: str, cluster: ChosenCluster, wait: float) -> None:
    """Start a node that is powered off, and wait until it is Ready. Example: moorings node start node-1"""
    from moorings_labs.lab import find_lab
    from moorings_labs.lifecycle import lab_lifecycle

    name, node = lab_argument.node_of(node_name, cluster)
    asyncio.run(lab_lifecycle.start(find_lab(name), node, wait))
