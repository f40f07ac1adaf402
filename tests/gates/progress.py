"""The results of `make test-release`, so that the next run resumes after the jobs that have passed."""

from __future__ import annotations

import hashlib
import json
import os
from dataclasses import asdict, dataclass, field

from moorings_core.release import VERSION

from . import changes
from .job_queue import RESULTS, Result, State
from .suite import ROOT

FILE = RESULTS / "release.json"
SELECTING = ("PYTEST_ADDOPTS", "MOORINGS_TEST_OFFSET")
"""Variables that change which tests a suite runs"""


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
        source = _identity()
        earlier = saved()
        self.record = earlier if earlier.source == source else Record(source, version=VERSION)

    def note(self, result: Result) -> None:
        """Save a result, unless the source has been edited since the run began."""
        if _identity() != self.record.source:
            return
        if result.state == State.PASSED:
            self.record.passed[result.job.name] = round(result.seconds)
        elif result.is_failure:
            self.record.failed.append(result.job.name)
        draft = FILE.with_suffix(".new")
        draft.write_text(json.dumps(asdict(self.record), indent=1))
        draft.replace(FILE)


def saved() -> Record:
    """Return the results of the last run. A missing or damaged file means that everything runs again."""
    try:
        return Record(**json.loads(FILE.read_text()))
    except (FileNotFoundError, ValueError, TypeError):
        return Record()


def _identity() -> str:
    selection = [f"{name}={value}" for name in SELECTING if (value := os.environ.get(name))]
    return " ".join([source_identity(), *selection])


def source_identity() -> str:
    """Return the commit, with a digest of the changed and untracked files if there are any."""
    commit = changes.git("rev-parse", "HEAD").strip()
    untracked = changes.git("ls-files", "--others", "--exclude-standard", "-z").split("\0")[:-1]
    files = sorted({*changes.since("HEAD"), *untracked})
    digest = hashlib.sha256()
    for file in files:
        digest.update(file.encode())
        if (ROOT / file).is_file():
            digest.update((ROOT / file).read_bytes())
    return f"{commit}+{digest.hexdigest()[:12]}" if files else commit
