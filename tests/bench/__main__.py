"""Runs benchmarks by name, or all published ones. With --publish it writes their figures to the performance page and the README."""

from __future__ import annotations

import argparse
import json
import os
import platform
import re
import subprocess
import sys
import tempfile
import time
from datetime import UTC, datetime
from pathlib import Path

from .published import PAGE, PUBLISHED, README, ROOT, Benchmark, NotPublishable, with_figures, with_headlines
from .report import PEERS
from .rounds import RESULTS, Comparison

BUSY_SHARE = 0.25
"""If other programs use more of the CPUs than this before a benchmark, its figures say so"""


def main() -> None:
    """Run the benchmarks of the command line. One that fails does not stop the others."""
    published = {benchmark.name: benchmark for benchmark in PUBLISHED}
    others = sorted({path.stem.removeprefix("bench_") for path in Path(__file__).parent.glob("bench_*.py")} - _modules())
    listed = ", ".join(f"{benchmark.name} ({benchmark.seconds} s)" for benchmark in PUBLISHED)
    parser = argparse.ArgumentParser("python -m tests.bench", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"published: {listed}. Others: {', '.join(others)}")
    parser.add_argument("--publish", action="store_true", help="write the figures to the documentation")
    parser.add_argument("--peers", action="store_true", help="let the unpublished benchmarks measure upstream's programs too")
    given = parser.parse_args()
    if unknown := set(given.names) - {*published, *(() if given.publish else others)}:
        parser.error(f"no {'published ' * given.publish}benchmark is named {', '.join(sorted(unknown))}; --help lists them")
    os.environ["MOORINGS_LAB_EGRESS"] = "closed"
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)  # users' programs don't compile their modules at each start
    if given.peers:
        os.environ[PEERS] = "yes"
    print(machine(), flush=True)
    failed = []
    for name in given.names or published:
        try:
            run(published.get(name) or Benchmark(name, name, 0), publish=given.publish)
        except (subprocess.CalledProcessError, NotPublishable, FileNotFoundError) as error:
            print(f"{name} failed: {error}", file=sys.stderr, flush=True)
            failed.append(name)
    if failed:
        sys.exit(f"failed: {' '.join(failed)}")


def run(benchmark: Benchmark, *, publish: bool) -> None:
    """Run one benchmark. Raises CalledProcessError, FileNotFoundError, NotPublishable."""
    print(f"\n{benchmark.name}", flush=True)
    if missing := [program for program in benchmark.upstream if not (ROOT / "build" / "upstream" / program).exists()]:
        raise FileNotFoundError(f"its peer is not built: run scripts/upstream.sh {' '.join(missing)}")
    description = f"{machine()}." + (" Other programs kept it busy." if _is_busy() else "")
    module, *arguments = benchmark.command.split()
    started = time.monotonic()
    with tempfile.NamedTemporaryFile("r") as results:
        command = [sys.executable, "-m", f"tests.bench.bench_{module}", *arguments]
        subprocess.run(command, cwd=ROOT, env={**os.environ, RESULTS: results.name}, check=True)
        comparisons = [Comparison(**json.loads(line)) for line in results]
    print(f"{benchmark.name} took {time.monotonic() - started:.0f} s", flush=True)
    if publish:
        page = with_figures(PAGE.read_text(), benchmark, comparisons, datetime.now(UTC).date().isoformat(), description)
        PAGE.write_text(page)
        README.write_text(with_headlines(README.read_text(), page))


def machine() -> str:
    """Return what this machine is, in one line."""
    model = re.search(r"^model name\s*:\s*(.+)$", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    release = re.search(r'^PRETTY_NAME="(.+)"$', Path("/etc/os-release").read_text(), re.MULTILINE)
    memory = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / 2**30
    system = release[1] if release else platform.system()
    processor = model[1] if model else platform.machine()
    python = platform.python_version()
    return f"{os.cpu_count()} cores of {processor}, {memory:.0f} GiB, {system}, kernel {platform.release()}, Python {python}"


def _modules() -> set[str]:
    return {benchmark.command.split()[0] for benchmark in PUBLISHED}


def _is_busy() -> bool:
    """Source: proc_uptime(5); the second number is the idle time of all CPUs."""
    start, idle_before = map(float, Path("/proc/uptime").read_text().split())
    time.sleep(1)
    end, idle_after = map(float, Path("/proc/uptime").read_text().split())
    return (idle_after - idle_before) / (end - start) / (os.cpu_count() or 1) < 1 - BUSY_SHARE


if __name__ == "__main__":
    main()
