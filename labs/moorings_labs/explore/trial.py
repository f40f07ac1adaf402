"""Plays rounds of steps in one lab while the judges watch. The search and the tests that it saves both use this."""

import json
import os
import time
import warnings
from collections import Counter
from collections.abc import Callable, Collection, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Self

from moorings_core.base.patience import Deadline
from moorings_core.base.polling import Attempts
from moorings_core.base.suggestions import nearest
from moorings_core.client.resources import NAMESPACES
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import name_of
from moorings_labs import journal
from moorings_labs.access import api_objects
from moorings_labs.cluster import Cluster
from moorings_labs.faults import kinds
from moorings_labs.faults.handle import IneffectiveFault
from moorings_labs.host import cgroups
from moorings_labs.instruments.errors import IncompleteMeasurement
from moorings_labs.lab import find_lab
from moorings_labs.outcomes import LabWarning

from . import canaries, check_file, inventory, leaders
from .check_file import CheckFile, Declaration, Role
from .excuses import Effect
from .judges import clear_text, declared, leaks, recovery, status, traffic, writes
from .judges.judge import Judge
from .operations import OPERATIONS
from .performing import Performance
from .repeating import describe
from .stage import COMMAND_SECONDS, Stage
from .steps import Step
from .verdicts import BadSearch, SkippedStep, StepRefused, Violation

JUDGES = ("requests", "policy", "encryption", "volumes", "api", "status", "leaks", "operations")
"""Those that can be ignored"""
RECOVERY_SECONDS = 60.0
START_SECONDS = 120.0
POLL_SECONDS = 0.4
HEAL_SECONDS = 120
CPU_WEIGHT = 4
"""A starting server takes nearly all of its lab's share, so beside other work the pods would get none"""


