"""The search: runs until the time is over or a promise is broken, then shrinks, repeats and saves that failure."""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from pathlib import Path

from moorings_core.base.terminal.plans import counted
from moorings_labs import temporary
from moorings_labs.host import kubectl_program
from moorings_labs.lifecycle import lab_lifecycle

from . import availability, catalog, runs, saved_test, shrinking, steps
from .check_file import CheckFile
from .drawing import Drawer
from .lab_supply import LabSupply
from .results import Finding, Report, Settings
from .runs import Run
from .stage import Stage
from .steps import Round
from .trial import JUDGES, Trial, judges_of, load_checks, require_known
from .verdicts import BadSearch, Unwell, Violation

MAX_DURATIONS = 20
ROUNDS_PER_RUN = 12
"""More would find failures that need a long history, but make each replay of one slower"""


def validate(settings: Settings) -> CheckFile:
    """Find the mistakes that need no lab. Raises MooringsError."""
    checks = load_checks(settings.checks)
    if taken := checks.steps.keys() & set(catalog.names(CheckFile())) - {"clock-node"}:
        raise BadSearch(f"{settings.checks}: {min(taken)} names built-in steps: give your function another name")
    restriction = settings.restriction
    require_known("step", [*restriction.only, *restriction.skip], catalog.names(checks))
    require_known("judge", settings.ignore, judges_of(checks))
    if restriction.only and set(restriction.only) <= set(restriction.skip):
        raise BadSearch("--skip leaves out all that --only names")
    if len(settings.durations) > MAX_DURATIONS or not all(0 < each <= steps.MAX_SECONDS for each in settings.durations):
        raise BadSearch(f"--durations takes up to {MAX_DURATIONS} times above 0 and up to an hour, such as 2s,30s,90s")
    if settings.make_lab is None:
        _require_lab(settings.cluster)
    try:
        settings.results.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise BadSearch(f"the results can't be saved in {settings.results}: {error.strerror}") from None
    if not os.access(settings.results, os.W_OK):
        raise BadSearch(f"the results can't be saved in {settings.results}: choose another directory with --results")
    kubectl_program.require()
    return checks


def _require_lab(cluster: Path | str) -> None:
    source = str(cluster) if isinstance(cluster, os.PathLike) else "cluster.yaml"
    config = lab_lifecycle.check(temporary.text_of(cluster), source)
    if config.machines.pools or config.machines.hosts:
        raise BadSearch(f"{source} describes machines, and explore needs a lab: replace `machines` by `lab`")
    if not any("node" in node.roles for node in config.lab.nodes):
        raise BadSearch(f"{source} has no node that runs pods: add one to `lab.nodes`")


