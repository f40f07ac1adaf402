"""A trace: CSV with one row for machines that come, or for a job, in the order of time. It is read as a stream.

docs/guides/capacity.md has the columns. Source of the quoting: RFC 4180.
"""

import csv
import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple, TypeVar

from moorings_core.base.limits import MAX_PLANNED_PODS
from moorings_core.base.suggestions import nearest
from moorings_core.kubernetes.scheduler.state.pod_resources import CPU, MEMORY, PODS, STORAGE

from . import trace_values
from .errors import BadInput

T = TypeVar("T")
MACHINE = "machine"
JOB = "job"
REQUIRED = ("time", "kind", CPU, MEMORY)
RESOURCES = (CPU, MEMORY, STORAGE, PODS, "gpu")
"""Beside these, a column with "/" in its name is an extended resource"""
KNOWN = ("time", "kind", "name", "count", "duration", "priority", "labels", *RESOURCES)
DELIMITERS = ",;\t|"
MAX_LINES_ABOVE_HEADER = 20
EMPTY = ("", "na", "n/a", "nan", "null", "none", "-")


class Row(NamedTuple):
    """`replicas` equal machines or tasks. duration: seconds that a machine stays or a task runs, infinite where none is given.

    resources: cpu in millicores, all else in units. labels: those of machines, or those that a job's machines need.
    """

    time: float
    kind: str
    name: str
    replicas: int
    resources: tuple[tuple[str, int], ...]
    duration: float = math.inf
    priority: int = 0
    labels: tuple[tuple[str, str], ...] = ()


class Trace:
    """The rows of a trace, once. Raises BadInput with file, line and column."""

    def __init__(self, lines: Iterable[str], source: str) -> None:
        self._lines, self._source, self._line = iter(lines), source, 0
        self._delimiter, self._columns = self._header()
        self.ignored = [name for name in self._columns if name and name not in KNOWN and "/" not in name]
        """The columns that mean nothing here"""
        self.may_have_serial_dates = True
        """Whether all times so far could be a spreadsheet's dates"""
        self._check_columns()
        self._resources = sorted(name for name in self._columns if name in RESOURCES or "/" in name)

    def __iter__(self) -> Iterator[Row]:
        last = -math.inf
        for cells in self._records():
            row = self._row(cells)
            if row.time < last:
                raise self._error(f"time {cells['time']!r} is earlier than the previous row's time: sort the rows by time")
            last = row.time
            self.may_have_serial_dates = self.may_have_serial_dates and trace_values.is_like_serial_date(cells["time"])
            yield row

    def _numbered(self) -> Iterator[str]:
        for line in self._lines:
            self._line += 1
            if not line.lstrip().startswith("#"):
                yield line

    def _header(self) -> tuple[str, list[str]]:
        for _, line in zip(range(MAX_LINES_ABOVE_HEADER), self._numbered(), strict=False):
            for delimiter in DELIMITERS:
                names = _names(next(csv.reader([line], delimiter=delimiter, skipinitialspace=True), []))
                if "time" in names and "kind" in names:
                    return delimiter, names
        raise BadInput(f"{self._source}: no header found: a trace is CSV that begins with a line such as {','.join(KNOWN[:6])},cpu,memory")

    def _check_columns(self) -> None:
        if missing := [name for name in REQUIRED if name not in self._columns]:
            raise self._error(f"the header lacks the column {missing[0]}")
        if twice := [name for name in self._columns if name and self._columns.count(name) > 1]:
            raise self._error(f"the header has the column {twice[0]} twice")

    def hint(self, ignored: str) -> str:
        """Return the missing column that an ignored one is named like, or ""."""
        return nearest(ignored, set(KNOWN) - set(self._columns))

    def _records(self) -> Iterator[dict[str, str]]:
        try:
            for record in csv.reader(self._numbered(), delimiter=self._delimiter, skipinitialspace=True, strict=True):
                cells = [cell.strip() for cell in record]
                if any(cells[len(self._columns) :]):
                    raise self._error(f"{len(cells)} cells, but the header has {len(self._columns)}")
                if any(cells) and _names(cells) != self._columns:  # files that were joined repeat their header
                    yield dict(zip(self._columns, cells, strict=False))
        except csv.Error as error:
            raise self._error(f"not CSV: {error}") from error

    def _row(self, cells: Mapping[str, str]) -> Row:
        kind = cells.get("kind", "").lower()
        if kind not in (MACHINE, JOB):
            raise self._error(f"kind {cells.get('kind', '')!r}: expected {MACHINE} or {JOB}")
        return Row(
            self._value(cells, "time", trace_values.moment, None),
            kind,
            cells.get("name") or f"{kind} of line {self._line}",
            self._value(cells, "count", lambda cell: trace_values.whole(cell, 0, MAX_PLANNED_PODS), 1),
            tuple((name, value) for name in self._resources if (value := self._amount(cells, name, kind))),
            self._value(cells, "duration", trace_values.seconds, math.inf),
            self._value(cells, "priority", lambda cell: trace_values.whole(cell, -(2**31), 2**31 - 1), 0),
            self._value(cells, "labels", trace_values.labels, ()),
        )

    def _amount(self, cells: Mapping[str, str], name: str, kind: str) -> int:
        if name == PODS and kind == JOB:
            return 0
        return self._value(cells, name, lambda cell: trace_values.amount(name, cell), None if name in REQUIRED else 0)

    def _value(self, cells: Mapping[str, str], column: str, parse: Callable[[str], T], default: T | None) -> T:
        cell = cells.get(column, "")
        if cell.lower() in EMPTY:
            if default is None:
                raise self._error(f"{column} is missing")
            return default
        try:
            return parse(cell if column == "labels" else trace_values.with_decimal_point(cell, self._delimiter))
        except ValueError as error:
            raise self._error(f"{column} {cell[:60]!r}: {error}") from None

    def _error(self, text: str) -> BadInput:
        return BadInput(f"{self._source}:{self._line}: {text}")


def _names(cells: Sequence[str]) -> list[str]:
    return [cell.strip().lstrip("\ufeff").lower() for cell in cells]
