"""The recorded seconds of each test file, from which the queue makes its batches and CI its plan."""

from __future__ import annotations

import functools
from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from pathlib import Path
from xml.etree import ElementTree

TABLE = Path(__file__).with_name("durations.txt")
HEADER = "# Seconds of each file, or suite without files, beside other jobs on two cores. `make test-own RECORD=1` writes this."
UNKNOWN_SECONDS = 20.0
WORKERS = 3
"""The jobs that ran side by side when the table was recorded"""


@functools.cache
def recorded() -> dict[str, float]:
    """Return the table."""
    rows = (line.split(maxsplit=1) for line in TABLE.read_text().splitlines() if not line.startswith("#"))
    return {name: float(seconds) for seconds, name in rows}


def of(name: str) -> float:
    """Return the seconds of a file or suite, or a guess for a new one."""
    return recorded().get(name, UNKNOWN_SECONDS)


def in_reports(reports: Iterable[Path]) -> dict[str, float]:
    """Return the seconds of each file in pytest's JUnit reports, fixtures included."""
    seconds: Counter[str] = Counter()
    for report in reports:
        for case in ElementTree.parse(report).iter("testcase"):
            if module := case.get("classname"):
                seconds[_file_of(module)] += float(case.attrib["time"])
    return seconds


def _file_of(class_name: str) -> str:
    """JUnit's attribute `file` won't do: for a contract it names the test kit."""
    modules = [name for name in class_name.split(".") if not name.startswith("Test")]
    return "/".join(modules) + ".py"


def record(measured: Mapping[str, float], existing: Collection[str]) -> None:
    """Update the table, and drop the files and suites that don't exist."""
    table = {**recorded(), **measured}
    rows = [f"{table[name]:7.1f} {name}" for name in sorted(table) if name in existing]
    TABLE.write_text("\n".join([HEADER, *rows, ""]))
