"""Output formats of commands: table, JSON, YAML or names, always on stdout."""

from __future__ import annotations

import json
from collections.abc import Sequence

Row = dict[str, str | int]


def show(output: str, document: dict[str, object], rows: Sequence[Row], columns: Sequence[str]) -> None:
    """Print rows as the user asked: the document as JSON or YAML, names only, or a table (nothing when there are no rows)."""
    if output == "json":
        print(json.dumps(document, indent=2), flush=True)
    elif output == "yaml":
        import yaml

        print(yaml.safe_dump(document, sort_keys=False), end="", flush=True)
    elif output == "name":
        print("".join(f"{row['name']}\n" for row in rows), end="", flush=True)
    elif rows:
        table([[c.upper() for c in columns], *([str(row[c]) for c in columns] for row in rows)])


def table(rows: Sequence[Sequence[str]]) -> None:
    """Print aligned columns; the first row is the heading."""
    print("\n".join(aligned(rows)), flush=True)


def aligned(rows: Sequence[Sequence[str]]) -> list[str]:
    """Return the lines of a table."""
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    return ["  ".join(map(str.ljust, row, widths)).rstrip() for row in rows]


def printable(line: str) -> str:
    """Replace control characters. Values come from files and objects, and an escape sequence in one could hide other output."""
    return line if line.isprintable() else "".join(char if char.isprintable() else "?" for char in line)
