"""Charts as SVG, one below the other. All text is escaped, and stays text. Pure. Source: SVG 1.1; XML 1.0, 2.2 (characters)."""

from __future__ import annotations

import html
import math
import re
from collections.abc import Callable, Sequence
from typing import NamedTuple

WIDTH = 900
LEFT = 64
RIGHT = 28
PLOT_HEIGHT = 130
# Told apart with any colour vision
BLUE = "#0072b2"
ORANGE = "#e69f00"
GREEN = "#009e73"
RED = "#d55e00"
GREY = "#8c8c8c"

LABEL_WIDTH = 330
CHARACTER_WIDTH = 7
OPENING = '<svg xmlns="http://www.w3.org/2000/svg" {size} role="img" font-family="sans-serif" font-size="12" fill="#222222">'
DRAWN_HERE = re.compile(OPENING.format(size=f'width="{WIDTH}" [^>]+').encode())
"""Matches the start of a picture's file"""


class Line(NamedTuple):
    """Steps: each point (x, y) holds until the next."""

    name: str
    colour: str
    points: Sequence[tuple[float, float]]


class Bar(NamedTuple):
    """A label, parts (amount, colour) side by side, and a text after them."""

    label: str
    parts: Sequence[tuple[float, str]]
    text: str


class Picture:
    """A white page that grows downwards."""

    def __init__(self, title: str) -> None:
        self._title, self._y = title, 32.0
        self._parts = [_text(LEFT, self._y, _cut(title, 85), 'font-size="17" font-weight="bold"')]

    def lines(self, heading: str, lines: Sequence[Line], ticks: Sequence[tuple[float, str]], end: float, *, percent: bool = False) -> None:
        """Add a chart whose x runs from 0 to `end`; ticks: (x, label)."""
        self._heading(heading, [(line.name, line.colour) for line in lines])
        highest = max((y for line in lines for _, y in line.points), default=0)
        top, bottom = max(highest, 1) if percent else 4 * round_step(max(highest / 4, 1)), self._y + PLOT_HEIGHT

        def x_of(x: float) -> float:
            return LEFT + x / (end or 1) * (WIDTH - LEFT - RIGHT)

        for value in (top * quarter / 4 for quarter in range(5)):
            y = bottom - value / top * PLOT_HEIGHT
            self._parts.append(f'<path d="M{LEFT} {y:.1f}H{WIDTH - RIGHT}" stroke="#e0e0e0"/>')
            self._parts.append(_text(LEFT - 6, y + 4, f"{value:.0%}" if percent else f"{value:,.0f}", 'text-anchor="end"'))
        self._parts += [_text(x_of(x), bottom + 16, label, 'text-anchor="middle"') for x, label in ticks]
        self._parts += [_steps(line, x_of, lambda y: bottom - y / top * PLOT_HEIGHT, end) for line in lines if line.points]
        self._y = bottom + 16

    def bars(self, heading: str, bars: Sequence[Bar], legend: Sequence[tuple[str, str]] = ()) -> None:
        """Add a chart of horizontal bars."""
        self._heading(heading, legend)
        scale = (WIDTH - LEFT - LABEL_WIDTH - RIGHT - 190) / (max((sum(a for a, _ in bar.parts) for bar in bars), default=0) or 1)
        for bar in bars:
            x = float(LEFT + LABEL_WIDTH)
            self._parts.append(_text(LEFT, self._y + 12, _cut(bar.label, LABEL_WIDTH // CHARACTER_WIDTH)))
            for amount, colour in (part for part in bar.parts if part[0]):
                self._parts.append(_box(x, self._y, width := max(amount * scale, 1), 15, colour))
                x += width
            self._parts.append(_text(x + 6, self._y + 12, bar.text))
            self._y += 21

    def __str__(self) -> str:
        """Return the file."""
        size = f'width="{WIDTH}" height="{self._y + 20:.0f}" viewBox="0 0 {WIDTH} {self._y + 20:.0f}"'
        head = OPENING.format(size=size)
        return "\n".join(
            (head, f"<title>{_escaped(self._title)}</title>", _box(0, 0, WIDTH, self._y + 20, "white"), *self._parts, "</svg>\n")
        )

    def _heading(self, heading: str, legend: Sequence[tuple[str, str]]) -> None:
        self._y += 34
        self._parts.append(_text(LEFT, self._y, heading, 'font-size="13" font-weight="bold"'))
        x = WIDTH - RIGHT - sum(len(name) * CHARACTER_WIDTH + 28 for name, _ in legend)
        for name, colour in legend:
            self._parts += [_box(x + 10, self._y - 10, 11, 11, colour), _text(x + 25, self._y, name)]
            x += len(name) * CHARACTER_WIDTH + 28
        self._y += 14


def round_step(least: float) -> float:
    """Return the smallest of 1, 2, 3, 5, 10, 20 and so on that is at least so much."""
    power = 10.0 ** math.floor(math.log10(least))
    return next(power * factor for factor in (1, 2, 3, 5, 10) if power * factor >= least)


def printable(text: str) -> str:
    """Return a user's text without what would steer a terminal, or is no character of XML."""
    return "".join(each if each.isprintable() else "\ufffd" for each in text)


def _steps(line: Line, x_of: Callable[[float], float], y_of: Callable[[float], float], end: float) -> str:
    steps = "".join(f"H{x_of(x):.1f}V{y_of(y):.1f}" for x, y in line.points[1:])
    path = f"M{x_of(line.points[0][0]):.1f} {y_of(line.points[0][1]):.1f}{steps}H{x_of(end or 1):.1f}"
    return f'<path d="{path}" fill="none" stroke="{line.colour}" stroke-width="1.6"/>'


def _box(x: float, y: float, width: float, height: float, colour: str) -> str:
    return f'<rect x="{x:.1f}" y="{y:.1f}" width="{width:.1f}" height="{height:.1f}" fill="{colour}"/>'


def _text(x: float, y: float, text: str, attributes: str = "") -> str:
    return f'<text x="{x:.1f}" y="{y:.1f}" {attributes}>{_escaped(text)}</text>'


def _escaped(text: str) -> str:
    return html.escape(printable(text))


def _cut(text: str, most: int) -> str:
    return text if len(text) <= most else f"{text[: most - 1]}…"
