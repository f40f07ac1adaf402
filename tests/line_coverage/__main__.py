"""`start` makes every process of this Python environment record its lines; `report` ends that, and prints coverage.py's table."""

from __future__ import annotations

import argparse
import marshal
import shutil
import sys
import sysconfig
from pathlib import Path

import coverage

from tests.gates.suite import ROOT

from . import recorder

DATA = ROOT / "build/coverage"
SITE = Path(sysconfig.get_path("purelib"))
MODULE, HOOK = SITE / "_moorings_coverage.py", SITE / "_moorings_coverage.pth"


def start() -> None:
    if sys.version_info < (3, 12):
        sys.exit("measuring needs Python 3.12 or later: run `UV_PYTHON=3.12 make coverage`")
    offsets = {}
    size = 0
    for file in sorted(ROOT.glob("*/moorings_*/**/*.py")):
        offsets[str(file)] = size
        size += _slots(file)
    DATA.mkdir(parents=True, exist_ok=True)
    (DATA / recorder.OFFSETS).write_bytes(marshal.dumps(offsets))
    (DATA / recorder.LINES).write_bytes(bytes(size))
    shutil.copy(recorder.__file__, MODULE)
    HOOK.write_text(f"import {MODULE.stem}; {MODULE.stem}.start({str(DATA)!r})\n")


def report() -> None:
    HOOK.unlink(missing_ok=True)
    MODULE.unlink(missing_ok=True)
    offsets = marshal.loads((DATA / recorder.OFFSETS).read_bytes())
    marks = (DATA / recorder.LINES).read_bytes()
    lines = {file: [number for number in range(1, _slots(Path(file))) if marks[offset + number]] for file, offset in offsets.items()}
    measurement = coverage.Coverage(data_file=DATA / ".coverage")
    measurement.erase()
    measurement.get_data().add_lines(lines)
    measurement.report(sort="-cover", skip_empty=True)


def _slots(file: Path) -> int:
    """Lines count from 1, and Python reports 0 for the start of a module."""
    return file.read_bytes().count(b"\n") + 2


if __name__ == "__main__":
    verbs = {"start": start, "report": report}
    parser = argparse.ArgumentParser(prog="python -m tests.line_coverage", description=__doc__)
    parser.add_argument("verb", choices=verbs)
    verbs[parser.parse_args().verb]()
