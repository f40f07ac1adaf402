"""The table of the manual that says which suites of `make test-release` have passed, and at which commit."""

from __future__ import annotations

import math
import re
import subprocess
from collections.abc import Sequence

from . import changes, jobs, progress
from .progress import Record
from .suite import ROOT, Suite

PAGE = ROOT / progress.PAGE
START, END = "<!-- results: written by make test-report -->\n", "<!-- end of results -->\n"
HEADER = "| suite | result | commit | version | minutes |\n| --- | --- | --- | --- | ---: |\n"
COMMIT_COLUMN = 3


class NotPublishable(Exception):
    """Nobody could repeat the recorded run."""


def publish(suites: Sequence[Suite], records: Sequence[Record]) -> list[str]:
    """Write the rows of the suites that have results, and return those that changed. A whole run takes many calls, so the others stay."""
    if not records:
        raise NotPublishable("there are no results; run `make test-release` first")
    repeatable = [record for record in records if re.fullmatch(r"[0-9a-f]+", record.source)]
    if not repeatable:
        source = records[-1].source
        raise NotPublishable(f"the results are of uncommitted changes or of selected tests ({source}); commit, and run them whole")
    before, rest = PAGE.read_text().split(START)
    table, after = rest.split(END)
    earlier = {match[1]: match[0] for match in re.finditer(r"^\| `(.+?)` \|.*\n", table, re.MULTILINE)}
    rows = [_newest_row(suite, repeatable, earlier.get(str(suite), f"| `{suite}` | not run | | | |\n")) for suite in suites]
    PAGE.write_text("".join([before, START, HEADER, *rows, END, after]))
    return [row for row in rows if row not in table]


def _newest_row(suite: Suite, records: Sequence[Record], row: str) -> str:
    for record in records:
        candidate = _row(suite, record)
        if candidate and not _is_ancestor(_commit(candidate), _commit(row)):
            row = candidate
    return row


def _commit(row: str) -> str:
    return row.split("|")[COMMIT_COLUMN].strip()


def _is_ancestor(commit: str, other: str) -> bool:
    if commit == other:
        return False
    try:
        changes.git("merge-base", "--is-ancestor", commit, other)
    except subprocess.CalledProcessError:  # also for a commit that this clone lacks
        return False
    return True


def _row(suite: Suite, record: Record) -> str:
    parts = {job.name for job in jobs.in_parts(suite)}
    passed = parts & record.passed.keys()
    failed = parts.intersection(record.failed)
    if not passed and not failed:
        return ""
    if failed - passed:
        result = "**failed**"
    elif passed == parts:
        result = "passed"
    else:
        result = f"{len(passed)} of {len(parts)} parts passed"
    if failed and failed <= passed:
        result += ", after a failure"
    minutes = math.ceil(sum(record.passed[name] for name in passed) / 60) if passed == parts else ""
    return f"| `{suite}` | {result} | {record.source[:8]} | {record.version} | {minutes} |\n"
