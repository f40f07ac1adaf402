"""`moorings node add` and `node remove`: adds nodes to a running lab, drains and removes them.

The state is written to disk first, as by `up`: an `add` that was killed is finished by the next `up`, a `remove` by the next `remove`.
"""

import asyncio
import shutil
from collections.abc import Collection, Sequence
from dataclasses import replace

from moorings_core.base.component_helpers.node_removal import Placement
from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.plans import Method, Plan, PlanStep
from moorings_core.base.terminal.progress import say, step
from moorings_core.client import drain
from moorings_core.client.http import HttpClient
from moorings_core.clusters.nodes import node_removal
from moorings_core.clusters.nodes.node_names import check_node, next_name
from moorings_core.config import published_ports
from moorings_core.config.topology_checks import placement_problem
from moorings_core.ports.cluster import LabNode
from moorings_core.ports.losses import Loss, LossKind, ObjectName, Waiver
from moorings_core.swaps.node_needs import placement_with_needs
from moorings_labs import platform_record
from moorings_labs.disks import mounting, power
from moorings_labs.disks.disk import Disk
from moorings_labs.egress import control as egress
from moorings_labs.host import volume_loops
from moorings_labs.image import golden_image
from moorings_labs.lab import Lab, LabError, find_lab, need_server
from moorings_labs.layout import FIRST_NODE, MAX_NODES, Layout, NoSubnet, State
from moorings_labs.networking import network
from moorings_labs.node import node_overrides, node_processes
from moorings_labs.topology.derivation import position

from . import certificates, convergence, lab_lifecycle, removal, running_release
from .locks import locked


class NodeExists(LabError):
    """The lab has a node of that name already."""


def with_address(state: State, name: str, segment: int = 0) -> State:
    """Return the state with a node of that name and a free address; one that is there keeps its own. Raises NoSubnet."""
    if name in dict(state.nodes):
        return state
    taken = {position(address) for _, address in state.nodes}
    layout = Layout(state.name, state.number)
    free = [layout.address(FIRST_NODE + i, segment) for i in range(MAX_NODES) if i not in taken]
    if not free:
        raise NoSubnet(f"lab {state.name} has {len(taken)} nodes: its subnet has no address for another one")
    return replace(state, nodes=(*state.nodes, (name, free[0])))


async def add(name: str, node: LabNode, timeout: float) -> None:
    """Add a node to a running lab and return when it is Ready. Raises LabError, NodeExists, BadName, NoSubnet, LabTimeout."""
    with locked(name):
        lab = find_lab(name)
        need_server(lab)
        await asyncio.to_thread(running_release.require_supported, lab)
        node = replace(node, name=check_node(node.name or next_name([n.name for n in lab.config.lab.nodes])))
        if any(other.name == node.name for other in lab.config.lab.nodes):
            raise NodeExists(f"lab {name} already has a node {node.name}; `moorings node start {name}/{node.name}` powers it on")
        if problem := placement_problem(node, lab.config.lab.topology):
            raise LabError(f"can't add {node.name}: {problem}")
        with_address(lab.state, node.name, lab.config.lab.topology.index_of(node.switches[0])).save(lab.layout)
        node_overrides.save(lab.layout, node_overrides.load(lab.layout).with_node(node))
        try:
            await _join(find_lab(name), node.name, timeout)
        except BaseException:
            with step(f"removing the partly created node {node.name}"):
                await leave(find_lab(name), node.name)
            raise


def plan_removal(lab: Lab, node: str, placement: Placement, staying: Sequence[LabNode], waivers: Collection[Waiver]) -> PlanStep:
    """Return the step that removes a node or a host. staying: those that the lab has afterwards."""
    plan = lab.plan(node)
    if not plan.is_node and not plan.ceph_daemons:
        return PlanStep(f"host {node}", f"remove, with its disk {plan.root}", Method.DELETE)
    leaving = {other.name for other in lab.config.lab.nodes} - {other.name for other in staying}
    own = []
    if plan.is_node and all("node" not in other.roles for other in staying):
        own.append(Loss(LossKind.NODE, f"the last node that pods of lab {lab.state.name} can run on", waiver=Waiver.ALLOW_STRANDING))
    if plan.ceph_daemons:
        own.append(Loss(LossKind.DATA, f"the Ceph of lab {lab.state.name}, with the data of its volumes", waiver=Waiver.ALLOW_DATA_LOSS))
    if ports := [ObjectName("Port", "", published_ports.written(port)) for port in plan.node.ports]:
        own.append(Loss(LossKind.ADDRESS, "the published ports", ports))
    planned = node_removal.removal_step(node, placement, leaving, waivers, f"its disk {plan.root}")
    planned = replace(planned, losses=[*planned.losses, *own])
    return replace(planned, error=LabError) if any(loss.waiver for loss in own) else planned


