"""Sums up rows of the performance page in one row of the README."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass

HEADER = ("| figure | moorings | peer | moorings / peer |", "| --- | ---: | --- | ---: |")
SUMMARY = re.compile(r"(?P<median>\S+) (?P<unit>.*)\((?P<lowest>\S+) to (?P<highest>\S+)\)")
"""As `rounds.summary` writes it"""


@dataclass(frozen=True)
class Headline:
    """A row of the README, which shows the range of several figures with the same unit and peer."""

    title: str
    pattern: str
    """Matches the whole names of the figures"""
    spans_rounds: bool = False
    """Whether the range is that of all rounds. That of the medians would hide a rare outage."""

    def covers(self, figure: str) -> bool:
        """Whether a figure of this name belongs to the row."""
        return re.fullmatch(self.pattern, figure) is not None

    def row(self, table: str) -> str:
        """Return the row for a table of the performance page."""
        rows = [line[2:-2].split(" | ") for line in table.splitlines() if line.startswith("| ")]
        _names, values, peers, ratios = zip(*(row for row in rows if self.covers(row[0])), strict=True)
        peer = peers[0].partition(": ")[0]
        return f"| {self.title} | {self._range(values)} | {peer} | {self._range(ratios)} |"

    def _range(self, cells: Sequence[str]) -> str:
        summaries = [summary for summary in map(SUMMARY.fullmatch, cells) if summary]
        if not summaries:
            return ""
        parts = ("lowest", "highest") if self.spans_rounds else ("median",)
        numbers = sorted({summary[part] for summary in summaries for part in parts}, key=lambda text: float(text.replace(",", "")))
        span = f"{numbers[0]} to {numbers[-1]}" if len(numbers) > 1 else numbers[0]
        return f"{span} {summaries[0]['unit']}".strip()
