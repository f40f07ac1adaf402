"""What a search was asked to do, and what it has found."""

from collections import Counter
from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass, field
from itertools import combinations
from pathlib import Path

from moorings_labs.temporary import Watchdog

from .catalog import Restriction
from .drawing import Pair, pair_of
from .performing import Performance
from .steps import Round
from .trial import RECOVERY_SECONDS
from .verdicts import Violation


@dataclass(frozen=True, slots=True)
class Settings:
    """The options of `moorings explore`. cluster: a file, or its text."""

    cluster: Path | str
    checks: Path | None
    seed: int
    seconds: float
    results: Path
    restriction: Restriction = field(default_factory=Restriction)
    ignore: Collection[str] = ()
    recovery: float = RECOVERY_SECONDS
    shrink_seconds: float = 600
    repeats: int = 5
    max_rounds: int | None = None
    durations: Sequence[float] = ()
    keeps_going: bool = False
    make_lab: Callable[[str], Watchdog] | None = None
    """creates the lab with a name, in place of `up` with `cluster`. It has to leave a kubeconfig at `Cluster.kubeconfig`"""


@dataclass(slots=True)
class Finding:
    """A broken promise, and the shortest sequence that is known to break it."""

    violation: Violation
    run: int
    seconds: float
    """from the start of the search"""
    rounds: Sequence[Round]
    lengths: list[int]
    """the numbers of steps, from the first failure on"""
    repeats: int = 0
    recurrences: int = 0
    test: Path | None = None
    timeline: str = ""


@dataclass(slots=True)
class Report:
    """The result of a search. It is complete up to the moment at which the search ended, for whatever reason."""

    seed: int
    seconds: float = 0
    runs: int = 0
    rounds: int = 0
    finding: Finding | None = None
    error: str = ""
    """why the search could not go on"""
    doubts: list[str] = field(default_factory=list)
    """failures on an overloaded machine that a replay has neither confirmed nor cleared"""
    dismissals: list[str] = field(default_factory=list)
    """failures on an overloaded machine whose replay has passed"""
    varieties: list[str] = field(default_factory=list)
    """the kinds of step that the lab allows"""
    unavailable: dict[str, str] = field(default_factory=dict)
    """the others, with the reason"""
    tried: Counter[Pair] = field(default_factory=Counter)
    """steps that were taken without an error, by variety and target"""
    misses: Counter[Pair] = field(default_factory=Counter)
    """those of them that were network faults, and have hit no packet of an application or canary"""
    overlaps: Counter[Pair] = field(default_factory=Counter)
    """pairs of varieties that were under way together"""
    refusals: dict[str, str] = field(default_factory=dict)
    """the last reason why a step was not taken or has failed, by variety"""
    others: list[Finding] = field(default_factory=list)
    """one for each further promise that was broken"""
    open_checks: list[str] = field(default_factory=list)
    """why checkers could not decide"""
    requests: Counter[str] = field(default_factory=Counter)
    """the calls of the check file's clients, by outcome"""
    skipped: Counter[str] = field(default_factory=Counter)
    """the steps that were refused or have failed, by variety"""
    faults: int = 0
    reaching_faults: int = 0
    """those that have reached the application"""

    @property
    def findings(self) -> list[Finding]:
        """All, in the order in which they were seen."""
        return [self.finding, *self.others] if self.finding else []

    def add_finding(self, finding: Finding) -> None:
        """Add one of a new promise."""
        if self.finding:
            self.others.append(finding)
        else:
            self.finding = finding

    @property
    def steps(self) -> int:
        """How many steps were taken."""
        return self.tried.total()

    def add_run(self, played: Sequence[Sequence[Performance]], requests: Counter[str]) -> None:
        """Count the requests and faults of a run, once all are healed."""
        self.requests += requests
        self.faults += sum(each.is_fault for performances in played for each in performances)
        self.reaching_faults += sum(each.has_reached for performances in played for each in performances)

    def add_round(self, performances: Sequence[Performance]) -> None:
        """Count the steps of a round."""
        self.rounds += 1
        self.refusals |= {each.step.variety: each.refusal or each.failure for each in performances if each.refusal or each.failure}
        self.skipped.update(each.step.variety for each in performances if each.refusal or each.failure)
        taken = [each for each in performances if each.started and not each.refusal and not each.failure]
        self.tried.update((each.step.variety, each.step.target) for each in taken)
        self.misses.update((each.step.variety, each.step.target) for each in taken if each.has_missed)
        self.overlaps.update(pair_of(first.step, second.step) for first, second in combinations(taken, 2) if first.overlaps(second))
