"""One run: a lab in its first state, and a trial in it."""

import math
import time
import warnings
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field

from moorings_labs.cluster import Cluster
from moorings_labs.lab import find_lab
from moorings_labs.picture.timeline_page import Failure
from moorings_labs.pytest_support import failure_folder

from .judges import leaks
from .lab_supply import FAILURES, LabSupply
from .overload import Meter
from .performing import Performance
from .results import Report, Settings
from .steps import Round, Step, line_of
from .trial import Trial
from .verdicts import SkippedStep, StepRefused, Undecided, Violation

Source = Callable[[Trial], Iterable[Round]]


@dataclass(slots=True)
class Run:
    """rounds: the steps that were taken; with none, a violation came before any step. overload: why the violation may not count."""

    rounds: list[Round] = field(default_factory=list)
    violation: Violation | None = None
    overload: str = ""
    timeline: str = ""
    doubt: str = ""
    """why a checker could not decide"""


def play(
    settings: Settings,
    source: Source,
    *,
    report: Report | None = None,
    saves: bool = False,
    labs: LabSupply | None = None,
    is_new: bool = True,
) -> Run:
    """Play rounds until one fails. report: counts them. saves: keep the folder of a failure. Raises MooringsError, OSError.

    labs: may keep the lab afterwards, and its owner has to remove that. is_new: whether a lab that was reset won't do.
    """
    if labs is None:
        labs = LabSupply(settings)
        try:
            return play(settings, source, report=report, saves=saves, labs=labs)
        finally:
            labs.remove()
    run = _play_in(labs.take(is_new=is_new), settings, source, report, saves)
    if labs.is_reset and run.violation and not run.rounds:
        run = _play_in(labs.take(is_new=True), settings, source, report, saves)
    if (run.violation or not is_new) and labs.can_reset(run.rounds):
        return run
    leftovers = labs.remove()
    if leftovers and not run.violation and "leaks" not in settings.ignore:
        run.violation = Violation(leaks.PROMISE, f"after `moorings down`: {'; '.join(leftovers)}", is_certain=True)
    return run


def _play_in(cluster: Cluster, settings: Settings, source: Source, report: Report | None, saves: bool) -> Run:
    run = Run()
    started = time.time()
    trial = Trial(cluster, settings.checks, recovery=settings.recovery, ignore=settings.ignore)
    meter = Meter(find_lab(cluster.name))
    played: list[Sequence[Performance]] = []
    try:
        with trial:
            warnings.simplefilter("ignore", SkippedStep)  # until the end of the trial; the report counts them
            for steps in source(trial):
                try:
                    with suppress(StepRefused):
                        trial.play(*steps)
                finally:
                    played.append(trial.performances)
                    if report:
                        report.add_round(trial.performances)
    except Undecided as error:
        run.doubt = str(error)
    except Violation as violation:
        run.violation = violation
        run.overload = "" if violation.is_certain else meter.overload(violation.since, violation.noticed)
    finally:
        meter.stop()
        if report:
            report.add_run(played, trial.outcomes())
    run.rounds = taken(played, run.violation)
    if run.violation and saves:
        story = "\n".join([*map(line_of, run.rounds), "", str(run.violation)])
        failure = Failure(f"explore {settings.seed}", started, None, run.violation.noticed, str(run.violation), story)
        run.timeline = failure_folder.write(settings.results.absolute() / FAILURES, [cluster.name], failure)[0]
    return run


def taken(played: Sequence[Sequence[Performance]], violation: Violation | None) -> list[Round]:
    """Return the steps that can have caused a violation: those that were not refused, and began before it was noticed."""
    end = violation.noticed if violation else time.time()
    rounds = [[_until(each, end) for each in performances if 0 < each.started <= end and not each.is_void] for performances in played]
    everything = [[each.step for each in performances] for performances in played]
    return [steps for steps in rounds if steps] or [steps for steps in everything if steps]


def _until(performance: Performance, end: float) -> Step:
    """A step that was still under way keeps twice the time that it had needed, since a replay may be slower."""
    step = performance.step
    return step.timed(step.at, min(step.duration, math.ceil(2 * (end - performance.started))))
