"""`moorings fault`: injects faults into the nodes of a lab, and heals them."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import TYPE_CHECKING, TypeVar

import click

from moorings_core.cli.options import DRY_RUN, WAIT

from .lab_argument import NODE, OPTION

if TYPE_CHECKING:
    from moorings_labs.lab import Lab

F = TypeVar("F", bound=Callable[..., None])
PROGRAMS = click.Choice(["server", "agent", "containerd"], case_sensitive=False)
PROGRAM = click.option("--program", type=PROGRAMS, help="only this program; default: the whole node")
PEER = click.option("--peer", default="", metavar="NODE", help="only traffic with this node; default: all, that of this machine too")
ONE_WAY = click.option("--one-way", is_flag=True, help="only what the node sends")
KINDS = ("kill", "freeze", "partition", "loss", "disk-full", "io-error", "slow-disk", "clock", "memory", "truncate", "flush")
MAX_SKEW_SECONDS = 20 * 365 * 86400


def _component(*names: str, required: bool = False) -> Callable[[F], F]:
    choice = click.Choice(names, case_sensitive=False)
    return click.option("--component", type=choice, required=required, help="only this component of the agent")


def _require_alone(component: str | None, **others: object) -> None:
    given = [f"--{name.replace('_', '-')}" for name, value in others.items() if value]
    if component and given:
        raise click.UsageError(f"give --component or {given[0]}, not both")


def _target(node_name: str, name: str | None) -> tuple[Lab, str]:
    from moorings_labs.lab import find_lab

    from . import lab_argument

    name, node = lab_argument.node_of(node_name, name)
    lab = find_lab(name)
    return lab, lab.plan(node).node.name


@click.group()
def fault() -> None:
    """Inject a fault into a node; it lasts until it is healed. Example: moorings fault partition node-1"""


@fault.command()
@NODE
@OPTION
@PROGRAM
def kill(node_name: str, name: str | None, program: str | None) -> None:
    """Kill -9 a program, which its node starts again, or power the node off. Example: moorings fault kill node-1 --program agent"""
    from moorings_labs.faults import processes
    from moorings_labs.lifecycle import lab_lifecycle

    if program:
        processes.kill(*_target(node_name, name), program)
    else:
        asyncio.run(lab_lifecycle.power_off(*_target(node_name, name)))


@fault.command()
@NODE
@OPTION
@PROGRAM
def freeze(node_name: str, name: str | None, program: str | None) -> None:
    """Stop a program, or a node with its pods. Example: moorings fault freeze server"""
    from moorings_labs.faults import processes

    processes.freeze(*_target(node_name, name), program or "")


@fault.command()
@NODE
@OPTION
@PEER
@ONE_WAY
@_component("cni", "csi", "dns")
def partition(node_name: str, name: str | None, peer: str, one_way: bool, component: str | None) -> None:
    """Cut a node off, or a component from its clients. Example: moorings fault partition node-1 --peer server"""
    from moorings_labs.faults import links, unix_sockets

    _require_alone(component, peer=peer, one_way=one_way)
    lab, node = _target(node_name, name)
    if component == "dns":
        links.drop_dns(lab, "partition", node)
    elif component:
        unix_sockets.cut(lab, node, component)
    else:
        links.drop(lab, "partition", node, peer, one_way=one_way)


@fault.command()
@NODE
@OPTION
@PEER
@ONE_WAY
@click.option("--percent", type=click.IntRange(1, 100), default=20, show_default=True, help="of the frames in each direction")
@_component("dns")
def loss(node_name: str, name: str | None, peer: str, one_way: bool, percent: int, component: str | None) -> None:
    """Drop packets at random. Example: moorings fault loss node-1 --percent 5"""
    from moorings_labs.faults import links

    _require_alone(component, peer=peer, one_way=one_way)
    lab, node = _target(node_name, name)
    if component:
        links.drop_dns(lab, "loss", node, percent=percent)
    else:
        links.drop(lab, "loss", node, peer, percent=percent, one_way=one_way)


@fault.command("disk-full")
@NODE
@OPTION
@PROGRAM
@_component("cni", "csi")
def disk_full(node_name: str, name: str | None, program: str | None, component: str | None) -> None:
    """Fail writes and syncs with ENOSPC; needs strace. Example: moorings fault disk-full server"""
    from moorings_labs.faults import disks

    _require_alone(component, program=program)
    lab, node = _target(node_name, name)
    disks.fail(lab, "disk-full", node, program or component or "", "ENOSPC")


@fault.command("io-error")
@NODE
@OPTION
@PROGRAM
@_component("cni", "csi")
def io_error(node_name: str, name: str | None, program: str | None, component: str | None) -> None:
    """Fail writes and syncs with EIO; needs strace. Example: moorings fault io-error node-1 --program containerd"""
    from moorings_labs.faults import disks

    _require_alone(component, program=program)
    lab, node = _target(node_name, name)
    disks.fail(lab, "io-error", node, program or component or "", "EIO")


@fault.command("slow-disk")
@NODE
@OPTION
@PROGRAM
@click.option("--milliseconds", type=click.IntRange(1, 60_000), default=50, show_default=True, help="added to each sync")
@_component("cni", "csi")
def slow_disk(node_name: str, name: str | None, program: str | None, milliseconds: int, component: str | None) -> None:
    """Delay syncs; needs strace. Example: moorings fault slow-disk server --milliseconds 200"""
    from moorings_labs.faults import disks

    _require_alone(component, program=program)
    lab, node = _target(node_name, name)
    disks.delay(lab, "slow-disk", node, program or component or "", milliseconds)


@fault.command()
@NODE
@OPTION
@click.option("--seconds", type=click.IntRange(-MAX_SKEW_SECONDS, MAX_SKEW_SECONDS), default=90, show_default=True, help="ahead; or behind")
def clock(node_name: str, name: str | None, seconds: int) -> None:
    """Restart server or agent with a wrong clock; needs libfaketime. Example: moorings fault clock node-1 --seconds -90"""
    from moorings_labs.faults import clocks

    clocks.shift(*_target(node_name, name), seconds)


@fault.command()
@NODE
@OPTION
def memory(node_name: str, name: str | None) -> None:
    """Limit a node to the memory that it uses now: what needs more is OOM-killed. Example: moorings fault memory node-1"""
    from moorings_labs.faults import processes
    from moorings_labs.host import cgroups

    lab, node = _target(node_name, name)
    processes.require_running(lab, node)
    cgroups.limit_memory_to_usage(lab.layout.cgroup, node)


@fault.command()
@NODE
@OPTION
@click.option("--program", type=PROGRAMS, required=True, help="the program that keeps the file")
@click.option("--file", required=True, help="relative to the node's directory")
@DRY_RUN
def truncate(node_name: str, name: str | None, program: str, file: str, dry_run: bool = False) -> None:
    """Cut a state file in half, for good, and kill its program.

    Example: moorings fault truncate node-1 --program agent --file agent/cni/attachments.journal
    """
    from moorings_labs.faults import processes

    processes.truncate(*_target(node_name, name), program, file, dry_run=dry_run)


@fault.command()
@NODE
@OPTION
@_component("cni", "csi", "proxy", required=True)
@DRY_RUN
def flush(node_name: str, name: str | None, component: str, dry_run: bool = False) -> None:
    """Delete a component's nftables tables and unix sockets, once. Example: moorings fault flush node-1 --component proxy"""
    from moorings_labs.faults import flushing

    flushing.flush(*_target(node_name, name), component, dry_run=dry_run)


@fault.command()
@click.argument("node_name", metavar="[[LAB/]NODE]", default="")
@OPTION
@click.option("--kind", "kinds", type=click.Choice(KINDS), multiple=True, help="only faults of this kind; may be repeated")
@WAIT
def heal(node_name: str, name: str | None, kinds: tuple[str, ...], wait: float) -> None:
    """End the faults of a node or of all, and start nodes that are off. Example: moorings fault heal"""
    from moorings_labs.faults import healing
    from moorings_labs.lab import find_lab

    from . import lab_argument

    name, node = lab_argument.node_of(node_name, name)
    lab = find_lab(name)
    healing.heal(lab, [node] if node else list(dict(lab.state.nodes)), kinds, wait)
