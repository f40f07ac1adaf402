"""Published ports of a lab: reads them from the cluster file and `up -p`, and configures the port forwarder.

The forwarder is one process alongside the nodes, with a directory and a cgroup as if it were a node: `down` ends it like the others.
"""

import errno
import json
import os
import signal
import socket
import sys
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any

from moorings_core.base import atomic_files
from moorings_core.base.polling import poll
from moorings_core.config import published_ports
from moorings_core.ports.cluster import LabNode, PublishedPort
from moorings_core.ports.errors import MooringsError
from moorings_labs.layout import Layout, State
from moorings_labs.node import node_processes
from moorings_labs.rootless import mode as rootless
from moorings_labs.rootless import outside

FORWARDER = ".ports"
"""No node can have this name"""
PROGRAM = Path(__file__).parents[1] / "networking" / "forwarder.py"
OPEN_SECONDS = 20.0
POLL_SECONDS = 0.01


class PortTaken(MooringsError):
    """A port of the machine can't be opened; the text says which and why. Nothing was made for it."""


class BadPort(MooringsError):
    """Ports are published twice or for a node that is not there."""

    exit_code = 2


def ports_of_lab(layout: Layout, configured: Sequence[LabNode], added: Iterable[PublishedPort] = ()) -> list[PublishedPort]:
    """Return all ports of a lab: those of its nodes' configuration, those that `up -p` gave it, and new ones. Raises BadPort."""
    file = layout.root / "ports.json"
    names = [node.name for node in configured]
    known = [published_ports.parse(text) for text in json.loads(file.read_text())] if file.exists() else []
    there = [port for port in known if port.node in ("", *names)]  # those of a node that was removed went with it
    return check([*of_nodes(configured), *dict.fromkeys([*there, *added])], names)


def of_nodes(configured: Sequence[LabNode]) -> list[PublishedPort]:
    """Return the ports that a cluster file publishes."""
    return [PublishedPort(p.host_port, p.node_port, p.protocol, p.host_ip, node.name) for node in configured for p in node.ports]


def check(ports: list[PublishedPort], names: Sequence[str]) -> list[PublishedPort]:
    """Return ports that can be published together. Raises BadPort."""
    seen: dict[tuple[str, str, int], PublishedPort] = {}
    for port in ports:
        if port.node and port.node not in names:
            raise BadPort(f"port {published_ports.written(port)}: there is no node {port.node!r}; the lab has {', '.join(names)}")
        other = seen.setdefault((port.protocol, port.host_ip, port.host_port), port)
        if other is not port:
            raise BadPort(f"ports {published_ports.written(other)} and {published_ports.written(port)} use the same port of this machine")
    return ports


def plan(ports: Iterable[PublishedPort], configured: Sequence[LabNode], state: State, api: Sequence[PublishedPort] = ()) -> str:
    """Return the forwarder's configuration. api: those of the ports that lead to whichever server is ready."""
    addresses = dict(state.nodes)
    any_node = [addresses[node.name] for node in configured if "node" in node.roles and node.name in addresses]
    servers = [addresses[node.name] for node in configured if "server" in node.roles and node.name in addresses]
    entries = []
    for port in ports:
        targets = [addresses[port.node]] if port.node else any_node
        probe = {"probe": "/readyz"} if port in api and len(servers) > 1 else {}
        leads = [[address, port.node_port] for address in (servers if probe else targets)]
        entries.append({"protocol": port.protocol, "ip": port.host_ip, "port": port.host_port, "targets": leads, **probe})
    return json.dumps(entries, indent=1)


def probe(layout: Layout, ports: Iterable[PublishedPort]) -> None:
    """Raise PortTaken where another program has a port, or the machine lacks the address."""
    report = _done(layout)
    own = {(entry["protocol"], entry["ip"], entry["port"]) for entry in json.loads(report.get("text", "[]"))}
    running = bool(node_processes.pid_of(layout, FORWARDER))
    for port in ports:
        place = f"{port.host_ip}:{port.host_port}/{port.protocol}"
        if running and (port.protocol, port.host_ip, port.host_port) in own and place not in report.get("problems", ()):
            continue
        kind = socket.SOCK_STREAM if port.protocol == "tcp" else socket.SOCK_DGRAM
        try:
            outside.bound_socket(port.host_ip, port.host_port, kind).close()
        except OSError as error:
            raise _taken(place, error.errno, error.strerror or str(error)) from error


def save(layout: Layout, added: Iterable[PublishedPort]) -> None:
    """Keep what `up -p` gave, for the next `up`."""
    file = layout.root / "ports.json"
    known = json.loads(file.read_text()) if file.exists() else []
    atomic_files.write(file, json.dumps(list(dict.fromkeys([*known, *map(published_ports.written, added)]))).encode())


def publish(layout: Layout, text: str) -> None:
    """Make the forwarder do what a plan says, and return when the ports are open. Raises PortTaken. Blocks."""
    root = layout.node_root(FORWARDER)
    running = node_processes.pid_of(layout, FORWARDER)
    if not running and text == "[]":
        return
    if running and _done(layout) == {"text": text, "problems": {}}:
        return
    (root / "logs").mkdir(parents=True, exist_ok=True)
    _file(layout).with_suffix(".json.done").unlink(missing_ok=True)
    atomic_files.write(_file(layout), text.encode())
    if running:
        os.kill(running, signal.SIGHUP)
    else:
        program = ["-P", "-m", "moorings_labs.networking.rootless_forwarder"] if rootless.is_active() else ["-I", "-S", str(PROGRAM)]
        command = [sys.executable, *program, str(_file(layout))]
        node_processes.start_beside_nodes(layout, FORWARDER, command, first=True)  # it may carry the API, and busy servers would starve it
    poll(lambda: _done(layout).get("text") == text or not node_processes.pid_of(layout, FORWARDER), OPEN_SECONDS, POLL_SECONDS)
    if (done := _done(layout)).get("text") != text:
        raise PortTaken(f"published ports are not open after {OPEN_SECONDS:g} s: see {root / 'logs' / 'ports.log'}")
    for place, reason in done["problems"].items():
        raise _taken(place, 0, reason)


def _file(layout: Layout) -> Path:
    return layout.node_root(FORWARDER) / "ports.json"


def _done(layout: Layout) -> dict[str, Any]:
    try:
        found: dict[str, Any] = json.loads(_file(layout).with_suffix(".json.done").read_text())
    except FileNotFoundError:
        return {}
    return found


def _taken(place: str, number: int | None, reason: str | None) -> PortTaken:
    busy = number == errno.EADDRINUSE or reason == os.strerror(errno.EADDRINUSE)
    hint = "another program or lab listens there: stop it or publish another port" if busy else "choose an address of this machine"
    if number == errno.EACCES:
        hint = "ports below net.ipv4.ip_unprivileged_port_start need real root"
    return PortTaken(f"port {place} of this machine cannot be published: {reason}; {hint}")
