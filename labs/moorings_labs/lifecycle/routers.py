"""Starts a lab's routers, and enters them. A router is a network namespace; with BGP it has a bird, in a cgroup as if it were a node."""

import re
from collections.abc import Sequence
from pathlib import Path

from moorings_core.base import atomic_files, programs
from moorings_core.kernel.nftables import libnftables
from moorings_core.network.bird.daemon import program
from moorings_labs.lab import Lab, LabError
from moorings_labs.layout import Layout
from moorings_labs.networking import network, router_configuration
from moorings_labs.node import node_processes
from moorings_labs.topology.model import Device
from moorings_labs.topology.routing import Routing


def start(lab: Lab) -> None:
    """Start what does not run on routers that are wired. Raises NetworkError. Blocks."""
    layout = lab.layout
    topology = lab.topology
    routing = Routing(layout, topology)
    for router in topology.of_kind("router"):
        if router.nat:
            libnftables.run_sync(router_configuration.NAT_RULES, netns=router.netns)
        if router.asn and not node_processes.pid_of(layout, router.name):
            _start_bird(layout, router, router_configuration.bird_configuration(topology, routing, router))


def unconverged_marker(layout: Layout) -> Path:
    """Return the file that exists from the start of a bird until its routes have been seen."""
    return layout.run / "unconverged"


def command_in(layout: Layout, device: Device, words: Sequence[str]) -> tuple[list[str], list[str]]:
    """Return the words that enter a router or switch, and the command to run there; birdc gets the router's socket. Raises LabError."""
    if not network.exists(device):
        raise LabError(f"{device.name} is not running: `moorings up {layout.name}`")
    if words[0] == "birdc":
        if not device.asn:
            raise LabError(f"{device.name} does not speak BGP; `ip route` shows its routes")
        words = [program("birdc"), "-s", str(_control_socket(layout, device)), *words[1:]]
    return ["ip", "netns", "exec", device.namespace], list(words)


def hold_timers(layout: Layout, router: Device, timeout: float) -> dict[str, float]:
    """Return the seconds that each session with another router has left, by its name. A bird that does not answer has none. Blocks."""
    question = f'show protocols all "{router_configuration.ROUTER_SESSIONS}"'
    command = [program("birdc"), "-s", str(_control_socket(layout, router)), question]
    try:
        answer = programs.run(command, timeout=timeout, check=False).stdout
    except programs.ProgramTimeout:
        return {}
    sessions = re.finditer(r"^(\S+) +BGP .*\n(?: .*\n)*? +Hold timer: +([\d.]+)/", answer, re.MULTILINE)
    return {session[1]: float(session[2]) for session in sessions}


def _control_socket(layout: Layout, router: Device) -> Path:
    return layout.run / f"as{router.asn}.ctl"


def _start_bird(layout: Layout, router: Device, configuration: str) -> None:
    node_processes.end_unknown(layout, router.name)
    file = layout.node_root(router.name) / "bird.conf"
    for directory in (file.parent, layout.run):
        directory.mkdir(parents=True, exist_ok=True)
    atomic_files.write(file, configuration.encode())
    unconverged_marker(layout).touch()
    bird = [program("bird"), "-f", "-c", str(file), "-s", str(_control_socket(layout, router))]
    # A busy server has priority, and must not make a router miss its hold time or BFD's.
    node_processes.start_beside_nodes(layout, router.name, ["nsenter", f"--net={router.netns}", *bird], first=True)
