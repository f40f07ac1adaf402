"""Where cards and links go. Pure.

A block is a router, or a switch with the devices on it and the router of its rack or site. Blocks stand in rows by their distance
from the machine's switch, each above the middle of those it leads to; switches that lead nowhere share the last row.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from statistics import fmean

from moorings_labs.topology.model import Link, Topology

from .cards import NARROW, Card

PAGE_WIDTH = 1360
"""What the blocks of a row share, as long as each gets one column"""
PADDING = 12
GAP = 10
BLOCK_GAP = 24
ROW_GAP = 48
STUB = 16
WIRE_PITCH = 3
TITLE_HEIGHT = 18
Point = tuple[float, float]


@dataclass(frozen=True, slots=True)
class Box:
    """A rectangle."""

    x: float
    y: float
    width: float
    height: float

    @property
    def middle(self) -> float:
        """The x of its centre."""
        return self.x + self.width / 2

    @property
    def bottom(self) -> float:
        """The y of its lower edge."""
        return self.y + self.height


@dataclass(frozen=True, slots=True)
class Wire:
    """A link as an SVG path. label: where its text goes; None if a card has that text."""

    path: str
    label: Point | None = None


@dataclass(slots=True, eq=False)
class Block:
    """Cards that move together. Their boxes, and the wires of members to the switch, are relative to the block."""

    title: str = ""
    switch: Card | None = None
    router: Card | None = None
    members: list[Card] = field(default_factory=list)
    children: list[Block] = field(default_factory=list)
    row: int = 0
    x: float = 0
    y: float = 0
    width: float = 0
    height: float = 0
    boxes: dict[str, Box] = field(default_factory=dict)
    wires: dict[str, list[Point]] = field(default_factory=dict)

    @property
    def cards(self) -> list[Card]:
        """All cards of the block."""
        return [card for card in (self.router, self.switch, *self.members) if card]

    @property
    def has_frame(self) -> bool:
        """Whether it is more than a router."""
        return bool(self.switch or self.members)

    @property
    def is_flipped(self) -> bool:
        """Whether the switch is below its members, where it faces the routers."""
        return bool(self.children) and not self.row

    def box(self, name: str) -> Box:
        """Return where a card is in the picture."""
        box = self.boxes[name]
        return Box(self.x + box.x, self.y + box.y, box.width, box.height)


@dataclass(frozen=True, slots=True)
class Placement:
    """The whole picture. wires: by the name of the link."""

    blocks: Sequence[Block]
    wires: Mapping[str, Wire]
    width: float
    height: float


def place(topology: Topology, cards: Mapping[str, Card], simulated: Sequence[Card]) -> Placement:
    """Lay out a topology, and simulated nodes below it."""
    homes = _blocks_by_device(topology, cards)
    rows = _rows(topology, homes)
    if simulated:
        rows.append([Block("simulated nodes", members=list(simulated))])
    top: float = PADDING
    for row in rows:
        for block in row:
            _fill(block, PAGE_WIDTH * len(block.members) / max(1, sum(len(other.members) for other in row)))
            block.y = top
        downlinks = sum(len(block.children) for block in row)
        top += max(block.height for block in row) + (min(max(ROW_GAP, 7 * downlinks), 3 * ROW_GAP) if downlinks else BLOCK_GAP)
    for row in reversed(rows):
        _spread(row)
    blocks = [block for row in rows for block in row]
    shift = PADDING - min(block.x for block in blocks)
    for block in blocks:
        block.x += shift
    wires = {link.name: _wire(link, homes) for link in topology.links}
    return Placement(blocks, wires, max(block.x + block.width for block in blocks) + PADDING, top)


def _blocks_by_device(topology: Topology, cards: Mapping[str, Card]) -> dict[str, Block]:
    homes = {switch.name: Block(switch.rack or switch.site, cards[switch.name]) for switch in topology.of_kind("switch")}
    vacancies = {block.title: block for block in homes.values() if block.title}
    for router in topology.of_kind("router"):
        homes[router.name] = vacancies.pop(router.rack or router.site, Block())
        homes[router.name].router = cards[router.name]
    for device in (*topology.of_kind("machine"), *topology.of_kind("node", "host")):
        homes[device.name] = homes[topology.links_of(device.name)[0].peer(device.name).device]
        homes[device.name].members.append(cards[device.name])
    return homes


def _rows(topology: Topology, homes: Mapping[str, Block]) -> list[list[Block]]:
    neighbours = defaultdict(list)
    routers = {router.name for router in topology.of_kind("router")}
    for link in topology.links:
        if any(end.device in routers for end in link.ends):
            first, second = (homes[end.device] for end in link.ends)
            neighbours[first].append(second)
            neighbours[second].append(first)
    # Sorting by the path from the root keeps the blocks of one branch side by side.
    paths: dict[Block, tuple[int, ...]] = {}
    for root in (*(homes[machine.name] for machine in topology.of_kind("machine")), *homes.values()):
        queue = [] if root in paths else [root]
        paths.setdefault(root, (len(paths),))
        for block in queue:
            for neighbour in neighbours[block]:
                if neighbour not in paths:
                    paths[neighbour] = (*paths[block], len(paths))
                    neighbour.row = block.row + 1
                    queue.append(neighbour)
            block.children = [neighbour for neighbour in neighbours[block] if neighbour.row > block.row]
    last_row = max(1, *(block.row for block in paths))
    rows = defaultdict(list)
    for position, block in enumerate(sorted(paths, key=paths.__getitem__)):
        if position and block.switch and not block.children:
            block.row = last_row
        rows[block.row].append(block)
    return [rows[number] for number in sorted(rows)]


def _fill(block: Block, room: float) -> None:
    """Size a block and place its cards. Each member has a wire of its own, so that a fault can colour it."""
    if block.router and not block.has_frame:
        block.width = block.router.width
        block.height = block.router.height
        block.boxes[block.router.name] = Box(0, 0, block.width, block.height)
        return
    card_width = max((card.width for card in block.members), default=NARROW)
    depth = math.ceil(len(block.members) / max(1, round(room / (card_width + 3 * GAP))))
    columns = math.ceil(len(block.members) / depth) if depth else 1
    gutter = WIRE_PITCH * depth if block.switch and depth > 1 else 0
    pitch = gutter + card_width + GAP
    lane = 2 * GAP if block.row and block.children else 0
    block.width = columns * pitch - GAP + 2 * PADDING + lane
    top = PADDING + (TITLE_HEIGHT if block.title and not block.switch else 0)
    if block.router:
        block.boxes[block.router.name] = Box((block.width - block.router.width) / 2, top, block.router.width, block.router.height)
        top += block.router.height + 2 * PADDING
    if block.switch:
        block.boxes[block.switch.name] = Box(PADDING, top, block.width - 2 * PADDING, block.switch.height)
        top += block.switch.height
    ports = top
    for level in range(depth):
        top += GAP if level else STUB if block.switch else 0
        cards = block.members[level * columns : (level + 1) * columns]
        height = max(card.height for card in cards)
        for column, card in enumerate(cards):
            box = Box(PADDING + column * pitch + gutter, top, card_width, height)
            x = box.x - WIRE_PITCH * level - 1
            block.boxes[card.name] = box
            block.wires[card.name] = [(x, ports), (x, top + 13), (box.x, top + 13)] if level else [(box.middle, ports), (box.middle, top)]
        top += height
    block.height = top + PADDING
    if block.is_flipped:
        _flip(block)


def _flip(block: Block) -> None:
    block.boxes = {name: Box(box.x, block.height - box.bottom, box.width, box.height) for name, box in block.boxes.items()}
    block.wires = {name: [(x, block.height - y) for x, y in points] for name, points in block.wires.items()}


def _spread(row: Sequence[Block]) -> None:
    """Centre blocks above their children. Neighbours that would overlap move as one run (pool adjacent violators)."""
    runs: list[list[float]] = []
    offset = 0.0
    for block in row:
        middle = fmean([child.x + child.width / 2 for child in block.children] or [0])
        block.x = offset
        runs.append([middle - block.width / 2 - offset])
        while len(runs) > 1 and fmean(runs[-2]) > fmean(runs[-1]):
            runs[-2:] = [runs[-2] + runs[-1]]
        offset += block.width + (BLOCK_GAP if block.has_frame else NARROW)
    for block, shift in zip(row, (fmean(run) for run in runs for _ in run), strict=True):
        block.x += shift


def _wire(link: Link, homes: Mapping[str, Block]) -> Wire:
    names = sorted((end.device for end in link.ends), key=lambda name: homes[name].box(name).y)
    upper, lower = (homes[name] for name in names)
    start, end = (homes[name].box(name) for name in names)
    member = next((name for name in names if name in homes[name].wires), None)
    if member and upper is lower:
        return Wire("M" + "L".join(f"{upper.x + x:.0f} {upper.y + y:.0f}" for x, y in upper.wires[member]))
    if member:
        return _second_interface(member, link.peer(member).device, homes)
    x1 = _port(start, end)
    x2 = _port(end, start)
    if start.bottom > end.y:
        peak = start.y - ROW_GAP * 0.6
        path = f"M{x1:.0f} {start.y:.0f}C{x1:.0f} {peak:.0f} {x2:.0f} {peak:.0f} {x2:.0f} {end.y:.0f}"
        return Wire(path, ((x1 + x2) / 2, start.y - ROW_GAP * 0.45))
    y1 = start.bottom
    if upper.row and lower in upper.children and upper.switch and upper.switch.name == names[0]:
        x1 = start.x + start.width - GAP
        y1 = upper.y + upper.height
    y2 = end.y if lower.row <= upper.row + 1 else y1 + ROW_GAP * 0.8
    path = f"M{x1:.0f} {start.bottom:.0f}V{y1:.0f}L{x2:.0f} {y2:.0f}V{end.y:.0f}"
    # Off the middle, where the links of a fabric cross.
    share = 0.5 if x1 == x2 else 0.62
    label = (x1 + (x2 - x1) * share, y1 + (y2 - y1) * share) if y2 == end.y else (x2, (y2 + end.y) / 2)
    return Wire(path, label)


def _second_interface(member: str, switch: str, homes: Mapping[str, Block]) -> Wire:
    """Go around the cards: a straight line would seem to connect those that it passes."""
    home = homes[member]
    start = home.box(member)
    end = homes[switch].box(switch)
    below_row = max(block.y + block.height for block in homes.values() if block.row == home.row) + GAP
    lane = home.y - GAP / 2 if home.is_flipped else below_row
    right = end.x + end.width
    return Wire(f"M{start.x + start.width:.0f} {start.bottom - GAP:.0f}h5V{lane:.0f}H{right + 6:.0f}V{end.y + 13:.0f}H{right:.0f}")


def _port(box: Box, other: Box) -> float:
    """Return the x at which a link leaves a box. It leans towards the other end, so that links fan out."""
    reach = box.width / 2 - GAP
    distance = other.middle - box.middle
    return box.middle + max(-reach, min(reach, distance if box.width > 2 * NARROW else distance / 10))
