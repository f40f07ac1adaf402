"""`make conformance`: upstream's own conformance specs against a lab.

Without arguments it runs the specs that passing.txt lists, all of which must pass; with `--quick` those of quick.txt, quick ones of
that list, which run in CI, and some of passing-more.txt at random, others at each commit. `--focus REGEX` runs others and says
which pass; `--record` adds those to the list. `--more` is about upstream's specs that are not part of conformance (network policy, for
one), and passing-more.txt, of which it leaves out repeats (`lists.thinned`) unless `--focus` names them;
with `--untried` it runs those that are not in that list and that skip.txt has no reason against. `--storage`
is about the specs that upstream has for any CSI driver, with the image driver as storage.yaml tells of it, and passing-storage.txt.
`--ceph` is the same with the backend ceph, storage-ceph.yaml and passing-ceph.txt.
"""

from __future__ import annotations

import argparse
import functools
import os
import re
import sys
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path

from moorings_labs.cluster import Cluster, run
from moorings_labs.pytest_plugin import Watchdog
from tests.gates.rotation import Part, offset

from . import programs, suite
from .lists import (
    CEPH,
    FOLDER,
    LAB,
    MORE,
    PASSING,
    QUICK,
    SLOW,
    SLOW_SECONDS,
    STORAGE,
    cost,
    lab_of,
    lines,
    record,
    sample,
    thinned,
    untried,
    with_upstream_timers,
)
from .suite import NOT_RUN, RESULTS, Outcome

DRIVER = FOLDER / "storage.yaml"
MOORINGS = [sys.executable, "-m", "moorings_core.cli"]


def main() -> None:
    """Run the specs and report; exit code 1 when a listed one did not pass, or none passed."""
    options = _options()
    passing = CEPH if options.ceph else STORAGE if options.storage else MORE if options.more else PASSING
    listed = QUICK if options.quick else passing
    programs.build(programs.ALWAYS)
    known = suite.storage_names(driver) if (driver := _driver(options)) else suite.names(more=options.more)
    wanted = untried(known, lines(passing)) if options.untried else chosen(known, options.focus, lines(listed))
    if options.more and not (options.focus or options.untried):
        wanted = thinned(wanted)
    wanted = options.part.of(wanted, functools.partial(cost, slow=lines(SLOW)))
    if not wanted:
        sys.exit(f"no spec matches {options.focus!r}" if options.focus else f"{listed} lists no spec")
    if options.quick:
        wanted += _sample(options.sample)
    programs.build(programs.additional(wanted))
    results = RESULTS / f"{listed.stem}-{options.part.number}"
    print(f"the log and the reports are in {results}", flush=True)
    ended = _run(wanted, options, results)
    print("\n".join(told(ended, slowest=options.slowest)))
    if options.record:
        passed = {name: outcome.seconds for name, outcome in ended.items() if outcome.passed}
        record(passing, set(passed))
        if not _driver(options):  # SLOW keeps specs out of CI's sample, which has none of a driver
            record(SLOW, {name for name, seconds in passed.items() if seconds > SLOW_SECONDS})
    failed = {name for name, outcome in ended.items() if not outcome.passed}
    sys.exit(1 if failed & (lines(passing) | lines(MORE)) or len(failed) == len(ended) else 0)


def _driver(options: argparse.Namespace) -> Path | None:
    """Return the definition of the storage driver whose specs are run."""
    return FOLDER / "storage-ceph.yaml" if options.ceph else DRIVER if options.storage else None


