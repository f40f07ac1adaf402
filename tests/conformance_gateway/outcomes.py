"""How the suite's tests ended, read from what a Go test binary prints with `-test.v=test2json` (Go's src/cmd/internal/test2json)."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass

ROOT = "TestConformance"
"""The test that sets up the base manifests; the suite's tests are its subtests"""
PASSED, FAILED, SKIPPED, UNFINISHED = "PASS", "FAIL", "SKIP", "UNFINISHED"
REASON_LENGTH = 200
_SPEAKS = re.compile(rf"=== (?:RUN|CONT|NAME) +({ROOT}\S*)")
_ENDS = re.compile(rf"\s*--- (PASS|FAIL|SKIP): ({ROOT}(?:/[^/\s]+)?) \(([\d.]+)s\)")
_ASSERTION = re.compile(r"\s+\t(?:Error|Messages): *\t(.+)")
_LOGGED = re.compile(r"\s+\w[\w-]*\.go:\d+: (?:\d{4}-\S+ )?(.+)")


@dataclass(frozen=True, slots=True)
class Outcome:
    """How a test ended, in Go's words. reason: its last failed assertion or, without one, the last that it logged."""

    name: str
    state: str
    seconds: float = 0.0
    reason: str = ""

    def __str__(self) -> str:
        return f"{self.state} {self.name} ({self.seconds:.1f}s) {self.reason[:REASON_LENGTH]}".rstrip()


def read(lines: Iterable[str]) -> Iterator[Outcome]:
    """Yield each test as it ends, ROOT among them, and at last those that began and never ended."""
    running: dict[str, None] = {}
    asserted: dict[str, str] = {}
    logged: dict[str, str] = {}
    speaker = ROOT
    for line in lines:
        if found := _SPEAKS.match(line):
            speaker = _short(found[1])
            running[speaker] = None
        elif found := _ENDS.match(line):
            name = _short(found[2])
            running.pop(name, None)
            yield Outcome(name, found[1], float(found[3]), asserted.get(name) or logged.get(name, ""))
        elif found := _ASSERTION.match(line):
            asserted[speaker] = found[1]
        elif (found := _LOGGED.match(line)) and not found[1].startswith("Deleting "):
            logged[speaker] = found[1]
    yield from (Outcome(name, UNFINISHED) for name in running)


def _short(path: str) -> str:
    return path.split("/")[1] if "/" in path else path


def complaints(ended: Mapping[str, Outcome]) -> list[str]:
    """Return what is wrong with a run beside its failed tests."""
    ran = {name for name, outcome in ended.items() if outcome.state != SKIPPED} - {ROOT}
    return [] if ran else ["no test ran"]


def count(ended: Mapping[str, Outcome]) -> str:
    """Return the last line of a run. The suite skips tests of features that the GatewayClass does not claim, those of meshes among them."""
    states = [outcome.state for name, outcome in ended.items() if name != ROOT]
    passed, skipped = states.count(PASSED), states.count(SKIPPED)
    return f"{len(states)} tests: {passed} passed, {len(states) - passed - skipped} failed, {skipped} skipped"