async def remove(
    name: str,
    node: str,
    timeout: float,
    *,
    force: bool = False,
    dry_run: bool = False,
    review: Review | None = None,
    waivers: Collection[Waiver] = (),
) -> None:
    """Drain a node, then remove it with everything on it. force: grants all waivers.

    Raises drain.DrainRefused, and the node stays, where that would lose data, strand a workload or break a PodDisruptionBudget.
    """
    waivers = frozenset(Waiver) if force else waivers
    review = review or Review(dry_run, write=say)
    with locked(name):
        lab = find_lab(name)
        plan = lab.plan(node)
        if plan.is_server and len(lab.servers) > 1:
            raise LabError(f"the servers of lab {name} are fixed: `moorings node poweroff {name}/{node}` switches one off")
        if plan.is_server:
            raise LabError(f"{node} is the server of lab {name}: it can't be removed; `moorings down {name}` deletes the whole lab")
        need_server(lab)
        await asyncio.to_thread(running_release.require_supported, lab)
        removal.require_no_mounts([plan.root.resolve(), lab.layout.node_run(node)], [Disk(lab.layout, node)])
        async with HttpClient.from_kubeconfig(lab.layout.kubeconfig) as client:
            staying = [other for other in lab.config.lab.nodes if other.name != node]
            planned = plan_removal(lab, node, await placement_with_needs(client, [node]), staying, waivers)
            if not review.accepts(Plan(f"lab {name}", [planned], client.credentials.server)):
                return
            if not plan.is_node:
                await leave(lab, node)
                return
            running = bool(node_processes.pid_of(lab.layout, node))
            with step(f"moving the pods of {node}"):
                losses = await drain.drain(client, node, timeout, running=running, force=force, report=say, waivers=waivers)
            for loss in losses:
                say(f"  {loss}")
            async with node_removal.confirmed_removal(client, [node], timeout):
                with step(f"removing {node}"):
                    await power.cut(Disk(lab.layout, node))
                    await node_processes.power_off(lab.layout, node)  # first: an agent that starts registers the Node again
                    await node_removal.delete_node(client, node, timeout)
                    await leave(lab, node)


async def _join(lab: Lab, node: str, timeout: float) -> None:
    plan = lab.plan(node)
    with step(f"making {node}"):
        await lab_lifecycle.provide_disk(plan)
        await lab_lifecycle.connect(lab, {node}, timeout)
        await egress.resume(lab, timeout)
        await asyncio.to_thread(certificates.make, lab.layout, lab.state, lab.config)
        prepared = await asyncio.to_thread(golden_image.directory)
        await asyncio.to_thread(lab_lifecycle.start_machine, plan, prepared)
    if plan.is_node:
        with step(f"{node} ready"):
            await lab_lifecycle.ready(lab, {node}, timeout)
            await convergence.of_pod_ranges(lab, {node}, timeout)
    await asyncio.to_thread(lab_lifecycle.publish_ports, lab)


async def leave(lab: Lab, node: str) -> None:
    """Remove what a node has on this machine, and then from what is written down."""
    layout, root = lab.layout, lab.layout.node_root(node)
    await node_processes.power_off(layout, node)
    await network.unplug(layout, lab.topology, node)
    await asyncio.to_thread(mounting.remove, Disk(layout, node))
    await asyncio.to_thread(volume_loops.release, root)
    for directory in (root, layout.node_run(node), layout.pki / node):
        if directory.exists():
            await asyncio.to_thread(shutil.rmtree, directory)
    node_overrides.save(layout, node_overrides.load(layout).without(node))
    replace(lab.state, nodes=tuple(pair for pair in lab.state.nodes if pair[0] != node)).save(layout)
    if lab.platform:
        platform_record.save(layout, lab.platform.without(node))
    if (lab := find_lab(lab.state.name)).servers:
        await asyncio.to_thread(lab_lifecycle.publish_ports, lab)
