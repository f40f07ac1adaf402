"""The printed matrix: each place has the result of its cells, or the number of the note that says why it has none."""

from __future__ import annotations

from collections.abc import Mapping

from moorings_core.base.terminal.output import aligned

from .cells import CELLS, FAULTS, TARGETS
from .gaps import GAPS, Gap

LEGEND = "ok, FAILED: run now    -: a cell that was not run    =: the same as another cell    n/a: without meaning"


def render(passed: Mapping[str, bool]) -> str:
    """Return the matrix for results by cell name."""
    rows = [["", *FAULTS], *([target, *(_entry(target, fault, passed) for fault in FAULTS)] for target in TARGETS)]
    table = aligned(rows)
    targets = [f"{target}: {parts}" for target, parts in TARGETS.items() if parts]
    return "\n".join([*table, "", LEGEND, *(f"[{number}] {_note(gap)}" for number, gap in enumerate(GAPS, 1)), "", *targets])


def _entry(target: str, fault: str, passed: Mapping[str, bool]) -> str:
    for number, gap in enumerate(GAPS, 1):
        if target in gap.targets and fault in gap.faults:
            return f"{'=' if gap.same else 'n/a'} [{number}]"
    results = [passed.get(cell.name) for cell in CELLS if cell.place == (target, fault)]
    return "FAILED" if False in results else "ok" if all(results) else "-"


def _note(gap: Gap) -> str:
    same = ", ".join(dict.fromkeys(":".join(gap.same_as(fault)) for fault in gap.faults))
    return f"{same}: {gap.reason}" if gap.same else gap.reason
