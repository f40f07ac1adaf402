"""`moorings apply`: the plan from what a cluster has now to what a file says, shown and then followed."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path

import click

from moorings_core.client.cluster_passwords import read_passwords
from moorings_core.client.drain import DrainRefused
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.config import load_text, with_lab
from moorings_core.config.cloud_choice import FILE, NAME, NAMESPACE
from moorings_core.config.passwords import insert_passwords
from moorings_core.config.validation import validate
from moorings_core.operations.volumes.verbs import await_moves
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig

from . import apply_changes, change_plan
from .apply_changes import ApplyOptions
from .change_plan import ApplyMethod, NotChangeable, PlannedChange
from .cli import lab_argument
from .egress import control as egress
from .egress import settings
from .lab import LabError, find_lab, need_server
from .lifecycle import add_remove_node, lab_lifecycle, preflight
from .lifecycle.locks import locked
from .networking.load_balancer_pool import with_pools
from .node import node_overrides

LIVE = (ApplyMethod.OBJECT, ApplyMethod.SWAP, ApplyMethod.PORTS)
HEADINGS = (
    (LIVE, "changes live"),
    ((ApplyMethod.MEMBER,), "adds nodes, or drains and removes them"),
    ((ApplyMethod.SERVER,), "restarts the server, which takes a second"),
    ((ApplyMethod.AGENTS,), "restarts the agents one after the other; pods keep running"),
    ((ApplyMethod.NODE,), "changes when the node starts next"),
    ((ApplyMethod.NEVER,), "can't change"),
)
ON_HOSTS = {
    ApplyMethod.SERVER: "copy this file to every server's --config, and restart the servers",
    ApplyMethod.AGENTS: "restart the agents one after the other; pods keep running",
}


async def to_lab(name: str | None, text: str, source: str, options: ApplyOptions) -> None:
    """Apply a file to a running lab. Raises MooringsError."""
    name, _ = lab_argument.for_up(name, lab_lifecycle.check(text, source).name)
    lab = find_lab(name)
    need_server(lab)
    preflight.check(name, text, source)
    text = with_pools(with_lab(text), lab.layout)
    wanted = load_text(text)
    recorded = settings.load(lab.layout)
    way_out = egress.plan(wanted, recorded.variables, open_by_default=lab.state.open_by_default)
    async with _connected(lab.layout.kubeconfig) as client:
        steps = change_plan.plan(await _live(client), wanted, name, dict(lab.state.nodes))
        # The restarts of an interrupted change are still to do, though the cluster has its file.
        left = [each for each in apply_changes.planned_changes(lab.layout, text) if each.method not in LIVE and each not in steps]
        steps = change_plan.with_members([*steps, *left])
        await _show(client, text, steps, options)
        if way_out.is_open != recorded.is_open:
            click.echo("opens the lab's way out" if way_out.is_open else "closes the lab's way out")
        if options.dry_run:
            return
        await _change_members(name, wanted, steps, options.timeout)
        with locked(name):
            await egress.apply(find_lab(name), way_out, options.timeout, optional=not wanted.lab.egress)
            moves = await apply_changes.apply(find_lab(name), text, steps, options)
            node_overrides.save(lab.layout, node_overrides.load(lab.layout).beside(wanted.lab.nodes))
            await asyncio.to_thread(lab_lifecycle.publish_ports, find_lab(name))
        await await_moves(client, moves, wait=options.wait)


async def _change_members(lab: str, wanted: ClusterConfig, steps: Sequence[PlannedChange], timeout: float) -> None:
    """Add nodes first: they take the pods of those that go. One whose removal would lose data stays. Raises LabError, DrainRefused."""
    names = {change_plan.node_of(each.change) for each in steps if each.method is ApplyMethod.MEMBER}
    for node in (each for each in wanted.lab.nodes if each.name in names):
        await add_remove_node.add(lab, node, timeout)
    for name in sorted(names - {each.name for each in wanted.lab.nodes}):
        try:
            await add_remove_node.remove(lab, name, timeout)
        except (DrainRefused, LabError) as refusal:
            # The --force of `apply` only restarts pods; it must never cost a node's data.
            refusal.args = (str(refusal).replace("--force removes", f"`moorings node remove {lab}/{name} --force` removes"),)
            raise


async def to_hosts(kubeconfig: Path, text: str, source: str, options: ApplyOptions) -> None:
    """Apply a file to a cluster of servers and agents, whose processes the user restarts. Raises MooringsError."""
    wanted = validate(text, source).config
    async with _connected(kubeconfig) as client:
        live = await _live(client)
        steps = change_plan.plan(replace(live, lab=wanted.lab), wanted, "", ())
        await _show(client, text, steps, options)
        if not options.dry_run:
            moves = await apply_changes.apply_live(client, kubeconfig, text, steps, options)
            for method in change_plan.restarts(steps):
                click.echo(f"left to you: {ON_HOSTS[method]}")
            await await_moves(client, moves, wait=options.wait)


async def _show(client: Client, text: str, steps: Sequence[PlannedChange], options: ApplyOptions) -> None:
    """Print the plan. Raises NotChangeable, Refused."""
    for methods, heading in HEADINGS:
        if own := [str(each) for each in steps if each.method in methods]:
            click.echo("\n  ".join((f"{heading}:", *own)))
    if any(each.method is ApplyMethod.NEVER for each in steps):
        raise NotChangeable("the cluster can't follow this file; nothing was changed")
    storage = await apply_changes.storage_swap(client, text, steps, options)
    if storage is not None and storage.notes:
        click.echo("\n  ".join(("volumes, one after the other; each restarts the containers of its pods once:", *storage.notes)))
    if not steps:
        click.echo("the cluster is as the file says")


async def _live(client: Client) -> ClusterConfig:
    stored = await client.get(CONFIG_MAPS, NAME, NAMESPACE)
    return load_text(insert_passwords(stored["data"][FILE], await read_passwords(client)), "configmap kube-system/moorings")


@asynccontextmanager
async def _connected(kubeconfig: Path) -> AsyncIterator[Client]:
    client = HttpClient.from_kubeconfig(kubeconfig)
    try:
        yield client
    finally:
        await client.close()
