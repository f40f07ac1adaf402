"""Output formats of commands: table, JSON, YAML or names, always on stdout.

Tables are fitted only to a terminal. Elsewhere each row stays on one line, because scripts read them that way.
"""

from __future__ import annotations

import json
import shutil
import sys
import textwrap
from collections.abc import Sequence
from itertools import zip_longest

Row = dict[str, str | int]
GAP = "  "
UNLIMITED = sys.maxsize
DEFAULT_TERMINAL_SIZE = (100, 24)
MIN_COLUMN_WIDTH = 12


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
    """Print aligned columns; the first row is the heading. If names would have to be split, print each row as a list of its fields."""
    text = "\n".join(aligned(rows, line_width()))
    word_count = sum(len(cell.split()) for row in rows for cell in row)
    if len(text.split()) > word_count:
        records = (aligned(list(zip(rows[0], row, strict=True)), line_width()) for row in rows[1:])
        text = "\n\n".join(map("\n".join, records))
    print(text, flush=True)


def line_width() -> int:
    """Return the width of the terminal, or UNLIMITED if stdout is not one."""
    is_terminal = sys.stdout is not None and sys.stdout.isatty()
    return shutil.get_terminal_size(DEFAULT_TERMINAL_SIZE).columns if is_terminal else UNLIMITED


def aligned(rows: Sequence[Sequence[str]], limit: int = UNLIMITED) -> list[str]:
    """Return the text of each row of a table. If the table is wider than `limit`, cells wrap within their columns."""
    widths = _column_widths(list(zip(*rows, strict=True)), limit)
    texts = []
    for row in rows:
        lines = zip_longest(*map(_wrapped, row, widths), fillvalue="")
        texts.append("\n".join(GAP.join(map(str.ljust, line, widths)).rstrip() for line in lines))
    return texts


def folded(text: str, limit: int, indent: int = 4) -> str:
    """Return a text in which lines that are longer than `limit` continue on indented lines."""
    margin = " " * min(indent, limit // 2)
    return "\n".join(part for line in text.split("\n") for part in _wrapped(line, limit, margin))


def _wrapped(text: str, width: int, margin: str = "") -> list[str]:
    return [text] if len(text) <= width else textwrap.wrap(text, width, subsequent_indent=margin, break_on_hyphens=False)


def _column_widths(columns: Sequence[Sequence[str]], limit: int) -> list[int]:
    """Narrow the widest columns first. Words are broken only as a last resort, because users copy names from tables."""
    widths = [max(map(len, column)) for column in columns]
    longest_words = [max(map(len, " ".join(column).split()), default=0) for column in columns]
    room = limit - len(GAP) * (len(columns) - 1)
    while sum(widths) > room:
        wide = [index for index, width in enumerate(widths) if width > MIN_COLUMN_WIDTH]
        if not wide:
            break
        wrappable = [index for index in wide if widths[index] > longest_words[index]]
        widest = max(wrappable or wide, key=lambda index: widths[index])
        widths[widest] -= 1
    return widths


def printable(line: str) -> str:
    """Replace control characters. Values come from files and objects, and an escape sequence in one could hide other output."""
    return line if line.isprintable() else "".join(char if char.isprintable() else "?" for char in line)
