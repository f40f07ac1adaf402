"""Prints findings. Scripts depend on each command's columns, JSON keys and words for verdicts, so a `Layout` names those."""

import json
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from typing import Any

from moorings_core.ports.findings import Finding, Verdict

from .output import aligned, line_width

SHOWN_FAILURES = 4
ADVICE_INDENT = " " * 16


@dataclass(frozen=True, slots=True)
class Layout:
    """How a command shows findings. It refers to the fields of `Finding`, and to `number`, which counts from 1."""

    columns: Sequence[str]
    """A format string for each column"""
    keys: Mapping[str, str] = field(default_factory=dict)
    """The field for each key in JSON"""
    words: Mapping[Verdict, str] = field(default_factory=dict)
    heading: Sequence[str] = ()

    def show(self, findings: Sequence[Finding], output: str = "text") -> None:
        """Print findings as text, or as a list in JSON."""
        if output == "json":
            print(json.dumps(self.records(findings), indent=2), flush=True)
        else:
            print(self._text(findings), flush=True)

    def records(self, findings: Sequence[Finding]) -> list[dict[str, Any]]:
        """Return findings as JSON has them."""
        return [{key: fields[name] for key, name in self.keys.items()} for fields in self._fields(findings)]

    def lines(self, findings: Sequence[Finding]) -> list[str]:
        """Return one line for each finding, for a command's progress or its error. Commas separate the columns that have a value."""
        return [", ".join(filter(None, row)) for row in self._rows(findings)]

    def _rows(self, findings: Sequence[Finding]) -> list[list[str]]:
        return [[column.format_map(fields) for column in self.columns] for fields in self._fields(findings)]

    def _fields(self, findings: Sequence[Finding]) -> Iterator[dict[str, Any]]:
        for number, finding in enumerate(findings, 1):
            word = self.words.get(finding.verdict, finding.verdict.value)
            yield asdict(finding) | {"number": number, "verdict": word}

    def _text(self, findings: Sequence[Finding]) -> str:
        headings = [self.heading] if self.heading else []
        table = aligned([*headings, *self._rows(findings)], line_width())
        paragraphs = table[: len(headings)]
        for row, finding in zip(table[len(headings) :], findings, strict=True):
            paragraphs.append(row)
            if finding.advice:
                paragraphs.append(f"{ADVICE_INDENT}-> {finding.advice}")
        for finding in findings:
            paragraphs.extend(_failures(finding))
        return "\n".join(paragraphs)


PROGRESS = Layout(("{area}: {verdict}", "{text}"))


def _failures(finding: Finding) -> Iterator[str]:
    for failure in finding.failures[:SHOWN_FAILURES]:
        yield f"\n{finding.area}: {failure.hop}\n  observed: {failure.observed}\n  likely cause: {failure.cause}"
    if hidden := finding.failures[SHOWN_FAILURES:]:
        yield f"\n{finding.area}: {len(hidden)} more with -o json"


def exit_code(findings: Sequence[Finding]) -> int:
    """Return 1 if a check has failed, otherwise 0."""
    return int(any(finding.is_error for finding in findings))