def _sample(count: int) -> list[str]:
    """Return specs beside conformance that are known to pass, and quickly: others at each commit, so that all have their turn."""
    return sample({name for name in lines(MORE) - lines(SLOW) if not programs.additional([name])}, count, str(offset()))


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tests.conformance")
    which = parser.add_mutually_exclusive_group()
    which.add_argument("--focus", "--try", metavar="REGEX", default="", help="run the conformance specs whose names match")
    which.add_argument("--quick", "--landing", action="store_true", help="run the quick ones that quick.txt lists")
    parser.add_argument("--more", action="store_true", help="the specs that are not part of conformance, and passing-more.txt")
    parser.add_argument("--storage", action="store_true", help="the specs for a CSI driver, and passing-storage.txt")
    parser.add_argument("--ceph", action="store_true", help="the same specs with the backend ceph, and passing-ceph.txt")
    parser.add_argument("--untried", action="store_true", help="with --more: run the specs that a lab can run and no list has")
    parser.add_argument("--sample", type=int, default=20, metavar="N", help="with --quick: how many others, at random")
    parser.add_argument("--part", type=Part.parse, default=Part(), metavar="I/N", help="run one of N parts of the specs")
    parser.add_argument("--record", action="store_true", help="add the specs that pass to the list")
    parser.add_argument("--procs", type=int, default=4, help="specs at once")
    parser.add_argument("--minutes", type=int, default=60, help="the bound of the run")
    parser.add_argument("--lab", default="", help="run on this lab, which is up, and leave it up")
    parser.add_argument("--slowest", type=int, default=0, metavar="N", help="name the N slowest specs, too")
    return parser.parse_args()


def chosen(names: Sequence[str], focus: str, listed: Collection[str]) -> list[str]:
    """Return the specs to run: those whose names match, or without a focus the listed ones. One that is listed and gone is an error."""
    if focus:
        return [name for name in names if re.search(focus, name)]
    if unknown := sorted(set(listed) - set(names)):
        sys.exit("upstream has no such spec: " + "; ".join(unknown))
    return [name for name in names if name in listed]


def told(ended: Mapping[str, Outcome], *, slowest: int = 0) -> list[str]:
    """Return what to print: what did not pass, the slowest if wanted, and the count."""
    slow = sorted(ended.items(), key=lambda item: -item[1].seconds)[:slowest]
    passed = sum(outcome.passed for outcome in ended.values())
    skipped = sum(outcome.state == NOT_RUN for outcome in ended.values())
    return [
        *(f"{outcome.state:>10}  {name}" for name, outcome in sorted(ended.items()) if not outcome.passed),
        *(f"{outcome.seconds:9.1f}s  {name}" for name, outcome in slow),
        f"{len(ended)} specs: {passed} passed, {len(ended) - passed - skipped} failed, {skipped} not run",
    ]


def _run(wanted: Sequence[str], options: argparse.Namespace, results: Path) -> dict[str, Outcome]:
    """Run specs on the lab that is up, or on one lab after another that they ask for."""
    if options.lab:
        return _on(Cluster(options.lab), wanted, options, results)
    ended: dict[str, Outcome] = {}
    for file in dict.fromkeys(map(lab_of, wanted)):
        specs = [name for name in wanted if lab_of(name) == file]
        ended |= _on_new(file, specs, options, results if file == LAB else results / file.stem)
    return ended


def _on_new(file: Path, wanted: Sequence[str], options: argparse.Namespace, results: Path) -> dict[str, Outcome]:
    name = f"specs{os.getpid()}"
    watchdog = Watchdog(name)
    try:
        cluster_file = with_upstream_timers(file) if options.more else file.read_text()
        run([*MOORINGS, "up", "-f", "-", "--name", name], stdin=cluster_file, timeout=240)
        return _on(Cluster(name), wanted, options, results)
    finally:
        run([*MOORINGS, "down", name], check=False)
        watchdog.dismiss()


def _on(lab: Cluster, wanted: Sequence[str], options: argparse.Namespace, results: Path) -> dict[str, Outcome]:
    more = [f"-repo-root={FOLDER}", f"-storage.testdriver={driver}"] if (driver := _driver(options)) else []
    with suite.with_images(lab, wanted):
        return suite.outcomes(lab, wanted, procs=options.procs, minutes=options.minutes, more=more, results=results)


if __name__ == "__main__":
    main()
