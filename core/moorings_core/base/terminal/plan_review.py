"""Shows a plan to the user, and decides whether the command carries it out."""

import json
import os
import signal
import sys
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from .output import line_width, printable
from .plan_output import plan_json, plan_text
from .plans import Plan, PlanRefused, PlanStep
from .progress import say

PRINT = partial(print, flush=True)


@dataclass(frozen=True, slots=True)
class Review:
    """How a command treats its plan."""

    dry_run: bool = False
    output: str = "text"
    may_ask: bool = False
    """Whether a user at a terminal has to agree to losses"""
    write: Callable[[str], None] = PRINT

    @property
    def asks(self) -> bool:
        """Whether losses lead to a question."""
        return self.may_ask and not self.dry_run and is_at_terminal()

    def show(self, plan: Plan, *, with_obstacles: bool = True) -> None:
        """Print a plan."""
        if self.output == "json":
            self.write(json.dumps(plan_json(plan), indent=2))
            return
        if not plan.steps:  # such a plan has no heading
            announce(plan.target, plan.server)
        if text := plan_text(plan, line_width(), with_obstacles=with_obstacles):
            self.write(text)

    def report(self, text: str) -> None:
        """Print a result of the command, without spoiling its JSON."""
        if self.output == "json":
            say(text)
        else:
            self.write(text)

    def accepts(self, plan: Plan, outcome: str = "nothing was changed") -> bool:
        """Print a plan, and return whether to carry it out. Raises MooringsError if it is refused or declined."""
        self.show(plan, with_obstacles=not self._writes_to_stderr)  # the error repeats them
        self.require_consent(plan, outcome)
        return not self.dry_run

    @property
    def _writes_to_stderr(self) -> bool:
        try:
            return self.write is say or os.path.sameopenfile(sys.stdout.fileno(), sys.stderr.fileno())
        except (AttributeError, OSError, ValueError):  # a stream is closed, or is not a file
            return False

    def require_consent(self, plan: Plan, outcome: str = "nothing was changed") -> None:
        """Raise MooringsError if a plan is refused, or the user declines its losses."""
        plan.require_possible(outcome)
        if not plan.losses or not self.asks:
            return
        if self.output == "json" or not (sys.stdout.isatty() or self.write is say):
            say(plan_text(plan))
        if ask("Continue with these losses? [y/N]").lower() not in ("y", "yes"):
            raise PlanRefused(f"the plan was declined; {outcome}")


@dataclass(frozen=True, slots=True)
class Preview:
    """Prints the dry run of a command that otherwise shows no plan and asks no question."""

    target: str = "cluster"
    server: str = ""
    output: str = "text"

    def show(self, *steps: PlanStep, unchanged: str = "nothing changes") -> None:
        """Print the steps as a plan. Raises MooringsError if one is refused."""
        Review(dry_run=True, output=self.output).accepts(Plan(self.target, steps, self.server, unchanged))


TEXT_PREVIEW = Preview()


def announce(target: str, server: str = "", *, dry_run: bool = False, output: str = "text") -> Preview:
    """Print what a command is about to change or judge. In a dry run, the heading of the returned preview does that."""
    if not dry_run:
        say(printable(f"target: {target}, {server}" if server else f"target: {target}"))
    return Preview(target, server, output)


def announce_host(data: Path | None = None, *, dry_run: bool = False, output: str = "text") -> Preview:
    """As `announce`, for a command that changes the machine that it runs on, or a server's data directory there."""
    host = f"host {os.uname().nodename}"
    return announce(f"{host}, data in {data.absolute()}" if data else host, dry_run=dry_run, output=output)


def is_at_terminal() -> bool:
    """Whether a user can see a question and answer it."""
    return sys.stdin is not None and sys.stdin.isatty() and sys.stderr.isatty()


def ask(question: str) -> str:
    """Return the line that the user types. Raises KeyboardInterrupt."""
    handler = signal.signal(signal.SIGINT, signal.default_int_handler)  # asyncio's handler would wait for the end of the line
    try:
        print(question, end=" ", file=sys.stderr, flush=True)
        return sys.stdin.readline().strip()
    finally:
        signal.signal(signal.SIGINT, handler)
