"""The jobs of `make test-release` that have passed, so that the next run resumes after them."""

from __future__ import annotations

import hashlib
import json

from . import changes
from .job_queue import RESULTS, Result, State
from .suite import ROOT

FILE = RESULTS / "release.json"


class Progress:
    """Results count only for the source that they were obtained with."""

    def __init__(self) -> None:
        self._source = source_identity()
        saved = json.loads(FILE.read_text()) if FILE.exists() else {}
        self.passed: dict[str, float] = saved["passed"] if saved.get("source") == self._source else {}
        """The seconds of each job, by its name"""

    def note(self, result: Result) -> None:
        """Save a result if it is a pass."""
        if result.state != State.PASSED:
            return
        self.passed[result.job.name] = round(result.seconds)
        draft = FILE.with_suffix(".new")
        draft.write_text(json.dumps({"source": self._source, "passed": self.passed}, indent=1))
        draft.replace(FILE)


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
