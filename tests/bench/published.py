"""The benchmarks whose figures are published, and how they get into the performance page and the README."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from . import headlines
from .headlines import Headline
from .rounds import PUBLISHED_ROUNDS, Comparison

ROOT = Path(__file__).parents[2]
PAGE = ROOT / "docs" / "reference" / "performance.md"
README = ROOT / "README.md"
README_MARK = "written by make bench"
END = "<!-- end of figures -->"
HEADER = ("| figure | moorings: median (range) | peer | moorings / peer |", "| --- | ---: | ---: | ---: |")
MEASURED = re.compile(r"^Measured on \S+ by `[^`]*` in \d+ rounds\. (Machine: .*)$", re.MULTILINE)


@dataclass(frozen=True)
class Benchmark:
    """command: the module after `bench_`, and its arguments. seconds: about how long it takes on two idle cores.

    headlines: its rows in the README. upstream: the programs that it needs of scripts/upstream.sh.
    """

    name: str
    command: str
    seconds: int
    headlines: tuple[Headline, ...] = ()
    upstream: tuple[str, ...] = ()


SWAPS = (
    Headline("Requests lost in a network swap, worst round", "Network swap, `vxlan` and `routed`: lost requests", shows_highest=True),
    Headline("Requests lost in a storage swap, worst round", "Storage swap, `image` and `btrfs`: lost requests", shows_highest=True),
)
TRAFFIC = (
    Headline("TCP through a Service, over `vxlan`", "TCP through a Service to another node, `vxlan`"),
    Headline("New connections on that path", "new connections through a Service to another node, `vxlan`"),
)
GATEWAY = (Headline("HTTPS requests through the gateway", "Gateway, no annotations"),)
WRITES = (Headline("Synced writes of 4 KiB into an `image` volume", "`image` on XFS: synced writes of 4 KiB"),)
REQUESTS = (Headline("API reads of a ConfigMap", "API GETs"), Headline("API creates of a ConfigMap", "API creates"))

PUBLISHED = (
    Benchmark("pauses", "swap_pauses", 150, SWAPS),
    Benchmark("transports", "reference vxlan wireguard routed", 75, TRAFFIC, upstream=("kube-proxy",)),
    Benchmark("short-cut", "reference vxlan routed --cpu --short-cut", 50, upstream=("kube-proxy",)),
    Benchmark("storage", "storage", 35, WRITES),
    Benchmark("lab", "lab", 80),
    Benchmark("api", "api", 60, REQUESTS, upstream=("kube-apiserver", "etcd")),
    Benchmark("api-release", "api --release", 60),
    Benchmark("simulated", "rollout simulated", 240),
    Benchmark("kwok", "rollout kwok --nodes 500 --replicas 1000", 90, upstream=("kwok",)),
    Benchmark("gateway", "gateway rates", 80, GATEWAY),
    Benchmark("policies", "policies", 45),
    Benchmark("flows", "flows", 15),
    Benchmark("egress", "egress_failover", 40),
)


class NotPublishable(Exception):
    """The figures or the page are not as they have to be."""


def with_figures(page: str, benchmark: Benchmark, comparisons: Sequence[Comparison], day: str, machine: str) -> str:
    """Return the performance page with a benchmark's table replaced. Raises NotPublishable."""
    rounds = min((len(comparison.values) for comparison in comparisons), default=0)
    if rounds < PUBLISHED_ROUNDS:
        raise NotPublishable(f"{benchmark.name} has {rounds} rounds, and a published figure needs {PUBLISHED_ROUNDS}")
    names = [comparison.name for comparison in comparisons]
    if missing := [headline.title for headline in benchmark.headlines if headline.figure not in names]:
        raise NotPublishable(f"{benchmark.name} has not reported: {', '.join(sorted(missing))}")
    rows = [f"| {' | '.join((comparison.name, *comparison.cells()))} |" for comparison in comparisons]
    note = f"Measured on {day} by `python -m tests.bench {benchmark.name}` in {rounds} rounds. Machine: {machine}"
    return _replaced(page, benchmark.name, [*HEADER, *rows, "", note])


def with_headlines(readme: str, page: str) -> str:
    """Return the README with its figures taken from the performance page. Raises NotPublishable."""
    lines: list[str] = []
    machines: list[str] = []
    for benchmark in (benchmark for benchmark in PUBLISHED if benchmark.headlines):
        block = _split(page, benchmark.name)[1]
        lines += [headline.line(block) for headline in benchmark.headlines]
        machines += MEASURED.findall(block)
    note = " ".join(["Measured by `make bench`.", *dict.fromkeys(machines)])
    rows = [line for line in lines if line.startswith("|")]
    without_peer = [line for line in lines if line not in rows]
    return _replaced(readme, README_MARK, [*headlines.HEADER, *rows, "", *without_peer, "", note])


def _replaced(text: str, mark: str, lines: Sequence[str]) -> str:
    before, _, after = _split(text, mark)
    return "\n".join((before, *lines, after))


def _split(text: str, mark: str) -> tuple[str, str, str]:
    """Return the text up to a block of figures, the block, and the rest."""
    before, begin, rest = text.partition(f"<!-- figures: {mark} -->")
    block, end, after = rest.partition(END)
    if not end:
        raise NotPublishable(f"the document has no block from <!-- figures: {mark} --> to {END}")
    return before + begin, block, end + after
