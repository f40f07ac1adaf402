"""Repeats single rows of the performance page in the README."""

from __future__ import annotations

import re
from dataclasses import dataclass

HEADER = ("| workload | moorings | peer | peer's figure |", "| --- | ---: | --- | ---: |")
SUMMARY = re.compile(r"(?P<median>\S+) (?P<unit>.*)\((?P<lowest>\S+) to (?P<highest>\S+)\)")
"""As `rounds.summary` writes it"""


@dataclass(frozen=True)
class Headline:
    """A figure of the README: one workload, with one number for moorings and one for its peer."""

    title: str
    figure: str
    """The name of the row on the performance page"""
    shows_highest: bool = False
    """Whether the number is that of the highest round. The median would hide a rare outage."""

    def line(self, table: str) -> str:
        """Return the figure in a table of the performance page as a row, or as a list item if no peer was measured."""
        rows = [line[2:-2].split(" | ") for line in table.splitlines() if line.startswith("| ")]
        ((_name, value, compared, _ratio),) = (row for row in rows if row[0] == self.figure)
        if not compared:
            return f"- {self.title}: {self._number(value)}"
        peer, _, peer_value = compared.partition(": ")
        return f"| {self.title} | {self._number(value)} | {peer} | {self._number(peer_value)} |"

    def _number(self, cell: str) -> str:
        summary = SUMMARY.fullmatch(cell)
        if not summary:
            raise ValueError(f"{self.figure}: {cell!r} is not a median with its range")
        return f"{summary['highest' if self.shows_highest else 'median']} {summary['unit']}".strip()
