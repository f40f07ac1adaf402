"""The results of `make test-release`, so that the next run resumes after the jobs that have passed."""

from __future__ import annotations

import hashlib
import json
import os
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import asdict, dataclass, field

from moorings_core.base.release import VERSION

from . import changes
from .job_queue import RESULTS, Result, State
from .suite import ROOT

FILE = RESULTS / "release.jsonl"
"""One line per result. It is only appended to, so a run at another commit, or beside this one, erases nothing."""
PAGE = "docs/reference/test-results.md"
"""It is no part of the source: a run has to resume after a report."""
SELECTING = ("PYTEST_ADDOPTS", "MOORINGS_TEST_OFFSET")
"""Variables that change which tests a suite runs"""


@dataclass(frozen=True, slots=True)
class Entry:
    """The result of one job."""

    source: str
    version: str
    job: str
    state: State
    seconds: int


@dataclass(slots=True)
class Record:
    """The results of one source and selection of tests."""

    source: str = ""
    passed: dict[str, float] = field(default_factory=dict)
    """The seconds of each job, by its name"""
    failed: list[str] = field(default_factory=list)
    """The jobs that have failed, also those that passed later"""
    version: str = ""


class Progress:
    """Results count only for the source and the selection of tests that they were obtained with."""

    def __init__(self) -> None:
        self._source = _identity()
        self.passed = {job for record in saved() if record.source == self._source for job in record.passed}
        self.has_lost_results = False

    def note(self, result: Result) -> None:
        """Save a result, unless the source has been edited since the run began."""
        if _identity() != self._source:
            print(f"== {result.job.name}: not recorded, because the source changed during the run; see `git status`", flush=True)
            self.has_lost_results = True
            return
        entry = Entry(self._source, VERSION, result.job.name, result.state, round(result.seconds))
        FILE.parent.mkdir(parents=True, exist_ok=True)
        with FILE.open("a") as lines:
            lines.write(f"\n{json.dumps(asdict(entry))}")  # a crash may have cut the last line short


def saved() -> list[Record]:
    """Return the results of each source, in the order of their first runs."""
    records: dict[str, Record] = {}
    for entry in _entries():
        record = records.setdefault(entry.source, Record(entry.source, version=entry.version))
        if entry.state == State.PASSED:
            record.passed[entry.job] = entry.seconds
        elif entry.state != State.LEFT_OUT:
            record.failed.append(entry.job)
    return list(records.values())


def _entries() -> Iterator[Entry]:
    """A damaged line is left out, so that its job runs again."""
    lines = FILE.read_bytes().splitlines() if FILE.exists() else []
    for line in lines:
        with suppress(ValueError, TypeError):
            entry = Entry(**json.loads(line))
            yield Entry(str(entry.source), str(entry.version), str(entry.job), State(entry.state), int(entry.seconds))


def _identity() -> str:
    selection = [f"{name}={value}" for name in SELECTING if (value := os.environ.get(name))]
    return " ".join([source_identity(), *selection])


def source_identity() -> str:
    """Return the last commit that changed more than the page, with a digest of the changed and untracked files if there are any."""
    commit = changes.git("rev-list", "-1", "HEAD", "--", ".", f":(exclude){PAGE}").strip()
    untracked = changes.git("ls-files", "--others", "--exclude-standard", "-z").split("\0")[:-1]
    files = sorted({*changes.since("HEAD"), *untracked} - {PAGE})
    digest = hashlib.sha256()
    for file in files:
        digest.update(file.encode())
        if (ROOT / file).is_file():
            digest.update((ROOT / file).read_bytes())
    return f"{commit}+{digest.hexdigest()[:12]}" if files else commit
