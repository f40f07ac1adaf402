"""The benchmarks whose figures are published, and how they get into the performance page and the README."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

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

    headlines: its figures that the README repeats. upstream: the programs that it needs of scripts/upstream.sh.
    """

    name: str
    command: str
    seconds: int
    headlines: tuple[str, ...] = ()
    upstream: tuple[str, ...] = ()


PUBLISHED = (
    Benchmark("lab", "lab", 80, ("`moorings up` to an answer across nodes", "Memory of an agent (PSS)")),
    Benchmark("api", "api", 60, ("API GETs",), upstream=("kube-apiserver", "etcd")),
    Benchmark("simulated", "rollout simulated", 120, ("10,000 replicas on 5,000 simulated nodes, all Ready",)),
    Benchmark("kwok", "rollout kwok --nodes 500 --replicas 1000", 90, upstream=("kwok",)),
    Benchmark("gateway", "gateway rates", 80, ("Gateway, body size and timeout",)),
    Benchmark("transports", "reference vxlan wireguard routed", 75, upstream=("kube-proxy",)),
    Benchmark("policies", "policies", 45),
    Benchmark("flows", "flows", 15),
    Benchmark("egress", "egress_failover", 40),
    Benchmark("storage", "storage", 35),
)


class NotPublishable(Exception):
    """The figures or the page are not as they have to be."""


def with_figures(page: str, benchmark: Benchmark, comparisons: Sequence[Comparison], day: str, machine: str) -> str:
    """Return the performance page with a benchmark's table replaced. Raises NotPublishable."""
    rounds = min((len(comparison.values) for comparison in comparisons), default=0)
    if rounds < PUBLISHED_ROUNDS:
        raise NotPublishable(f"{benchmark.name} has {rounds} rounds, and a published figure needs {PUBLISHED_ROUNDS}")
    if missing := set(benchmark.headlines) - {comparison.name for comparison in comparisons}:
        raise NotPublishable(f"{benchmark.name} has not reported: {', '.join(sorted(missing))}")
    rows = [f"| {' | '.join((comparison.name, *comparison.cells()))} |" for comparison in comparisons]
    note = f"Measured on {day} by `python -m tests.bench {benchmark.name}` in {rounds} rounds. Machine: {machine}"
    return _replaced(page, benchmark.name, [*HEADER, *rows, "", note])


def with_headlines(readme: str, page: str) -> str:
    """Return the README with its figures copied from the performance page. Raises NotPublishable."""
    rows: list[str] = []
    machines: list[str] = []
    for benchmark in (benchmark for benchmark in PUBLISHED if benchmark.headlines):
        block = _split(page, benchmark.name)[1]
        rows += [row for row in block.splitlines() if row.removeprefix("| ").partition(" | ")[0] in benchmark.headlines]
        machines += MEASURED.findall(block)
    return _replaced(readme, README_MARK, [*HEADER, *rows, "", " ".join(["Measured by `make bench`.", *dict.fromkeys(machines)])])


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
