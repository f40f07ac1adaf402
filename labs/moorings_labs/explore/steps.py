"""A step of a sequence, as a value. A round is some overlapping steps, after which the lab is healed and judged."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from moorings_core.base.values.durations import flag_seconds
from moorings_core.swaps.choice import Choice, Section
from moorings_labs import name_grammar

MAX_SECONDS = 3600
LEADER = "leader"
"""The `replica` that the check file names"""
Value = str | int | float | bool
SWAPS = {"swap-network": "network", "swap-proxy": "services", "swap-storage": "storage"}
"""The ports, by the kind that swaps them"""


@dataclass(init=False, slots=True)
class Step:
    """A fault, an operation, or a step of the check file, such as `Step("partition", "deploy/shop", peer="svc/db", duration=4)`.

    Args:
        kind: The name of the fault, operation or custom step.
        target: What it acts on.
        at: When it begins after the start of its round, in seconds or as a text such as "500ms".
        duration: The time until it is healed, in the same form.
        **options: Its options. For a fault, they are those of `Cluster.fault`, and `replica="leader"` asks the check file's `@leader`.

    Raises:
        ValueError: A time is malformed, or outside 0 to 3,600 seconds.
    """

    kind: str
    target: str
    at: float
    duration: float
    options: Mapping[str, Value]

    def __init__(self, kind: str, target: str = "", *, at: float | str = 0, duration: float | str = 0, **options: Value) -> None:
        self.kind = kind
        self.target = target
        self.at = _seconds("at", at)
        self.duration = _seconds("duration", duration)
        self.options = options

    def timed(self, at: float, duration: float) -> Step:
        """Return a copy of the step with another start and duration, in seconds.

        Args:
            at: When the copy starts.
            duration: How long it lasts before it is healed.
        """
        return Step(self.kind, self.target, at=at, duration=duration, **self.options)

    @property
    def variety(self) -> str:
        """The step's kind, followed by the program or component that it affects, if any, as in "kill-agent"."""
        if self.kind == "clock" and self.target and not name_grammar.parse(self.target):
            return "clock-node"  # no application notices it
        part = self.options.get("program") or self.options.get("component")
        return f"{self.kind}-{part}" if part else self.kind

    def __str__(self) -> str:
        words = [self.kind, self.target]
        for name, value in self.options.items():
            flag = f"--{name.replace('_', '-')}"
            words.append(flag if value is True else f"{flag} {value}")
        if self.duration:
            words.append(f"for {self.duration:g}s")
        if self.at:
            words.append(f"at +{self.at:g}s")
        return " ".join(filter(None, words))

    def __repr__(self) -> str:
        times = {name: value for name, value in (("at", self.at), ("duration", self.duration)) if value}
        arguments = [_literal(self.kind)]
        if self.target:
            arguments.append(_literal(self.target))
        arguments += [f"{name}={_literal(value)}" for name, value in {**self.options, **times}.items()]
        return f"Step({', '.join(arguments)})"


Round = Sequence[Step]


def swap_of(step: Step) -> tuple[Section, Choice]:
    """Return what a swap changes, and to what. A step of storage names its class, and the others their backend."""
    parameters = {name: value for name, value in step.options.items() if name != "backend"}
    if step.kind == "swap-storage":
        return Section("storage", step.target), Choice(str(step.options["backend"]), parameters)
    return Section(SWAPS[step.kind]), Choice(step.target, parameters)


def count(rounds: Sequence[Round]) -> int:
    """Return the number of steps."""
    return sum(map(len, rounds))


def line_of(steps: Round) -> str:
    """Return a round as one line."""
    return " | ".join(map(str, steps))


def _seconds(name: str, value: float | str) -> float:
    seconds = flag_seconds(value) if isinstance(value, str) else value
    if not isinstance(seconds, int | float) or not 0 <= seconds <= MAX_SECONDS:
        raise ValueError(f"a step's `{name}` is a time from 0 to {MAX_SECONDS} seconds, not {value!r}")
    return seconds


def _literal(value: Value) -> str:
    """Prefer double quotes, as Python's formatters do."""
    text = repr(value)
    return f'"{text[1:-1]}"' if isinstance(value, str) and '"' not in text else text
