"""One run: a new lab, a trial in it, and the lab's removal."""

import time
import warnings
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field

from moorings_labs import temporary
from moorings_labs.cluster import Cluster, CommandFailed
from moorings_labs.lab import find_lab
from moorings_labs.picture.timeline_page import Failure
from moorings_labs.pytest_support import failure_folder

from .judges import leaks
from .overload import Meter
from .results import Report, Settings
from .steps import Round, line_of
from .trial import Trial
from .verdicts import SkippedStep, StepRefused, Unwell, Violation

FAILURES = "lab-failures"


@dataclass(slots=True)
class Run:
    """rounds: those that were begun; with none, a violation came before any step. overload: why the violation may not count."""

    rounds: list[Round] = field(default_factory=list)
    violation: Violation | None = None
    overload: str = ""
    timeline: str = ""


def play(settings: Settings, source: Callable[[Trial], Iterable[Round]], *, report: Report | None = None, saves: bool = False) -> Run:
    """Play rounds until one fails. report: counts them. saves: keep the folder of a failure. Raises MooringsError, OSError."""
    run = Run()
    with ExitStack() as exits:
        cluster = exits.enter_context(_lab(settings, run))
        meter = Meter(find_lab(cluster.name))
        exits.callback(meter.stop)
        started = time.time()
        try:
            with Trial(cluster, settings.checks, recovery=settings.recovery, ignore=settings.ignore) as trial:
                warnings.simplefilter("ignore", SkippedStep)  # until the end of the trial; the report counts them
                for steps in source(trial):
                    run.rounds.append(steps)
                    _play_round(trial, steps, report)
        except Violation as violation:
            run.violation = violation
            run.overload = "" if violation.is_certain else meter.overload(violation.since, violation.noticed)
            if saves:
                story = "\n".join([*map(line_of, run.rounds), "", str(violation)])
                failure = Failure(f"explore {settings.seed}", started, None, violation.noticed, str(violation), story)
                run.timeline = failure_folder.write(settings.results.absolute() / FAILURES, [cluster.name], failure)[0]
    return run


def _play_round(trial: Trial, steps: Round, report: Report | None) -> None:
    try:
        with suppress(StepRefused):
            trial.play(*steps)
    finally:
        if report:
            report.add_round(trial.performances)


@contextmanager
def _lab(settings: Settings, run: Run) -> Iterator[Cluster]:
    name = temporary.new_name()
    with temporary.file_of(settings.cluster) as file:
        try:
            watchdog = temporary.make(name, file, f"--failures={settings.results / FAILURES}")
        except CommandFailed as failure:
            progress, _, cause = failure.done.stderr.rpartition("moorings: ")
            raise Unwell(f"the lab does not start: {cause}{progress}".strip()) from None
    try:
        yield Cluster(name)
    finally:
        try:
            leftovers = temporary.remove(name)
        except BaseException:
            watchdog.act()
            raise
        watchdog.dismiss()
    if leftovers and not run.violation and "leaks" not in settings.ignore:
        run.violation = Violation(leaks.PROMISE, f"after `moorings down`: {'; '.join(leftovers)}", is_certain=True)
