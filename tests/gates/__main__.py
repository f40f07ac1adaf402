"""Runs the tiers of tests, and CI's selection. The exit code is 0 only if nothing failed."""

from __future__ import annotations

import argparse
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Sequence

from . import changes, ci, durations, job_queue, jobs, quarantine, quick, report
from .catalog import OWN, RELEASE, SAMPLES, SUITES, TURNS
from .idle_cores import IdleCores
from .job_queue import UNLIMITED, Budget, Job, Result, State
from .progress import Progress, saved
from .suite import ROOT, Suite, all_files

WORKERS = min(len(os.sched_getaffinity(0)) + 2, 8)
"""Labs often wait, so it takes two more than cores to keep these busy."""


def main() -> None:
    """Run what the command line names."""
    options = _options()
    os.umask(0o022)  # tests share files with other users; those about a strict umask set their own
    if options.verb == "list":
        _list()
        return
    if options.verb == "report":
        _report()
        return
    if options.verb != "unit" and os.geteuid() != 0:
        sys.exit("these tests need root, because nodes are namespaces; `make unit` and `make lint` don't")
    start = time.monotonic()
    results = options.run(options)
    print(quarantine.summary())
    if left_out := [result.job.name for result in results if result.state == State.LEFT_OUT]:
        print(f"== left out for lack of time: {', '.join(left_out)}")
    if len(left_out) == len(results):
        print("== WARNING: no job of this step had time to run")
    passed = sum(result.state == State.PASSED for result in results)
    print(f"== {passed} of {len(results)} jobs passed in {(time.monotonic() - start) / 60:.1f} minutes", flush=True)
    if failures := [result.job.name for result in results if result.is_failure]:
        sys.exit(f"FAILED: {', '.join(failures)}")


def _options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tests.gates", description=__doc__)
    verbs = parser.add_subparsers(dest="verb", required=True)

    def add(name: str, run: Callable[[argparse.Namespace], list[Result]], text: str) -> argparse.ArgumentParser:
        verb = verbs.add_parser(name, help=text)
        verb.set_defaults(run=run)
        return verb

    verbs.add_parser("list", help="print each suite with its tier, and its recorded time or its limit")
    verbs.add_parser("report", help="write the results of the release runs to the manual")
    add("quick", lambda _: _run_lanes(quick.lanes()), "lint and the tests of `make test`")
    add("unit", lambda _: _run_lanes(quick.unit_lanes()), "the unit tests of `make test`")
    own = add("own", _own, "the suites that need neither QEMU nor a foreign build, side by side")
    own.add_argument("--record", action="store_true", help="write the measured times to tests/gates/durations.txt")
    release = add("release", _release, "the other suites, except what has passed with this source")
    release.add_argument("--workers", type=int, choices=range(1, 9), default=1, metavar="N", help="how many parts of a suite run at a time")
    whole = add("all", _all, "suites of both tiers")
    whole.add_argument("--arguments", default="", help="shell words to append to each suite's command")
    for verb in (own, release, whole):
        verb.add_argument("areas", nargs="*", metavar="AREA[/SUITE]", help="default: all")
    selection = add("ci", _ci, "the own suites that cover the change, then the others in rotation")
    selection.add_argument("--started", type=float, default=time.time(), metavar="TIME", help="when CI started, in seconds since the epoch")
    return parser.parse_args()


def _list() -> None:
    for suite in OWN:
        print(f"own      {suite!s:32}{_machine_seconds(suite) / 60:5.1f} minutes")
    for suite in RELEASE:
        print(f"release  {suite!s:32}{suite.parts:3} x {suite.minutes:g} minutes at most")


def _report() -> None:
    try:
        rows = report.publish(RELEASE, saved())
    except report.NotPublishable as error:
        sys.exit(str(error))
    print("".join(rows) or "no row has changed; results of uncommitted changes or of selected tests don't count\n", end="")


def _selected(suites: Sequence[Suite], areas: Sequence[str]) -> list[Suite]:
    areas = [area.removesuffix("/all") for area in areas]
    known_areas = {suite.area for suite in suites}
    if unknown := set(areas) - known_areas - set(map(str, suites)):
        advice = f"the areas are {', '.join(sorted(known_areas))}, and `python -m tests.gates list` prints their suites"
        sys.exit(f"no such area in this tier: {', '.join(sorted(unknown))}; {advice}")
    return [suite for suite in suites if not areas or suite.area in areas or str(suite) in areas]


