"""Print what one change costs in microseconds of CPU, at several sizes of a cluster: of each row the change that grows most."""

from __future__ import annotations

import argparse
import asyncio
import logging
import re
import sys

from . import table
from .cluster import Size
from .meter import Meter, WorkMeter

SIZES = "100/1000,1000/10000,5000/100000"
FLOOR, GROWS = 20.0, 3.0
"""Processor caches alone make a step up to twice as slow among 100,000 pods"""


def sizes(text: str) -> list[Size]:
    """Parse NODES/PODS,NODES/PODS. Raises ArgumentTypeError."""
    found = [re.fullmatch(r"(\d+)/(\d+)", part) for part in text.split(",")]
    if not all(each and 25 <= int(each[1]) <= 30_000 and 10 * int(each[1]) <= int(each[2]) <= 100 * int(each[1]) for each in found):
        raise argparse.ArgumentTypeError(f"expected NODES/PODS,... with 25 to 30,000 nodes of 10 to 100 pods each, got {text!r}")
    return [Size(int(each[1]), int(each[2])) for each in found]


def main() -> None:
    """Print the table, as Markdown."""
    parser = argparse.ArgumentParser("python -m tests.bench.growth", description=__doc__)
    parser.add_argument("rows", nargs="?", default="", type=re.compile, help="a regular expression for the names of rows; default: all")
    parser.add_argument("--sizes", type=sizes, default=SIZES, help=f"NODES/PODS,...; default: {SIZES}")
    parser.add_argument("--changes", action="store_true", help="a line for every change")
    parser.add_argument("--steps", action="store_true", help="count lines of Python and words of memory instead of time")
    options = parser.parse_args()
    chosen = table.rows(options.rows.pattern)
    if not chosen:
        parser.error(f"no row matches; there are: {', '.join(table.rows())}")
    logging.getLogger().addHandler(logging.NullHandler())  # some rows cause warnings, which would bury the table
    measured = []
    for size in options.sizes:
        print(f"measuring {size} ...", file=sys.stderr)
        measured.append(asyncio.run(table.measure(size, chosen, WorkMeter if options.steps else Meter)))
    print(f"| nodes / pods | change | {' | '.join(map(str, options.sizes))} | growth |\n|{' --- |' * (len(measured) + 3)}")
    for row in chosen:
        lines = list(table.lines(row, measured))
        for line in lines if options.changes else [max(lines, key=_rank)]:
            verdict = f"**{line.growth(FLOOR):.0f} x**" if line.growth(FLOOR) > GROWS else "flat"
            change = line.change if any(line.costs) or options.changes else "none reaches it"
            print(f"| {row} | {change} | {' | '.join(f'{cost:,.0f}' for cost in line.costs)} | {verdict} |")


def _rank(line: table.Line) -> tuple[bool, float]:
    """Of a flat row the most expensive change is shown."""
    return line.growth(FLOOR) > GROWS, line.costs[-1]


if __name__ == "__main__":
    main()
