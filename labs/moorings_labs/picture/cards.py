"""What the box of each device says, and so how large it is. Pure."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, field

from moorings_core.ports.conditions import is_ready
from moorings_core.ports.links import LinkProperties
from moorings_core.swaps.backend_swap import status_of
from moorings_labs.topology.model import Device

from .scene import PodView, Scene, Tone, other_side

LINE_HEIGHT = 15
TITLE_HEIGHT = 26
NARROW = 132
WIDE = 184
MAX_DETAILED_NODES = 12
"""With more nodes, pods are dots without names"""
MAX_NAMED_PODS = 6
MAX_UNWIRED_NODES = 200


@dataclass(frozen=True, slots=True)
class Line:
    """A line of a card: a dot for each of the pods, then the text."""

    text: str
    tone: Tone = Tone.MUTED
    pods: Sequence[PodView] = ()


@dataclass(slots=True)
class Card:
    """A device's box. states: classes of the style sheet."""

    name: str
    kind: str
    width: int = NARROW
    lines: list[Line] = field(default_factory=list)
    states: list[str] = field(default_factory=list)

    @property
    def height(self) -> int:
        """In pixels."""
        return TITLE_HEIGHT + LINE_HEIGHT * len(self.lines)


def of_device(scene: Scene, device: Device) -> Card:
    """Return the card of a device of the topology."""
    card = Card(device.name, device.kind)
    if device.kind == "router":
        card.lines.append(Line((f"AS {device.asn}" if device.asn else "static routes") + (", NAT" if device.nat else "")))
    elif device.kind != "switch":
        _add_interfaces(card, scene)
        _add_node_state(card, scene)
    for fault in scene.faults:
        is_target = device.name in fault.devices and fault.target_type not in ("link", "pods")
        if is_target or device.name in fault.peer_devices:
            card.lines.append(Line(f"{fault.id} {fault.kind}", Tone.BAD))
            if fault.options.peer:
                card.lines.append(Line(other_side(fault, is_target=is_target), Tone.BAD))
            card.states.append("faulty")
    return card


def without_links(scene: Scene) -> list[Card]:
    """Return the cards of simulated nodes: one for each Node, or for each group of the file if the API was not read."""
    if not scene.nodes:
        return [Card(f"{group.names[0]} …", "node", lines=[Line(f"{group.count:,} in all")]) for group in scene.config.lab.simulated]
    names = sorted(scene.nodes.keys() - {device.name for device in scene.topology.devices}, key=_natural_order)
    shown = set(sorted(names, key=lambda name: is_ready(scene.nodes[name]))[:MAX_UNWIRED_NODES])
    cards = [Card(name, "node") for name in names if name in shown]
    for card in cards:
        _add_node_state(card, scene)
    if len(names) > len(shown):
        cards.append(Card(f"{len(names) - len(shown):,} more", "host"))
    return cards


def property_texts(properties: LinkProperties) -> list[str]:
    """Return a short text for each property that is set."""
    return str(properties).split(", ") if properties != LinkProperties() else []


def _add_interfaces(card: Card, scene: Scene) -> None:
    for position, link in enumerate(scene.topology.links_of(card.name)):
        end = link.end(card.name)
        if position:
            card.lines.append(Line(f"{end.name}: {link.peer(card.name).device}"))
        if scene.has_addresses and end.ips:
            card.lines.append(Line(end.ips[0]))
        card.lines += [Line(text, Tone.INFO) for text in property_texts(link.properties)]
        faults = [fault for fault in scene.faults if fault.target_type == "link" and link.name in fault.links]
        card.lines += [Line(f"{fault.id} {fault.kind}", Tone.BAD) for fault in faults]


def _add_node_state(card: Card, scene: Scene) -> None:
    node = scene.nodes.get(card.name)
    if card.name in scene.powered_off:
        card.lines.append(Line("powered off", Tone.BAD))
        card.states.append("off")
    elif node and not is_ready(node):
        card.lines.append(Line("NotReady", Tone.BAD))
        card.states.append("unready")
    if node is None:
        return
    if node.get("spec", {}).get("unschedulable"):
        card.lines.append(Line("cordoned", Tone.BUSY))
    pods = scene.pods_by_node.get(card.name, [])
    if len(scene.nodes) <= MAX_DETAILED_NODES:
        card.width = WIDE
        card.lines += [Line(pod.name, pods=[pod]) for pod in pods[:MAX_NAMED_PODS]]
        pods = pods[MAX_NAMED_PODS:]
    if pods:
        dots = len(pods) if len(pods) <= 10 else 7
        card.lines.append(Line(f"+{len(pods) - dots}" if len(pods) > dots else "", pods=pods[:dots]))
    for swap in scene.running_swaps:
        if state := status_of(swap).get("nodeStates", {}).get(card.name):
            tone = Tone.BAD if ": failed" in state else Tone.INFO if state.endswith(": done") else Tone.BUSY
            card.lines.append(Line(state, tone))
            card.states.append(f"swap-{tone}")


def _natural_order(name: str) -> str:
    return re.sub(r"\d+", lambda number: number[0].zfill(9), name)
