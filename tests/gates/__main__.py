"""Runs `make test`, `make unit`, `make test-all` and CI's share of it. The exit code is 0 only if every command passed."""

from __future__ import annotations

import argparse
import os
import shlex
import subprocess
import sys
import tempfile
import time
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor

from . import quick
from .catalog import SUITES
from .suite import ROOT, Share, shares

HANG_SECONDS = 1500
"""After this time a lane or a share is interrupted. Each test has its own limit, but what it leaves running has none."""


def main() -> None:
    """Run what the command line names."""
    options = _options()
    os.umask(0o022)  # tests share files with other users; those about a strict umask set their own
    rotation = shares(SUITES)
    if options.verb == "list":
        print(*(f"{number:4} {share}" for number, share in enumerate(rotation)), sep="\n")
        return
    if options.verb in ("quick", "unit"):
        if options.verb == "quick" and os.geteuid() != 0:
            sys.exit("`make test` needs root, because nodes are namespaces; `make unit` and `make lint` don't")
        failures = run_lanes(quick.lanes() if options.verb == "quick" else quick.unit_lanes())
    elif options.verb == "share":
        failures = run_shares([rotation[options.number % len(rotation)]], "")
    else:
        failures = run_shares(_selected(options.areas), options.arguments)
    if failures:
        sys.exit(f"FAILED: {', '.join(failures)}")


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tests.gates", description=__doc__)
    verbs = parser.add_subparsers(dest="verb", required=True)
    verbs.add_parser("quick", help="lint and the tests of `make test`")
    verbs.add_parser("unit", help="the unit tests of `make test`")
    verbs.add_parser("list", help="print the number, area and suite of each share")
    verbs.add_parser("share", help="one share; numbers wrap around").add_argument("number", type=int)
    whole = verbs.add_parser("all", help="whole suites")
    whole.add_argument("areas", nargs="*", metavar="AREA[/SUITE]", help="default: all")
    whole.add_argument("--arguments", default="", help="shell words to append to each suite's command")
    return parser.parse_args()


def _selected(areas: Sequence[str]) -> list[Share]:
    suites = [Share(suite) for suite in SUITES]
    known_areas = {suite.area for suite in SUITES}
    if unknown := set(areas) - known_areas - set(map(str, suites)):
        sys.exit(f"no such area: {', '.join(sorted(unknown))}; the areas are {', '.join(sorted(known_areas))}")
    return [share for share in suites if not areas or share.suite.area in areas or str(share) in areas]


def run_shares(selection: Sequence[Share], arguments: str) -> list[str]:
    """Set up and run one share after another; return the names of those that failed."""
    failures = []
    for share in selection:
        print(f"== {share}", flush=True)
        steps = [f"scripts/setup.sh {stage}" for stage in share.suite.setup.split()]
        if share.suite.programs:
            steps.append(f"scripts/upstream.sh {share.suite.programs}")
        steps.append(_bounded(f"{share.command(SUITES)} {arguments}", HANG_SECONDS * share.suite.parts // share.parts))
        start = time.monotonic()
        code = subprocess.call(" && ".join(steps), shell=True, cwd=ROOT)
        print(_verdict(str(share), code, start), flush=True)
        if code != 0:
            failures.append(str(share))
    return failures


def run_lanes(lanes: Mapping[str, Sequence[str]]) -> list[str]:
    """Run commands side by side and print the output of each when it ends; return the names of those that failed."""
    print(f"== running side by side: {', '.join(lanes)}", flush=True)
    with ThreadPoolExecutor(len(lanes)) as pool:
        codes = list(pool.map(_run_lane, lanes, lanes.values()))
    return [name for name, code in zip(lanes, codes, strict=True) if code != 0]


def _run_lane(name: str, command: Sequence[str]) -> int:
    start = time.monotonic()
    with tempfile.TemporaryFile("w+", errors="replace") as log:  # a process that a test leaves behind would keep a pipe open
        script = _bounded(shlex.join(command), HANG_SECONDS)
        code = subprocess.call(script, shell=True, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        log.seek(0)
        print(f"{log.read()}{_verdict(name, code, start)}", flush=True)
    return code


def _bounded(command: str, seconds: int) -> str:
    return f"exec timeout --foreground --verbose --signal=INT --kill-after=60 {seconds} {command}"


def _verdict(name: str, code: int, start: float) -> str:
    return f"== {name}: {'passed' if code == 0 else f'FAILED with exit code {code}'} after {time.monotonic() - start:.0f} s"


if __name__ == "__main__":
    try:
        main()
    except KeyboardInterrupt:
        sys.exit(130)