def _run_lanes(lanes: Sequence[Job]) -> list[Result]:
    print(f"== running side by side: {', '.join(lane.name for lane in lanes)}", flush=True)
    return job_queue.run(lanes, len(lanes))


def _own(options: argparse.Namespace) -> list[Result]:
    results = _run_own(_selected(OWN, options.areas))
    if options.record:
        passed = [result for result in results if result.state == State.PASSED]
        reports = [job_queue.result_file(result.job.name, "xml") for result in passed]
        measured = durations.in_reports(filter(os.path.exists, reports)) | {result.job.name: result.seconds for result in passed}
        durations.record(measured, {*all_files(), *map(str, OWN)})
    return results


def _release(options: argparse.Namespace) -> list[Result]:
    progress = Progress()
    results = []
    for suite in _selected(RELEASE, options.areas):
        parts = jobs.in_parts(suite)
        results += [Result(job, State.PASSED) for job in parts if job.name in progress.passed]
        left = [job for job in parts if job.name not in progress.passed]
        if not left:
            print(f"== {suite}: passed in an earlier run")
        elif failures := _set_up([suite]):
            results += failures
            progress.note(Result(left[0], State.FAILED))
        else:
            results += job_queue.run(left, options.workers, on_result=progress.note)
    if progress.has_lost_results:
        results.append(Result(Job("recording the results", "", 0), State.FAILED))
    return results


def _all(options: argparse.Namespace) -> list[Result]:
    suites = [suite for suite in _selected(SUITES, options.areas) if options.areas or suite.area != SAMPLES]
    results = _run_own([suite for suite in suites if suite in OWN], options.arguments)
    for suite in suites:
        if suite in RELEASE:
            results += _set_up([suite]) or job_queue.run(jobs.in_parts(suite, options.arguments), 1)
    return results


def _ci(options: argparse.Namespace) -> list[Result]:
    try:
        files = ci.changed_files()
    except subprocess.CalledProcessError as error:
        sys.exit(f"CI_BASE is not a commit: {error.stderr.strip()}")
    covering = OWN if files is None else changes.covering(OWN, files)
    print(f"== turn {ci.turn()}; suites that cover the change: {', '.join(map(str, covering)) or 'none'}")
    folders = set(map(changes.folder_of, files or []))
    if others := [str(suite) for suite in RELEASE if any(changes.covers(suite, folder) for folder in folders)]:
        print(f"== these cover it too, but only `make test-release` runs them: {', '.join(others)}")
    if failures := _set_up(OWN):
        return failures
    budget = ci.budget(options.started)
    seconds = {suite: _machine_seconds(suite) for suite in OWN}
    stages = ci.stages(TURNS, ci.turn(), covering, seconds, budget.last_start - time.time())
    round_number = ci.turn() // len(TURNS)
    ordered = (jobs.longest_first(stage) for stage in stages)
    return _run_side_by_side([job for stage in ordered for job in ci.alternated(stage, round_number)], budget)


def _machine_seconds(suite: Suite) -> float:
    return jobs.expected_seconds(suite) / (1 if suite.is_alone else durations.WORKERS)


def _run_own(suites: Sequence[Suite], arguments: str = "") -> list[Result]:
    return _set_up(suites) or _run_side_by_side(jobs.longest_first(suites, arguments))


def _run_side_by_side(batches: Sequence[Job], budget: Budget = UNLIMITED) -> list[Result]:
    return job_queue.run(batches, WORKERS, budget, has_spare_worker=IdleCores().have_room)


def _set_up(suites: Sequence[Suite]) -> list[Result]:
    """Install and build what the suites need; return a failure if that does not work."""
    stages = dict.fromkeys(stage for suite in suites for stage in suite.setup.split())
    steps = [f"scripts/setup.sh {stage}" for stage in stages]
    steps += [f"scripts/upstream.sh {suite.programs}" for suite in suites if suite.programs]
    sys.stdout.flush()
    for step in steps:
        if subprocess.call(step, shell=True, cwd=ROOT) != 0:
            return [Result(Job(f"set-up ({step})", step, 0), State.FAILED)]
    return []


if __name__ == "__main__":
    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)  # jobs have their own sessions, so only the queue can end them
    try:
        main()
    except KeyboardInterrupt:
        sys.exit(130)
