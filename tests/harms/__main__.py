"""Make the generated changes in labs, and print each one that breaks the rule of plans."""

from __future__ import annotations

import argparse
import shlex
import signal
import sys
import time
from collections import Counter

from moorings_core.ports.errors import MooringsError
from tests.gates import verdict
from tests.gates.rotation import Part

from .changes import Change, generate
from .table import Table
from .trials import Result, Trials, Unsound

BROKE = "BROKE THE RULE"
UNJUDGED = "COULD NOT BE JUDGED"


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.harms", description=__doc__)
    parser.add_argument("words", nargs="*", help="make only the changes whose name has one of these")
    parser.add_argument("--part", type=Part.parse, default=Part(), metavar="I/N", help="make one of N parts of the changes")
    parser.add_argument("--list", action="store_true", help="only print the changes, and why labs can't try some")
    options = parser.parse_args()
    matching = [change for change in generate(Table.read()) if not options.words or any(word in change.name for word in options.words)]
    chosen = options.part.of([change for change in matching if not change.untried], cost)
    if options.list:
        print(
            "\n".join(
                [*(change.name for change in chosen), *(f"{each.name}: untried: {each.untried}" for each in matching if each.untried)]
            )
        )
        return
    if not chosen:
        sys.exit("no change matches; --list prints them")
    verdict.claim()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with Trials() as trials:
        outcomes = Counter(_try(trials, change) for change in chosen)
    print(f"\n{len(chosen)} changes: {', '.join(f'{count} {outcome}' for outcome, count in outcomes.most_common())}")
    sys.exit(bool(outcomes[BROKE] or outcomes[UNJUDGED]))


def cost(change: Change) -> float:
    """Return rough seconds. Most slips are refused at once, and volumes take long to move."""
    return (3 if change.is_slip else 10) * (1 if change.scene == "traffic" else 2)


def _try(trials: Trials, change: Change) -> str:
    began = time.monotonic()
    try:
        result = trials.run(change)
        outcome = BROKE if result.faults else result.outcome
        details = _details(change, result) if result.faults else _last_words(result)
    except (Unsound, MooringsError) as error:
        trials.close()
        outcome = UNJUDGED
        details = [str(error)]
    if outcome in (BROKE, UNJUDGED):
        verdict.note(verdict.FAILED)
    print(f"{time.monotonic() - began:5.0f}s  {outcome:20} {change.name}", *details, sep="\n        ", flush=True)
    return outcome


def _last_words(result: Result) -> list[str]:
    if result.done.returncode:
        return [line[:240] for line in result.done.stderr.splitlines()[-1:]]
    return [f"{loss.kind}: {loss.subject} {' '.join(loss.objects)}"[:240] for loss in result.plan.losses]


def _details(change: Change, result: Result) -> list[str]:
    return [
        *result.faults,
        f"command: moorings {shlex.join(result.done.args[3:])}",
        f"scene: {change.scene}, with {dict(change.start)}; edits: {dict(change.edits)}",
        f"plan: {', '.join(sorted(result.plan.methods))}; losses: {list(result.plan.losses)}",
        f"exit code {result.done.returncode}: {' | '.join(result.done.stderr.splitlines()[-3:])}",
    ]


if __name__ == "__main__":
    main()
