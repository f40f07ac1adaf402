"""The table of the manual that says which suites of `make test-release` have passed, and at which commit."""

from __future__ import annotations

import math
import re
from collections.abc import Sequence

from . import jobs
from .progress import Record
from .suite import ROOT, Suite

PAGE = ROOT / "docs/reference/test-results.md"
START, END = "<!-- results: written by make test-report -->\n", "<!-- end of results -->\n"
HEADER = "| suite | result | commit | version | minutes |\n| --- | --- | --- | --- | ---: |\n"


class NotPublishable(Exception):
    """Nobody could repeat the recorded run."""


def publish(suites: Sequence[Suite], record: Record) -> None:
    """Write the rows of the suites that the record has results of. The others keep theirs, since a whole run takes many calls."""
    if not record.source:
        raise NotPublishable("there are no results; run `make test-release` first")
    if not re.fullmatch(r"[0-9a-f]+", record.source):
        raise NotPublishable(f"the results are of uncommitted changes or of selected tests ({record.source}); commit, and run them whole")
    before, rest = PAGE.read_text().split(START)
    table, after = rest.split(END)
    earlier = {match[1]: match[0] for match in re.finditer(r"^\| `(.+?)` \|.*\n", table, re.MULTILINE)}
    rows = [_row(suite, record) or earlier.get(str(suite)) or f"| `{suite}` | not run | | | |\n" for suite in suites]
    PAGE.write_text("".join([before, START, HEADER, *rows, END, after]))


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
