"""`make conformance-gateway`: the Gateway API's own conformance suite against a lab.

Without arguments it runs every test of the five gateway profiles whose features the GatewayClass claims; all must pass. The suite's report
and its log are written to build/conformance-gateway.
"""

from __future__ import annotations

import argparse
import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from moorings_labs.cluster import Cluster
from moorings_labs.pytest_plugin import make

from . import outcomes, suite, surroundings
from .outcomes import FAILED, PASSED, ROOT, UNFINISHED, Outcome

LAB = Path(__file__).with_name("lab.yaml")


def main() -> None:
    """Run the tests and report; exit code 1 when one failed, or none ran."""
    options = _options()
    clean_up = not (options.keep or options.lab)
    run = suite.Run(options.focus, options.patience, options.minutes, options.procs, clean_up, options.results)
    with _lab(options) as lab:
        surroundings.prepare(lab)
        ended = _ended(lab, run)
    complaints = outcomes.complaints(ended)
    slowest = sorted((each for name, each in ended.items() if name != ROOT), key=lambda each: -each.seconds)[: options.slowest]
    print(*(f"{each.seconds:9.1f}s  {each.name}" for each in slowest), *complaints, sep="\n", end="\n" if slowest or complaints else "")
    print(f"{outcomes.count(ended)}; log and report in {run.results}")
    sys.exit(1 if complaints or ended[ROOT].state != PASSED else 0)


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tests.conformance_gateway")
    parser.add_argument("--focus", metavar="REGEX", default="", help="run the tests whose short names match")
    parser.add_argument("--keep", action="store_true", help="leave the lab up, with the suite's base manifests")
    parser.add_argument("--lab", metavar="NAME", default="", help="run on this lab, which is up, and leave it as --keep does")
    parser.add_argument("--patience", type=int, default=30, metavar="SECONDS", help="the bound of a wait for a status or an answer")
    parser.add_argument("--procs", type=int, default=8, help="tests at once, of those that the suite runs in parallel")
    parser.add_argument("--minutes", type=int, default=30, help="the bound of the run")
    parser.add_argument("--slowest", type=int, default=0, metavar="N", help="name the N slowest tests, too")
    parser.add_argument("--results", type=Path, default=suite.RESULTS, metavar="FOLDER", help="where log and report go")
    options = parser.parse_args()
    if not 1 <= options.patience <= suite.MOST_PATIENCE:
        parser.error(f"--patience must be from 1 to {suite.MOST_PATIENCE}")
    if not suite.PROGRAM.exists():
        parser.error(f"no {suite.PROGRAM}: `make conformance-gateway` builds it")
    return options


@contextmanager
def _lab(options: argparse.Namespace) -> Iterator[Cluster]:
    if options.lab:
        yield Cluster(options.lab)
        return
    name = f"gateway{os.getpid()}"
    watchdog = make(name, LAB)
    if options.keep:
        watchdog.dismiss()
        print(f"the lab stays: run on it again with `--lab {name}`, end it with `moorings down {name}`", flush=True)
    try:
        yield Cluster(name)
    finally:
        if not options.keep:
            watchdog.act()


def _ended(lab: Cluster, run: suite.Run) -> dict[str, Outcome]:
    """Run the suite, and print each failure when it happens. ROOT fails with any test, so it is named only where it fails alone."""
    ended: dict[str, Outcome] = {}
    for outcome in outcomes.read(suite.output(lab, run)):
        follows = outcome.name == ROOT and any(each.state == FAILED for each in ended.values())
        if outcome.state in (FAILED, UNFINISHED) and not follows:
            print(outcome, flush=True)
        ended[outcome.name] = outcome
    return ended


if __name__ == "__main__":
    main()
