"""`start` makes every process of this Python environment record its lines; `report` ends that, and prints coverage.py's table."""

from __future__ import annotations

import argparse
import shutil
import sys
import sysconfig
from pathlib import Path

import coverage

from tests.gates.suite import ROOT

from . import marks, recorder

DATA = ROOT / "build/coverage"
SITE = Path(sysconfig.get_path("purelib"))
MODULE, HOOK = SITE / "_moorings_coverage.py", SITE / "_moorings_coverage.pth"


def start() -> None:
    if sys.version_info < (3, 12):
        sys.exit("measuring needs Python 3.12 or later: run `UV_PYTHON=3.14 make coverage`")
    marks.create(DATA, sorted(ROOT.glob("*/moorings_*/**/*.py")))
    shutil.copy(recorder.__file__, MODULE)
    HOOK.write_text(f"import {MODULE.stem}; {MODULE.stem}.start({str(DATA)!r})\n")


def report() -> None:
    HOOK.unlink(missing_ok=True)
    MODULE.unlink(missing_ok=True)
    lines = marks.collect(DATA)
    measurement = coverage.Coverage(data_file=DATA / ".coverage")
    measurement.erase()
    measurement.get_data().add_lines(lines)
    measurement.report(sort="-cover", skip_empty=True)


if __name__ == "__main__":
    verbs = {"start": start, "report": report}
    parser = argparse.ArgumentParser(prog="python -m tests.line_coverage", description=__doc__)
    parser.add_argument("verb", choices=verbs)
    verbs[parser.parse_args().verb]()
