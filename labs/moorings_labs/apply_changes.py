"""Applies a changed cluster file to a running lab, following the plan of `change_plan`.

The previous file is kept alongside the new one until everything is applied: the next `up` repeats what was interrupted.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from pathlib import Path

import yaml

from moorings_core import atomic_files
from moorings_core.api.config_passwords import write_passwords
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import CONFIG_MAPS, NODES
from moorings_core.config import load_text, with_backend, with_cloud, with_storage, with_store
from moorings_core.config.passwords import extract_passwords
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.objects import Object
from moorings_core.terminal.progress import step

from . import change_plan, program_restart, swap
from . import layout as layouts
from ._released.storage.class_swap import StorageSwap
from .change_plan import ApplyMethod, PlannedChange
from .lab import Lab, LabTimeout
from .layout import Layout

POLL_SECONDS = 0.05
DRAIN_SECONDS = 5.0
"""How long Services of a lab keep the addresses of the cloud before"""
AGENT_PORT = 10250
"""Where agents serve logs, exec and metrics, as kubelets do"""


@dataclass(frozen=True, slots=True)
class ApplyOptions:
    """timeout: of each step, in seconds; spec: what all VolumeMoves have; wait: until those have ended."""

    timeout: float
    spec: Object = field(default_factory=dict)
    wait: bool = False
    dry_run: bool = False


def planned_changes(layout: Layout, text: str) -> Sequence[PlannedChange]:
    """Return the changes that a file makes to an existing lab."""
    former = layout.former_cluster_file
    old = former if former.exists() else layout.cluster_file
    state = layouts.load(layout.name)
    return change_plan.plan(load_text(old.read_text()), load_text(text), layout.name, dict(state.nodes) if state else ())


async def apply(lab: Lab, text: str, steps: Sequence[PlannedChange], options: ApplyOptions) -> Sequence[Object]:
    """Apply all changes to a running lab; return the VolumeMoves that go on. Raises LabError, Refused, SwapRefused, SwapTimeout."""
    layout = lab.layout
    former = layout.former_cluster_file
    if not former.exists():
        atomic_files.write(former, layout.cluster_file.read_bytes())
    client = HttpClient.from_kubeconfig(layout.kubeconfig)
    try:
        moves = await apply_live(client, layout.kubeconfig, text, steps, options)
    finally:
        await client.close()
    atomic_files.write(layout.cluster_file, text.encode())
    if restarts := change_plan.restarts(steps):
        with step("restarts"):
            await _start_again(lab, restarts, options.timeout)
    if any(each.change.path == "lab.simulated" and not each.change.new for each in steps):
        from .lifecycle.simulated_nodes import remove_simulated

        await remove_simulated(lab)
    former.unlink()
    return moves


async def apply_live(
    client: Client, kubeconfig: Path, text: str, steps: Sequence[PlannedChange], options: ApplyOptions
) -> Sequence[Object]:
    """Apply what needs no restart, to a lab or any other cluster; return the VolumeMoves that go on."""
    storage = await storage_swap(client, text, steps, options)
    moves = await storage.apply(options.timeout) if storage is not None else ()
    with step("changes"):
        await _swap(kubeconfig, load_text(text), steps, options.timeout)
        await _write_config(client, text)
        await _change_labels(client, steps)
    return moves


async def storage_swap(client: Client, text: str, steps: Sequence[PlannedChange], options: ApplyOptions) -> StorageSwap | None:
    """Return the checked swap of the entries of `storage` that change; the others stay as the cluster has them. Raises Refused."""
    names = {found[1] for each in steps if (found := re.match(r"storage\[([^]]+)\]", each.change.path))}
    if not names:
        return None
    live = load_text((await client.get(CONFIG_MAPS, swap.NAME, swap.NAMESPACE))["data"][swap.FILE]).storage
    others = {each.name: each for each in live if each.name not in names}
    storage = [others.pop(each.name, each) for each in load_text(extract_passwords(text)[0]).storage]
    return await StorageSwap.prepare(client, [*storage, *others.values()], names, options.spec)


async def _swap(kubeconfig: Path, config: ClusterConfig, steps: Sequence[PlannedChange], timeout: float) -> None:
    paths = [each.change.path for each in steps if each.method is ApplyMethod.SWAP]
    if "network.backend" in paths:
        await swap.swap_network(kubeconfig, config.network.backend, timeout)
    if "services.backend" in paths:
        await swap.swap_proxy(kubeconfig, config.services.backend, timeout)
    if "cloud.backend" in paths:
        await swap.swap_cloud(kubeconfig, config.cloud.backend, config.cloud.parameters, DRAIN_SECONDS, timeout + DRAIN_SECONDS)
    if any(path.startswith("server.store") for path in paths):
        store = config.server.store
        await swap.swap_store(kubeconfig, store.backend, store.parameters, timeout)


async def _write_config(client: Client, text: str) -> None:
    """Store the file in the cluster's ConfigMap, with the current backends: those that the file changes were swapped before."""
    stored = (await client.get(CONFIG_MAPS, swap.NAME, swap.NAMESPACE))["data"][swap.FILE]
    live, wanted = load_text(stored), load_text(text)
    shown, passwords = extract_passwords(text)
    if passwords:
        await write_passwords(client, passwords)
    if live.storage != load_text(shown).storage:
        shown = with_storage(shown, live.storage)
    if live.network.backend != wanted.network.backend:
        shown = with_backend(shown, "network", live.network.backend)
    if live.services.backend != wanted.services.backend:
        shown = with_backend(shown, "services", live.services.backend)
    if live.cloud.backend != wanted.cloud.backend:
        shown = with_cloud(shown, live.cloud.backend, live.cloud.parameters)
    if live.server.store != wanted.server.store:
        shown = with_store(shown, live.server.store.backend, live.server.store.parameters)
    if yaml.safe_load(shown) != yaml.safe_load(stored):
        await client.patch(CONFIG_MAPS, swap.NAME, swap.NAMESPACE, {"data": {swap.FILE: shown}})


async def _change_labels(client: Client, steps: Sequence[PlannedChange]) -> None:
    for each in steps:
        if each.method is ApplyMethod.OBJECT and each.change.path.startswith("lab.nodes["):
            node, labels = change_plan.labels(each.change)
            await client.patch(NODES, node, "", {"metadata": {"labels": dict(labels)}})


async def _start_again(lab: Lab, restarts: Sequence[ApplyMethod], timeout: float) -> None:
    """Restart the server and the agents one after another, so that they read the new file."""
    if ApplyMethod.SERVER in restarts:
        await program_restart.restart(lab.layout, lab.server, "server", timeout)
        await _until_it_listens(lab.server, lab.plan(lab.server).address, lab.config.server.port, timeout)
    if ApplyMethod.AGENTS in restarts:
        for plan in lab.plans:
            if plan.is_node:
                await program_restart.restart(lab.layout, plan.node.name, "agent", timeout)
                await _until_it_listens(plan.node.name, plan.address, AGENT_PORT, timeout)


async def _until_it_listens(node: str, address: str, port: int, timeout: float) -> None:
    """Wait until a restarted program accepts connections: `kubectl exec` and published ports need it. Raises LabTimeout."""
    try:
        async with asyncio.timeout(timeout):
            while True:
                try:
                    _, writer = await asyncio.open_connection(address, port)
                except OSError:
                    await asyncio.sleep(POLL_SECONDS)
                else:
                    writer.close()
                    return
    except TimeoutError:
        raise LabTimeout(f"{node} does not accept connections at port {port} after {timeout:g}s. Next: moorings logs {node}") from None
