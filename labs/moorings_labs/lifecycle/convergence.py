"""Waits until the kernels of BGP routers have every route with all of its next hops. Established sessions alone do not show that."""

import asyncio
import time
from collections.abc import Collection, Iterator, Mapping
from typing import NamedTuple

from moorings_core.base.component_helpers.node_conditions import takes_pods
from moorings_core.base.polling import Attempts
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import NODES
from moorings_core.kernel.wiring import process
from moorings_core.network.bird.sessions import HOLD
from moorings_core.ports.objects import name_of
from moorings_core.ports.simulation import REAL_NODES
from moorings_labs.host import netns_exec
from moorings_labs.lab import Lab, LabError, LabTimeout
from moorings_labs.node import node_files, node_processes
from moorings_labs.topology import peering
from moorings_labs.topology.routing import Routing

from . import routers

POLL_SECONDS = 0.1
SESSION_POLL_SECONDS = 0.25


class Expected(NamedTuple):
    """A route that a device is to have, with at least these gateways."""

    device: str
    destination: str
    gateways: frozenset[str] = frozenset()


async def of_routers(lab: Lab, timeout: float) -> None:
    """Wait for the routes to the lab's own subnets, if a router is new: otherwise a fault may hold them back. Raises LabError."""
    marker = routers.unconverged_marker(lab.layout)
    if marker.exists():
        await of_subnets(lab, timeout)
        marker.unlink()


async def of_subnets(lab: Lab, timeout: float) -> None:
    """Wait for the routes to the lab's own subnets. Raises LabError."""
    topology = lab.topology
    routing = Routing(lab.layout, topology)
    paths = [(router, path) for router in topology.devices if router.asn for path in routing.paths(router)]
    await _wait(lab, [Expected(router.name, path.destination, path.gateways) for router, path in paths], timeout)


def of_sessions(lab: Lab, timeout: float) -> None:
    """Wait until each session between routers has received a message, or has ended. Blocks.

    A session that has outlived a loss of packets can still end afterwards, and take routes with it: TCP has backed off, and may repeat
    the keepalive only after the hold timer has expired. Each message restarts that timer. Source: RFC 4271, 8.2.2; RFC 6298, 5.5.
    """
    deadline = time.monotonic() + min(timeout, HOLD)
    silent = _hold_timers(lab, deadline)
    while silent:
        time.sleep(SESSION_POLL_SECONDS)
        timers = _hold_timers(lab, deadline)
        silent = {session: left for session, left in timers.items() if session in silent and left <= silent[session]}


async def of_interfaces(lab: Lab, router: str, interfaces: Collection[str], timeout: float) -> None:
    """Wait for those of a router's routes that use only some of its interfaces. Raises LabError."""
    topology = lab.topology
    paths = Routing(lab.layout, topology).paths(topology.device(router))
    reachable = [path for path in paths if all(hop.interface in interfaces for hop in path.hops)]
    await _wait(lab, [Expected(router, path.destination, path.gateways) for path in reachable], timeout)


async def of_pod_ranges(lab: Lab, nodes: Collection[str], timeout: float) -> None:
    """Wait until routers and running nodes have the pod ranges of some nodes, where those are announced to them. Raises LabError."""
    if not nodes or not is_peered(lab, lab.config.network.parameters):
        return
    async with HttpClient.from_kubeconfig(lab.layout.kubeconfig) as client:
        page = await client.list(NODES, labels=REAL_NODES)
    owners = {cidr: name_of(node) for node in filter(takes_pods, page.items) for cidr in node["spec"].get("podCIDRs") or ()}
    owners = {cidr: owner for cidr, owner in owners.items() if node_processes.pid_of(lab.layout, owner)}
    on_nodes = [
        Expected(node, cidr) for cidr, owner in owners.items() for node in set(owners.values()) - {owner} if node in nodes or owner in nodes
    ]
    await _wait(lab, [*_announced(lab, {cidr: [owner] for cidr, owner in owners.items() if owner in nodes}), *on_nodes], timeout)


async def of_announcements(lab: Lab, announcers: Mapping[str, Collection[str]], timeout: float) -> None:
    """Wait until routers spread each prefix over all nodes that announce it: a later next hop would move connections. Raises LabError."""
    await _wait(lab, list(_announced(lab, announcers)), timeout)


def is_peered(lab: Lab, parameters: Mapping[str, object]) -> bool:
    """Whether a backend has the BGP sessions that the lab gives it."""
    return bool(parameters.get("bgp")) and parameters["bgp"] == peering.bgp_parameters(lab.layout, lab.config.lab)


def _hold_timers(lab: Lab, deadline: float) -> dict[tuple[str, str], float]:
    """Return the timers by router and session; none of routers that have not answered by the deadline."""
    timers: dict[tuple[str, str], float] = {}
    for router in lab.topology.of_kind("router"):
        timeout = deadline - time.monotonic()
        if router.asn and timeout > 0:
            timers |= {(router.name, name): left for name, left in routers.hold_timers(lab.layout, router, timeout).items()}
    return timers


def _announced(lab: Lab, announcers: Mapping[str, Collection[str]]) -> Iterator[Expected]:
    routing = Routing(lab.layout, lab.topology)
    for prefix, nodes in announcers.items():
        for router, gateways in routing.gateways_towards(nodes).items():
            yield Expected(router, prefix, frozenset(map(lab.layout.address6, gateways) if ":" in prefix else gateways))


async def _wait(lab: Lab, expected: Collection[Expected], timeout: float) -> None:
    with process.running(netns_exec.outer_mount_namespace()) as builder:
        async for _ in Attempts(timeout, POLL_SECONDS):
            if not (route := await asyncio.to_thread(_first_missing, lab, builder, expected)):
                return
            _require_birds(lab)
            via = f" via {' and '.join(sorted(route.gateways))}" if route.gateways else ""
            problem = f"{route.device} has no route to {route.destination}{via}\nNext: moorings logs {lab.state.name}/{route.device}"
    raise LabTimeout(f"routing has not converged after {timeout:g}s: {problem}")


def _first_missing(lab: Lab, builder: process.Builder, expected: Collection[Expected]) -> Expected | None:
    tables = {}
    for route in expected:
        if route.device not in tables:
            tables[route.device] = builder.routes(lab.layout.namespace(route.device))
        gateways = tables[route.device].get(route.destination)
        if not gateways or not gateways >= route.gateways:
            return route
    return None


def _require_birds(lab: Lab) -> None:
    for router in lab.config.lab.topology.routers:
        if router.asn and not node_processes.pid_of(lab.layout, router.name):
            raise LabError(
                f"bird of {router.name} has exited; its last lines:\n{node_files.last_lines(lab.layout, router.name, router.name)}"
            )
