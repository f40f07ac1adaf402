"""Asks the kernel about the interfaces, routes, neighbours, rules and sockets of a lab's places. Source: ip(8), bridge(8), ss(8)."""

import json
import re
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from moorings_core.base import programs
from moorings_core.kernel.nftables.rule_trace import RuleEvent
from moorings_labs.endpoints import Endpoint
from moorings_labs.topology.model import Link, Topology

from .packets import Packet

COMMAND_SECONDS = 30


@dataclass(frozen=True, slots=True)
class Port:
    """An interface as it is now; the defaults describe one that is gone."""

    place: Endpoint
    name: str
    index: int = 0
    kind: str = ""
    mac: str = ""
    mtu: int = 0
    is_up: bool = False
    bridge: str = ""
    peer_index: int = 0


@dataclass(frozen=True, slots=True)
class Route:
    """The result of a route lookup; without an interface, `error` has the kernel's words."""

    interface: str = ""
    next_hop: str = ""
    is_local: bool = False
    error: str = ""


class NetworkState:
    """Each question is asked once."""

    def __init__(self, topology: Topology, places: Sequence[Endpoint]) -> None:
        self.topology = topology
        self.places = {str(place): place for place in places}
        self._results: dict[tuple[str, ...], programs.Result] = {}

    def ports(self, place: Endpoint) -> list[Port]:
        """Return a place's interfaces."""
        return [
            Port(
                place=place,
                name=link["ifname"],
                index=link["ifindex"],
                kind=link.get("linkinfo", {}).get("info_kind", ""),
                mac=link.get("address", ""),
                mtu=link["mtu"],
                is_up="LOWER_UP" in link["flags"],
                bridge=link.get("master", ""),
                peer_index=link.get("link_index", 0),
            )
            for link in self._json(place, "ip", "-details", "link")
        ]

    def port(self, place: Endpoint, key: str | int) -> Port:
        """Return an interface by name or index."""
        return next((port for port in self.ports(place) if key in (port.name, port.index)), Port(place, str(key)))

    def link(self, port: Port) -> Link | None:
        """Return the topology's link that ends in a port."""
        return next((link for link in self.topology.links_of(str(port.place)) if link.end(port.place.name).name == port.name), None)

    def peer(self, port: Port) -> Port | None:
        """Return the other end of a veth pair."""
        if link := self.link(port):
            end = link.peer(port.place.name)
            return self.port(self.places[end.device], end.name)
        if port.kind != "veth":
            return None
        neighbours = (place for place in self.places.values() if place.node == port.place.node and place != port.place)
        ends = (self.port(place, port.peer_index) for place in neighbours)
        return next((end for end in ends if end.peer_index == port.index), None)

    def owner(self, address: str) -> Endpoint | None:
        """Return the device or pod that has an address."""
        return next((place for place in self.places.values() if address in place.addresses), None)

    def route(self, place: Endpoint, address: str, packet: Packet | None = None, arrival: str = "") -> Route:
        """Return the route to an address; with a packet and the interface of its arrival, the one that forwarding takes."""
        words = ["route", "get", address]
        if packet and arrival:
            words += ["from", packet.source_ip, "iif", arrival, "ipproto", str(packet.protocol)]
            words += ["sport", str(packet.ports[0]), "dport", str(packet.ports[1])]
        for route in self._json(place, "ip", *words):
            return Route(route["dev"], route.get("gateway", address), route.get("type") == "local")
        return Route(error=self._run(place, "ip", "-json", *words).stderr.rpartition(":")[2].strip())

    def is_unresolved(self, place: Endpoint, route: Route) -> bool:
        """Whether ARP or neighbour discovery has asked for the next hop in vain."""
        entries = self._json(place, "ip", "neighbour", "show", route.next_hop, "dev", route.interface)
        return any(state in ("INCOMPLETE", "FAILED") for entry in entries for state in entry["state"])

    def tunnel_end(self, port: Port, mac: str) -> str:
        """Return the address to which a VXLAN device sends the frames for a MAC; "" if it has none."""
        entries = self._json(port.place, "bridge", "fdb", "show", "dev", port.name)
        return next((entry.get("dst", "") for entry in entries if entry["mac"] == mac), "")

    def has_udp_socket(self, place: Endpoint, packet: Packet) -> bool:
        """Whether an unconnected socket is bound to a packet's destination, or one is connected to its source."""
        port = packet.ports[1]
        addresses = (packet.destination, f"*:{port}", f"0.0.0.0:{port}" if packet.version == 4 else f"[::]:{port}")
        rows = [
            re.sub(r"\[::ffff:([\d.]+)\]|%[^:]+", r"\1", line).split()[3:5] for line in self._run(place, "ss", "-Huan").stdout.splitlines()
        ]
        return any(local in addresses and (remote.endswith("*") or remote == packet.source) for local, remote in rows)

    def rule(self, place: Endpoint, event: RuleEvent) -> str:
        """Return the text of an event's rule."""
        if not event.handle:
            return "policy drop"
        chain = ""
        table = ""
        for line in self._run(place, "nft", "--handle", "--stateless", "--terse", "list", "ruleset", event.family).stdout.splitlines():
            text, _, handle = line.strip().rpartition(" # handle ")
            if line.startswith("table "):
                table = line.split()[2]
            elif line.startswith("\tchain "):
                chain = line.split()[1]
            elif (table, chain, handle) == (event.table, event.chain, str(event.handle)):
                return text
        return f"handle {event.handle}"

    def _json(self, place: Endpoint, program: str, *words: str) -> Any:
        result = self._run(place, program, "-json", *words)
        return json.loads(result.stdout or "[]") if result.returncode == 0 else []

    def _run(self, place: Endpoint, *words: str) -> programs.Result:
        command = ("nsenter", f"--net={place.netns}", *words)
        if command not in self._results:
            self._results[command] = programs.run(command, timeout=COMMAND_SECONDS, check=False)
        return self._results[command]
