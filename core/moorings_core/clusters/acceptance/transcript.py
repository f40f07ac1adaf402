"""The record of a trial that users can publish. It leaves out the findings' texts, which name resources. Pure."""

from __future__ import annotations

import json
import time
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass

from moorings_core.base import release
from moorings_core.base.call_log import Call
from moorings_core.ports.findings import Finding

FORMAT = 1
CREATOR_CALLS = "creator"
SERVER_CALLS = "server"
"""The callers, named as in `moorings cloud permissions --role`, and the files of their logs"""


@dataclass(frozen=True, slots=True)
class StepResult:
    """start: seconds since 1970."""

    finding: Finding
    start: float
    seconds: float

    @classmethod
    def ending_now(cls, finding: Finding, start: float) -> StepResult:
        """Return the result of a step that has just ended."""
        return cls(finding, start, time.time() - start)


def render(cloud: str, start: float, steps: Sequence[StepResult], logs: Mapping[str, Sequence[Call]]) -> str:
    """Return the transcript as JSON, with times that count from `start`. logs: by caller."""
    calls = [{"caller": caller, **asdict(call), "start": round(call.start - start, 3)} for caller, log in logs.items() for call in log]
    document = {
        "format": FORMAT,
        "moorings": release.VERSION,
        "cloud": cloud,
        "steps": [_step(step, start) for step in steps],
        "calls": sorted(calls, key=lambda call: call["start"]),
    }
    return f"{json.dumps(document, indent=1)}\n"


def _step(step: StepResult, start: float) -> dict[str, object]:
    return {
        "name": step.finding.area,
        "result": step.finding.verdict,
        "start": round(step.start - start, 3),
        "seconds": round(step.seconds, 3),
    }
