"""`make bench`: runs the benchmarks, prints the figures, and writes them and the machine into docs/reference/performance.md.

`--peers` (`make bench-peers`) measures upstream's programs in the same run, beside ours.
"""

from __future__ import annotations

import json
import os
import platform
import re
import subprocess
import sys
from datetime import UTC, datetime
from pathlib import Path

from .report import FILE, PEERS

ROOT = Path(__file__).parents[2]
BEGIN, END = "<!-- figures: written by make bench -->", "<!-- end of figures -->"
HEADLINES = (
    "10,000 replicas on 5,000 nodes, apply to all Ready",
    "from nothing to a pod answering across nodes",
    "one pod, POST to Ready, p50",
    "API gets of 2 KB, 32 connections, TLS",
    "server, idle, three nodes, RSS",
    "agent, idle, PSS",
)
"""What README shows of them"""
BY_NAME = ("ceph", "clouds", "moves", "real_nodes", "watches", "scheduler_perf", "soak")
"""These run only when named: they need the vendors' programs, 40 GB of disk, or many minutes"""


def main() -> None:
    """Run the benchmarks named on the command line (the usual ones without names).

    A run of the usual ones writes the documents' tables; with --update, named ones replace their own rows there.
    """
    known = sorted(p.stem.removeprefix("bench_") for p in Path(__file__).parent.glob("bench_*.py"))
    usual = [name for name in known if name not in BY_NAME]
    names = [name for name in sys.argv[1:] if name not in ("--peers", "--update")] or usual
    if unknown := set(names) - set(known):
        sys.exit(f"no benchmark {', '.join(sorted(unknown))}; there are {', '.join(known)}")
    results = ROOT / "build" / "bench.json"
    results.parent.mkdir(exist_ok=True)
    results.unlink(missing_ok=True)
    environment = {**os.environ, FILE: str(results)} | ({PEERS: "yes"} if "--peers" in sys.argv else {})
    environment.pop("PYTHONDONTWRITEBYTECODE", None)  # programs that compile their modules anew at each start are not what users run
    print(machine(), flush=True)
    for name in names:
        print(f"\n{name}", flush=True)
        subprocess.run([sys.executable, "-m", f"tests.bench.bench_{name}"], cwd=ROOT, env=environment, check=True)
    if names == usual or "--update" in sys.argv:
        figures, save = [json.loads(line) for line in results.read_text().splitlines()], write if names == usual else update
        save(ROOT / "docs/reference/performance.md", figures)
        save(ROOT / "README.md", [figure for figure in figures if figure["name"] in HEADLINES])


def machine() -> str:
    """Return what this machine is, in one line."""
    model = re.search(r"^model name\s*:\s*(.+)$", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    release = re.search(r'^PRETTY_NAME="(.+)"$', Path("/etc/os-release").read_text(), re.MULTILINE)
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / 2**30
    system = release[1] if release else platform.system()
    processor = model[1] if model else platform.machine()
    python = platform.python_version()
    return f"{os.cpu_count()} cores of {processor}, {memory:.0f} GiB, {system}, kernel {platform.release()}, Python {python}"


def shown(value: object) -> str:
    """Return a figure with three digits that mean something."""
    number = float(str(value))
    return f"{number:,.0f}" if number >= 100 else f"{number:.3g}"


def rows_of(figures: list[dict[str, object]]) -> dict[str, str]:
    """Return the rows of what has a budget, by name; the rest is on the screen."""
    beside = {str(f["name"]): f"{shown(f['value'])} {f['unit']}" for f in figures if f["peer"]}
    ours = {str(f["name"]): f for f in figures if f["budget"]}
    return {name: f"| {name} | {shown(f['value'])} {f['unit']} | {beside.get(name, '')} | {f['budget']} |" for name, f in ours.items()}


def update(document: Path, figures: list[dict[str, object]]) -> None:
    """Replace or add rows of the table, which has to be of this machine."""
    table, _, after = document.read_text().partition(END)
    if machine() not in table.partition(BEGIN)[2]:
        sys.exit(f"the table of {document.name} is of another machine: `make bench` writes it anew")
    before, _, lines = table.partition(BEGIN)
    rows = {line.split(" | ")[0].removeprefix("| "): line for line in lines.strip().split("\n")} | rows_of(figures)
    document.write_text(before + "\n".join((BEGIN, *rows.values(), END)) + after)


def write(document: Path, figures: list[dict[str, object]]) -> None:
    """Replace the table between the marks."""
    day = datetime.now(UTC).date().isoformat()
    lines = [
        BEGIN,
        f"Measured {day} by `make bench` on {machine()}.",
        "",
        "| what | measured | upstream 1.37.2, same run | budget |",
        "| --- | ---: | ---: | --- |",
        *rows_of(figures).values(),
        END,
    ]
    text = document.read_text()
    before, _, rest = text.partition(BEGIN)
    after = rest.partition(END)[2]
    document.write_text(before + "\n".join(lines) + after)


if __name__ == "__main__":
    main()
