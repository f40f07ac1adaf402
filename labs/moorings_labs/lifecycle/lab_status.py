"""The status of labs and their nodes: what this machine says, and what the API says when it answers."""

import asyncio
from collections import Counter
from collections.abc import Collection, Mapping, Sequence

from moorings_core.base.component_helpers.node_conditions import takes_pods
from moorings_core.base.terminal.progress import say
from moorings_core.client.http import HttpClient
from moorings_core.client.paging import pages_of
from moorings_core.client.resources import NODES, PODS
from moorings_core.config import published_ports
from moorings_core.ports.cluster import Timing
from moorings_core.ports.errors import ApiError, MooringsError
from moorings_core.ports.objects import name_of
from moorings_labs import layout as layouts
from moorings_labs.access import kubeconfig_contexts, port_publishing
from moorings_labs.egress import control as egress
from moorings_labs.lab import Lab, find_lab
from moorings_labs.layout import Layout, State
from moorings_labs.node import node_processes

from .locks import is_changing

STATUS_SECONDS = 5.0
"""How long the API may take for one page"""
SIMULATED_ROLE = "simulated"


def listing() -> list[dict[str, str | int]]:
    """Return a row for each lab: whether it runs, and where. Raises NotRoot."""
    rows: list[dict[str, str | int]] = []
    for state in layouts.all_labs():
        layout = Layout(state.name, state.number)
        running = sum(bool(node_processes.pid_of(layout, node)) for node, _ in state.nodes)
        rows.append(
            {
                "name": state.name,
                "state": _condition(state, running),
                "nodes": f"{running}/{len(state.nodes)}",
                "context": kubeconfig_contexts.name_of(state.name) if kubeconfig_contexts.is_added(layout) else "-",
                "ports": _published(layout),
                "subnet": str(state.block),
                "egress": egress.condition(layout),
                "kubeconfig": str(layout.kubeconfig),
            }
        )
    return rows


def _published(layout: Layout) -> str:
    try:
        found = port_publishing.ports_of_lab(layout, find_lab(layout.name).config.lab.nodes)
    except (MooringsError, OSError):
        return "-"  # a lab that is half there
    return ", ".join(map(published_ports.written, found)) or "-"


def _condition(state: State, running: int) -> str:
    if state.incomplete:
        return "changing" if is_changing(state.name) else "incomplete"
    return "off" if not running else "running" if running == len(state.nodes) else "partly off"


async def status(lab: Lab, *, count_pods: bool = True) -> list[dict[str, str | int]]:
    """Return a row for each node: what the machine says of it, and what the API says when it answers. Then one for each simulated group."""
    has_api = lab.servers and lab.layout.kubeconfig.exists()  # an incomplete lab may not have got that far
    ready, pods = await _known(lab, count_pods) if has_api else ({}, Counter[str]())
    _warn_of_short_grace(lab, ready)
    machines: list[dict[str, str | int]] = [
        {
            "name": plan.node.name,
            "roles": ",".join(plan.node.roles),
            "power": "on" if (pid := node_processes.first_process(lab.layout, plan.node.name)) else "off",
            "ready": ("yes" if ready[plan.node.name] else "no") if plan.node.name in ready else "-",
            "address": plan.address,
            "pods": pods[plan.node.name],
            "pid": pid,
        }
        for plan in lab.plans
    ]
    return [*machines, *(_of_group(group.names, ready, pods) for group in lab.config.lab.simulated)]


def power_advice(lab: Lab, under_fault: Collection[str]) -> str:
    """Return how to finish the lab or start the nodes that are off, or "". Those under a fault are left to it."""
    if lab.state.incomplete:
        name = lab.state.name
        return "" if is_changing(name) else f"the lab is incomplete: `moorings up {name}` finishes it, `moorings down {name}` deletes it"
    nodes = [node for node, _ in lab.state.nodes]
    stopped = [node for node in nodes if node not in under_fault and not node_processes.pid_of(lab.layout, node)]
    if not stopped:
        return ""
    if stopped == nodes:
        return f"the lab is off: `moorings up {lab.state.name}` starts it"
    return "\n".join(f"{node} is off: `moorings node start {lab.state.name}/{node}` starts it" for node in stopped)


def _warn_of_short_grace(lab: Lab, ready: Mapping[str, bool]) -> None:
    """Nodes of other programs, such as kwok's, renew their Leases at upstream's pace."""
    own = {*dict(lab.state.nodes), *(name for group in lab.config.lab.simulated for name in group.names)}
    grace = lab.config.timing.node_grace
    if grace < Timing().lease_renew and (foreign := ready.keys() - own):
        say(
            f"warning: {min(foreign)} is not one of the lab's nodes, and turns NotReady unless it renews its Lease every {grace:g}s; "
            f"`lab.profile: default` allows {Timing().node_grace:g}s"
        )


def _of_group(names: Sequence[str], ready: Mapping[str, bool], pods: Counter[str]) -> dict[str, str | int]:
    return {
        "name": f"{names[0]}..{names[-1]}" if len(names) > 1 else names[0],
        "roles": SIMULATED_ROLE,
        "power": "-",
        "ready": f"{sum(ready.get(name, False) for name in names)}/{len(names)}" if ready else "-",
        "address": "-",
        "pods": sum(pods[name] for name in names),
        "pid": 0,
    }


async def _known(lab: Lab, count_pods: bool) -> tuple[dict[str, bool], Counter[str]]:
    """Return whether each of the API's nodes is ready, and how many pods it has; nothing when it does not answer."""
    client, ready, pods = HttpClient.from_kubeconfig(lab.layout.kubeconfig), {}, Counter[str]()
    clock = asyncio.get_running_loop().time
    try:
        async with client, asyncio.timeout(STATUS_SECONDS) as silence:
            async for node in pages_of(client, NODES):
                ready[name_of(node)] = takes_pods(node)
                silence.reschedule(clock() + STATUS_SECONDS)
            if count_pods:
                async for pod in pages_of(client, PODS):
                    pods[pod["spec"].get("nodeName", "")] += 1
                    silence.reschedule(clock() + STATUS_SECONDS)
        return ready, pods
    except (ApiError, OSError, TimeoutError):
        return {}, Counter()
