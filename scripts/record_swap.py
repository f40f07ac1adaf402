"""Swaps the pod network of a new lab under load, and prints the terminal session as an animated SVG. Needs root.

The text and the times are those of the run. Nothing is printed if a command or a request fails.
"""

from __future__ import annotations

import shlex
import subprocess
import sys
import time
from dataclasses import dataclass
from html import escape

from moorings_labs.bundled.bundled_files import place
from moorings_labs.cluster import Cluster
from moorings_labs.pytest_plugin import temporary_lab

CLUSTER = "lab: {profile: default}"
RATE = 200
COLUMNS = 80
FONT_SIZE = 13
CHARACTER_WIDTH = 7.9
LINE_HEIGHT = 18
MARGIN = 14
FINAL_SECONDS = 12
"""For how long the last picture stays before the recording starts again"""
COLOURS = {"$": "#7ee787", "#": "#8b949e"}
"""By a line's first character"""


@dataclass(frozen=True, slots=True)
class Line:
    seconds: float
    text: str


class Session:
    """The lines of a terminal, each with the time at which it appeared."""

    def __init__(self) -> None:
        self.lines: list[Line] = []
        self._start = time.monotonic()

    def show(self, text: str) -> None:
        """Add a line now. A long one wraps as on a terminal."""
        seconds = time.monotonic() - self._start
        self.lines += [Line(seconds, text[start : start + COLUMNS]) for start in range(0, len(text), COLUMNS)]

    def run(self, lab: Cluster, words: str) -> None:
        """Show a command of moorings and its output. Raises CalledProcessError."""
        self.show(f"$ moorings {words}")
        command = [sys.executable, "-m", "moorings_core.cli", *shlex.split(words), "--name", lab.name]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
            for line in process.stdout or ():
                self.show(line.rstrip())
        if process.returncode:
            raise subprocess.CalledProcessError(process.returncode, command)


def record() -> list[Line]:
    """Return the lines of a session."""
    with temporary_lab(CLUSTER) as lab:
        lab.kubectl("apply", "-f", str(place("examples") / "hello"))
        lab.kubectl("rollout", "status", "deployment/hello", timeout=180)
        with lab.load("http://hello/", source="node-1", rate=RATE) as load:
            session = Session()
            session.show(f"# three nodes; a client sends {RATE} requests per second to a Service")
            session.run(lab, "swap network routed")
        if load.failed or not load.held_rate:
            sys.exit(f"{load.failed} requests failed, and {load.report.skipped} were skipped")
        session.show(f"# the client: {load.sent} requests, {load.failed} failed, longest gap {load.longest_gap * 1000:.0f} ms")
    return session.lines


def svg(lines: list[Line]) -> str:
    """Return a picture in which the lines appear at their times. Without animations, it shows all of them."""
    width = round(COLUMNS * CHARACTER_WIDTH) + 2 * MARGIN
    height = len(lines) * LINE_HEIGHT + 2 * MARGIN
    period = lines[-1].seconds + FINAL_SECONDS
    rules = [
        f"text {{ font: {FONT_SIZE}px monospace; white-space: pre; animation: {period:.2f}s step-end infinite }}",
        "@media (prefers-reduced-motion) { text { animation: none !important } }",
    ]
    texts = []
    for number, line in enumerate(lines):
        rules.append(f"@keyframes line{number} {{ 0% {{ opacity: 0 }} {line.seconds / period:.2%} {{ opacity: 1 }} }}")
        baseline = MARGIN + number * LINE_HEIGHT + FONT_SIZE
        colour = COLOURS.get(line.text[0], "#e6edf3")
        texts.append(f'<text x="{MARGIN}" y="{baseline}" fill="{colour}" style="animation-name: line{number}">{escape(line.text)}</text>')
    return "\n".join(
        [
            f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}">',
            "<style>",
            *rules,
            "</style>",
            '<rect width="100%" height="100%" rx="6" fill="#161b22"/>',
            *texts,
            "</svg>",
        ]
    )


if __name__ == "__main__":
    print(svg(record()))