class Search:
    """Keeps a report up to date, so that it is of use even if an exception ends the search."""

    def __init__(self, settings: Settings, report: Report, say: Callable[[str], None]) -> None:
        """say: gets lines of progress. Raises MooringsError as `validate`."""
        self.report = report
        self._checks = validate(settings)
        self._settings = settings
        self._say = say
        self._drawer: Drawer | None = None
        self._start = time.monotonic()
        self._labs = LabSupply(settings)
        self._refined: set[str] = set()
        """the promises whose findings have been shrunk and repeated"""
        self._refining_seconds = 0.0

    def run(self) -> None:
        """Search, for at least one round. Raises MooringsError, OSError."""
        report = self.report
        self._say(f"seed {report.seed}")
        try:
            self._run_once()
            while not self._is_over() and (self._settings.keeps_going or not report.findings):
                self._run_once()
            if not (report.steps or report.findings or report.doubts or report.open_checks):
                raise BadSearch("no step could be taken: " + "; ".join(f"{kind}: {why}" for kind, why in report.refusals.items()))
        finally:
            report.seconds = self._elapsed()
            self._labs.remove()

    def _elapsed(self) -> float:
        return time.monotonic() - self._start

    def _is_over(self) -> bool:
        return self._elapsed() - self._refining_seconds >= self._settings.seconds or self.report.rounds == self._settings.max_rounds

    def _run_once(self) -> None:
        report = self.report
        report.runs += 1
        run = runs.play(self._settings, self._drawn_rounds, labs=self._labs, report=report, saves=True)
        seconds = self._elapsed()
        if run.violation and run.overload:
            run = self._cleared(run)
        if run.doubt:
            self._say(f"run {report.runs}: undecided: {run.doubt}")
            report.open_checks.append(f"run {report.runs}: {run.doubt}")
        if not run.violation:
            return
        if not run.rounds:
            raise Unwell(f"before any step, {run.violation}\nThe lab's timeline: {run.timeline}")
        length = counted(steps.count(run.rounds), "step")
        self._say(f'run {report.runs}: "{run.violation.promise}" failed after {length}: {run.violation.detail}')
        finding = self._note(run, run.violation, seconds)
        if finding.violation.promise not in self._refined:
            self._refined.add(finding.violation.promise)
            start = self._elapsed()
            self._shrink(finding)
            self._repeat(finding)
            self._refining_seconds += self._elapsed() - start
            self._retire(finding.violation.promise)

    def _retire(self, promise: str) -> None:
        """A check that is known to fail would end each run before the others have looked."""
        name = promise.replace(" ", "-")
        if name in judges_of(self._checks) and name not in JUDGES:
            self._settings = replace(self._settings, ignore=[*self._settings.ignore, name])

    def _note(self, run: Run, violation: Violation, seconds: float) -> Finding:
        """Return the finding of a promise, which is new unless that was broken before."""
        finding = next((each for each in self.report.findings if each.violation.promise == violation.promise), None)
        if finding is None:
            finding = Finding(violation, self.report.runs, seconds, run.rounds, [steps.count(run.rounds)], timeline=run.timeline)
            self.report.add_finding(finding)
            self._save(finding)
        return finding

    def _cleared(self, run: Run) -> Run:
        """Return a replay of a failure that an overload may have caused. It has a violation only if that counts."""
        text = f"run {self.report.runs}: {run.violation}, while {run.overload}"
        self._say(f"{text}; replaying it")
        replay = self._replay(run.rounds, saves=True)
        if not replay.violation:
            (self.report.doubts if replay.doubt else self.report.dismissals).append(text)
        elif replay.overload:
            self.report.doubts.append(text)
            return Run()
        return replay

    def _drawn_rounds(self, trial: Trial) -> Iterator[Round]:
        drawer = self._drawer = self._drawer or self._new_drawer(trial.stage)
        drawer.begin_run()
        for _ in range(ROUNDS_PER_RUN):
            if self.report.rounds and self._is_over():
                return
            drawn = drawer.draw()
            if not drawn and not self.report.rounds:
                raise BadSearch("the chosen swaps lead only to the backends that the lab already has")
            if not drawn:
                return
            minutes, seconds = divmod(int(self._elapsed()), 60)
            self._say(f"{minutes:3}:{seconds:02} run {self.report.runs}: {steps.line_of(drawn)}")
            yield drawn

    def _new_drawer(self, stage: Stage) -> Drawer:
        offer = availability.offer_of(stage, self._checks, self._settings.restriction, max(self._settings.durations, default=0))
        if not stage.inventory.workloads:
            self._say("the lab has no Deployment, StatefulSet or DaemonSet of yours, so the steps aim only at the cluster")
        self.report.varieties = offer.varieties
        self.report.unavailable = offer.unavailable
        return Drawer(self._settings.seed, offer.families, offer.settings, stage.inventory, self._settings.durations)

    def _replay(self, rounds: Sequence[Round], *, saves: bool = False, is_new: bool = True) -> Run:
        return runs.play(self._settings, lambda trial: rounds, labs=self._labs, saves=saves, is_new=is_new)

    def _recurrence(self, run: Run, finding: Finding) -> Violation | None:
        """Return a replay's violation if it breaks the same promise. Another one becomes a finding of its own."""
        if not run.violation or not run.rounds:
            return None
        if run.violation.promise == finding.violation.promise:
            return run.violation
        if not run.overload:
            self._note(run, run.violation, self._elapsed())
        return None

    def _shrink(self, finding: Finding) -> None:
        end = self._elapsed() + self._settings.shrink_seconds
        violations = []

        def replay(rounds: Sequence[Round]) -> Sequence[Round] | None:
            run = self._replay(rounds, is_new=False)
            self._say(f"  shrinking, {_outcome(run)}: {'; then '.join(map(steps.line_of, rounds))}")
            if violation := self._recurrence(run, finding):
                violations.append(violation)
            return run.rounds if violation else None

        for rounds in shrinking.shrink(finding.rounds, replay, lambda: self._elapsed() < end):
            finding.violation = violations[-1]
            self._shorten(finding, rounds)

    def _repeat(self, finding: Finding) -> None:
        """Each gets a new lab, as the saved test will."""
        for number in range(1, self._settings.repeats + 1):
            run = self._replay(finding.rounds, saves=not finding.recurrences)
            self._say(f"  repeat {number}: {_outcome(run)}")
            violation = self._recurrence(run, finding)
            if run.overload or run.doubt or (run.violation and not run.rounds):
                continue
            finding.repeats += 1
            if violation and not finding.recurrences:
                finding.violation = violation
                finding.timeline = run.timeline
                finding.repeats = 1 if steps.count(run.rounds) < steps.count(finding.rounds) else finding.repeats
                self._shorten(finding, run.rounds)
            finding.recurrences += bool(violation)
            self._save(finding)

    def _shorten(self, finding: Finding, rounds: Sequence[Round]) -> None:
        finding.rounds = rounds
        if steps.count(rounds) < finding.lengths[-1]:
            finding.lengths.append(steps.count(rounds))
        self._save(finding)

    def _save(self, finding: Finding) -> None:
        """Save after each improvement, so that a kill loses none."""
        finding.test = finding.test or saved_test.reserve(self._settings)
        finding.test.write_text(saved_test.render(self._settings, finding, finding.test), encoding="utf-8")


def _outcome(run: Run) -> str:
    if not run.violation:
        return "undecided" if run.doubt else "passes"
    time_of_failure = "" if run.rounds else " before any step"
    circumstance = f" while {run.overload}" if run.overload else ""
    return f'"{run.violation.promise}" fails{time_of_failure}{circumstance}'