class Trial:
    """A context manager that plays steps in a lab while checks, called judges, watch it.

    Entering it starts the built-in test pods (the canaries) and the workloads, and waits until the lab is healthy.

    Args:
        lab: The lab to play the steps in.
        checks: The path of a check file.
        recovery: The seconds that the lab gets to recover after healing.
        ignore: The built-in judges to turn off: "requests", "policy", "encryption", "volumes", "api", "status", "leaks" or "operations".
            Checks of the file can be named too, with - for _.

    Raises:
        BadSearch: The check file or a judge's name is wrong.
        Violation: On entering the block, a check fails or the lab does not become healthy.
    """

    def __init__(
        self,
        lab: Cluster,
        checks: str | os.PathLike[str] | None = None,
        *,
        recovery: float = RECOVERY_SECONDS,
        ignore: Collection[str] = (),
    ) -> None:
        self._checks = load_checks(Path(checks) if checks else None)
        require_known("judge", ignore, judges_of(self._checks))
        self._ignored = ignore
        self._recovery_seconds = recovery
        self._exits = ExitStack()
        self._judges: list[Judge] = []
        self.stage = Stage(lab, find_lab(lab.name), checks=self._checks)
        """The state that the steps and the judges share."""
        self.performances: list[Performance] = []
        """The execution of each step of the last round."""

    def __enter__(self) -> Self:
        with ExitStack() as exits:
            exits.enter_context(warnings.catch_warnings())
            for category in (IneffectiveFault, IncompleteMeasurement, LabWarning):  # drawn faults miss, and take pods away from checks
                warnings.simplefilter("ignore", category)
            cgroups.weigh(self.stage.lab.layout.cgroup, CPU_WEIGHT)
            self._start_canaries()
            exits.callback(self.stage.caller.close)
            exits.push(self._save_calls)
            for judge in self._all_judges():
                self._judges.append(judge)
                exits.callback(judge.stop)
            exits.callback(self._heal)
            self.stage.excuses.add(Effect.DISTURBANCE | Effect.OUTAGE, 0)
            self._settle(max(START_SECONDS, self._recovery_seconds))
            self.stage.inventory = inventory.read(self.stage.lab, self._checks.leaders)
            leaders.require(self.stage, self._recovery_seconds)
            self._exits = exits.pop_all()
        return self

    def __exit__(self, *failure: object) -> None:
        self._exits.close()
        self._save_calls(*failure)

    def outcomes(self) -> Counter[str]:
        """Return how many of the clients' calls have "succeeded", have "failed", and are "unknown"."""
        return Counter(map(str, self.stage.caller.outcomes()))

    def _save_calls(self, failure: object, *details: object) -> None:
        if failure:
            self.stage.caller.save()

    def play(self, *steps: Step) -> None:
        """Play one round: take each step at its time, heal them all, and judge the lab.

        Raises:
            Violation: A check failed.
            Undecided: A history's checker has run out of its time or memory.
            StepRefused: None of the steps could be taken.
            BadSearch: There is no step, a kind is unknown, or the call is outside the `with` block.

        Warns:
            SkippedStep: Some of the steps could not be taken.
        """
        self._require_valid(steps)
        self.performances = []
        for judge in self._judges:
            judge.begin(steps)
        for step in steps:
            self.performances.append(Performance(self.stage, step, self._checks.steps.get(step.kind)))
        self._watch_steps(Deadline(max(step.at + step.duration for step in steps) + 3 * COMMAND_SECONDS))
        self._settle(self._recovery_seconds)
        refusals = [f"{each.step}: {each.refusal}" for each in self.performances if each.refusal]
        if len(refusals) == len(steps):
            raise StepRefused("; ".join(refusals))
        if refusals:
            warnings.warn("; ".join(refusals), SkippedStep, stacklevel=2)

    def _require_valid(self, steps: Collection[Step]) -> None:
        if not self._judges or self.stage.is_over.is_set() or not steps:
            raise BadSearch("`play` takes at least one Step, in the block of `with Trial(...)`")
        require_known("step", [step.kind for step in steps], [*kinds.KINDS, *OPERATIONS, *self._checks.steps])

    def _storage_classes(self) -> list[str]:
        classes = sorted(self.stage.config.storage, key=lambda entry: not entry.default)
        return [] if "volumes" in self._ignored else [entry.name for entry in classes[: canaries.MAX_WRITERS]]

    def _start_canaries(self) -> None:
        """Those of an earlier trial have stayed, for the folder of its failure."""
        cluster = self.stage.cluster
        if canaries.NAMESPACE in map(name_of, api_objects.list_of(self.stage.lab, NAMESPACES)):
            cluster.delete("namespace", canaries.NAMESPACE)
        cluster.create_namespace(canaries.NAMESPACE)
        objects = canaries.objects(self._storage_classes(), self.stage.lab.distribution.has("endpoint drain"))
        cluster.apply("\n---\n".join(map(json.dumps, objects)), canaries.NAMESPACE)

    def _all_judges(self) -> Iterator[Judge]:
        """Causes come before their consequences, since the first obstacle names the finding."""
        stage = self.stage
        self._recovery = recovery.Recovery(stage)
        yield self._recovery
        optional: dict[str, Callable[[Stage], Judge]] = {"requests": traffic.Requests, "api": writes.Api}
        if stage.config.network.backend not in ("external", "none"):
            optional |= {"policy": traffic.Policy, "encryption": clear_text.ClearText}
        yield from (create(stage) for name, create in optional.items() if name not in self._ignored)
        yield from (writes.Volume(stage, name) for name in self._storage_classes())
        yield from (declared.Setup(stage, each) for each in self._checks.of(Role.SETUP))
        yield from (declared.Workload(stage, each, "requests" not in self._ignored) for each in self._checks.of(Role.WORKLOAD))
        yield from (declared.Always(stage, each) for each in self._wanted(Role.ALWAYS))
        yield from (declared.Eventually(stage, each) for each in self._wanted(Role.EVENTUALLY))
        costly: dict[str, Callable[[Stage], Judge]] = {"status": status.Status, "leaks": leaks.Leaks}
        yield from (create(stage) for name, create in costly.items() if name not in self._ignored)

    def _wanted(self, role: Role) -> list[Declaration]:
        """The name of a built-in judge means only that."""
        return [each for each in self._checks.of(role) if each.kind not in self._ignored or each.kind in JUDGES]

    def _watch(self) -> None:
        self.stage.caller.require_places()
        for performance in self.performances:
            if performance.verdict:
                raise performance.verdict
        for judge in self._judges:
            judge.watch()

    def _watch_steps(self, deadline: Deadline) -> None:
        for _ in Attempts(deadline, POLL_SECONDS):
            is_done = not any(each.thread.is_alive() for each in self.performances)
            self._watch()
            if is_done:
                break
        else:
            running = [str(each.step) for each in self.performances if each.thread.is_alive()]
            raise Violation("operations end", f"still running: {', '.join(running)}")
        self._require_a_success()

    def _require_a_success(self) -> None:
        """Only a step that was taken can explain the failure of another."""
        failed = next((each for each in self.performances if each.failure), None)
        if failed and "operations" not in self._ignored and all(each.failure or each.refusal for each in self.performances):
            raise Violation("operations succeed unless a fault explains it", f"{failed.step}: {failed.failure}", since=failed.started)

    def _settle(self, seconds: float) -> None:
        """A kubelet's back-off grows with each kill, and is not the workload's fault."""
        healed = time.time()
        violation = self._await_recovery(healed, seconds)
        if violation and self._recovery.back_off:
            violation = self._await_recovery(healed, self._recovery.back_off)
        if violation:
            raise violation
        self.stage.excuses.close(time.time())
        journal.append(self.stage.lab.layout, "step", f"recovered after {time.time() - healed:.1f} s")
        with ExitStack() as pauses:
            for judge in self._judges:
                if isinstance(judge, declared.Workload):
                    pauses.enter_context(judge.paused())
            for judge in self._judges:
                judge.verify()
        self._watch()

    def _await_recovery(self, healed: float, seconds: float) -> Violation | None:
        """All judges have to be content in one pass. While one is not, asking the others would only load the machine."""
        blocker = None
        for _ in Attempts(Deadline(seconds), POLL_SECONDS):
            self._watch()
            if blocker is None or not _obstacle(blocker, healed):
                blocker = next((judge for judge in self._judges if _obstacle(judge, healed)), None)
            if blocker is None:
                return None
        for judge in self._judges:
            if obstacle := _obstacle(judge, healed):
                return Violation(judge.promise, f"after {time.time() - healed:.0f} s: {obstacle}", since=healed)
        return None

    def _heal(self) -> None:
        self.stage.is_over.set()
        deadline = Deadline(HEAL_SECONDS)
        for performance in self.performances:
            performance.thread.join(deadline.remaining)


def _obstacle(judge: Judge, healed: float) -> str:
    try:
        return judge.obstacle(healed)
    except (MooringsError, OSError) as error:
        return describe(error)


def judges_of(checks: CheckFile) -> list[str]:
    """Return the names that can be ignored."""
    return [*JUDGES, *(each.kind for role in (Role.ALWAYS, Role.EVENTUALLY) for each in checks.of(role))]


def load_checks(path: Path | None) -> CheckFile:
    """Return a check file whose steps have names of their own. Raises BadSearch, UnreadableText."""
    checks = check_file.load(path)
    if taken := checks.steps.keys() & {*kinds.KINDS, *OPERATIONS}:
        raise BadSearch(f"{path}: {min(taken)} is a built-in step: give your function another name")
    return checks


def require_known(noun: str, names: Collection[str], known: Collection[str]) -> None:
    """Raise BadSearch for a name that is not known."""
    for name in names:
        if name not in known:
            hint = f"did you mean {similar}? " if (similar := nearest(name, known)) else ""
            raise BadSearch(f"unknown {noun} {name[:60]!r}: {hint}Choose from {', '.join(known)}")
