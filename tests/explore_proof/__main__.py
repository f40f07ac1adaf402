"""Explores each case, and prints what was found. Logs, reports and saved tests stay in build/explore-proof."""

from __future__ import annotations

import argparse
import math
import sys
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from . import attempt, subjects
from .cases import PLANTED, REVERTED

NAMES = [*PLANTED, *REVERTED]
REQUIRED_SHARE = 0.8


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.explore_proof", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"by default all: {', '.join(NAMES)}")
    parser.add_argument("--jobs", type=int, default=1, help="how many cases run at a time")
    parser.add_argument("--shrink-for", default="5m", metavar="DURATION", help="as for `moorings explore`")
    parser.add_argument("--repeat", type=int, default=3, help="as for `moorings explore`")
    options = parser.parse_args()
    if unknown := set(options.names) - set(NAMES):
        parser.error(f"no such case: {', '.join(sorted(unknown))}")
    names = list(dict.fromkeys(options.names)) or NAMES
    subjects.RESULTS.mkdir(parents=True, exist_ok=True)
    if PLANTED.keys() & names:
        subjects.build_images()
    print(attempt.HEADER, flush=True)
    flags = [f"--shrink-for={options.shrink_for}", f"--repeat={options.repeat}"]
    proven = 0
    with ThreadPoolExecutor(options.jobs) as pool:
        for outcome in pool.map(partial(attempt.run, flags=flags), names):
            print(outcome, flush=True)
            proven += not outcome.shortcoming
    required = math.ceil(REQUIRED_SHARE * len(names))
    print(f"seed {attempt.SEED}: {proven} of {len(names)} found and shrunk; {required} are required")
    sys.exit(proven < required)


if __name__ == "__main__":
    main()
