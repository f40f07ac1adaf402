"""A scene as SVG. Pure. All text is monospaced, so its width is known without a font."""

from collections.abc import Iterator
from xml.etree.ElementTree import Element, indent, tostring

from moorings_labs.topology.model import Link

from . import cards
from .cards import LINE_HEIGHT, Card, Line
from .markup import asset, shorten, tag
from .placement import PADDING, PAGE_WIDTH, Block, Box, Wire, place
from .scene import Scene

CHARACTER_WIDTH = 6.62
TITLE_CHARACTER_WIDTH = 7.23
INSET = 8
DOT_PITCH = 11
MAX_TOOLTIP = 1000


def document(scene: Scene) -> str:
    """Return an SVG file."""
    picture = draw(scene)
    picture.set("xmlns", "http://www.w3.org/2000/svg")
    picture.insert(0, tag("style", asset("topology.css")))
    indent(picture, space="")
    return tostring(picture).decode() + "\n"


def draw(scene: Scene) -> Element:
    """Return the picture for a page that has the style sheet."""
    topology = scene.topology
    placement = place(topology, {device.name: cards.of_device(scene, device) for device in topology.devices}, cards.without_links(scene))
    return tag(
        "svg",
        tag("rect", css="paper", width="100%", height="100%"),
        *(_frame(block) for block in placement.blocks if block.has_frame),
        *(_link(scene, link, placement.wires[link.name]) for link in topology.links),
        *(_card(card, block.box(card.name)) for block in placement.blocks for card in block.cards),
        *(_label(scene, link, placement.wires[link.name], placement.width) for link in topology.links),
        css="topology" if placement.width < 1.5 * PAGE_WIDTH else "topology oversize",
        viewBox=f"0 0 {placement.width:.0f} {placement.height:.0f}",
        width=round(placement.width),
        height=round(placement.height),
        role="img",
        aria_label=f"Topology of {scene.name}",
    )


def _frame(block: Block) -> Element:
    title = None if block.switch else tag("text", block.title, x=block.x + PADDING, y=block.y + 19, css="muted")
    return tag("g", tag("rect", x=block.x, y=block.y, width=block.width, height=block.height, rx=10), title, css="frame")


def _link(scene: Scene, link: Link, wire: Wire) -> Element:
    faults = [fault for fault in scene.faults if link.name in fault.links and fault.target_type != "pods"]
    ends = [" ".join((end.device, end.name, *(end.addresses if scene.has_addresses else ()))) for end in link.ends]
    properties = cards.property_texts(link.properties)
    states = {
        "link": True,
        "shaped": bool(properties),
        "faulty": bool(faults),
        "down": any(fault.kind == "link-down" for fault in faults) or any(end.device in scene.powered_off for end in link.ends),
    }
    css = " ".join(state for state, holds in states.items() if holds)
    return tag("path", _tooltip(*ends, *properties, *map(str, faults)), d=wire.path, css=css, data_link=link.name)


def _label(scene: Scene, link: Link, wire: Wire, picture_width: float) -> Element | None:
    faults = [f"{fault.id} {fault.kind}" for fault in scene.faults if fault.target_type == "link" and link.name in fault.links]
    text = ", ".join([*faults, *cards.property_texts(link.properties)])
    if not text or wire.label is None:
        return None
    text = shorten(text, int((picture_width - INSET) / CHARACTER_WIDTH))
    x, y = wire.label
    width = len(text) * CHARACTER_WIDTH + INSET
    left = max(0, min(x - width / 2, picture_width - width))
    caption = tag("text", text, x=left + INSET / 2, y=y + 4, css="bad" if faults else "info")
    return tag("g", tag("rect", x=left, y=y - 8, width=width, height=16, rx=4), caption, css="label")


def _card(card: Card, box: Box) -> Element:
    room = box.width - 2 * INSET
    has_room_for_kind = (len(card.name) + len(card.kind) + 1) * TITLE_CHARACTER_WIDTH <= room
    shows_kind = has_room_for_kind and card.kind not in ("node", card.name)
    return tag(
        "g",
        _tooltip(f"{card.kind} {card.name}", *(line.text for line in card.lines)),
        tag("rect", width=box.width, height=box.height, rx=12 if card.kind == "router" else 4),
        tag("text", shorten(card.name, int(room / TITLE_CHARACTER_WIDTH)), x=INSET, y=17, css="name"),
        tag("text", card.kind, x=box.width - INSET, y=17, css="kind") if shows_kind else None,
        *(part for number, line in enumerate(card.lines, 1) for part in _line(line, 17 + number * LINE_HEIGHT, room)),
        css=" ".join(["card", card.kind, *card.states]),
        transform=f"translate({box.x:.0f} {box.y:.0f})",
        data_device=card.name,
    )


def _line(line: Line, y: float, room: float) -> Iterator[Element]:
    for number, pod in enumerate(line.pods):
        tooltip = _tooltip(pod.name, pod.status, pod.address)
        yield tag("circle", tooltip, cx=INSET + 4 + number * DOT_PITCH, cy=y - 4, r=4, css=f"pod {pod.tone}", data_pod=pod.name)
    offset = len(line.pods) * DOT_PITCH + 2 if line.pods else 0
    if line.text:
        text = shorten(line.text, int((room + INSET / 2 - offset) / CHARACTER_WIDTH))
        yield tag("text", text, x=INSET + offset, y=y, css="" if line.pods else line.tone)


def _tooltip(*lines: str) -> Element:
    return tag("title", shorten("\n".join(filter(None, lines)), MAX_TOOLTIP))
