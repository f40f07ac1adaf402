"""YAML documents as users save, copy and type them, normalized so that every YAML parser accepts them.

Spaces that only look like one (from web pages and word processors) count as spaces where YAML expects some, as tabs do behind a key;
empty documents around the one that says something are left out. Lines keep their numbers. What could be meant in two ways is refused
with its line: indentation by tabs, several documents, values in an unknown encoding.
Source: YAML 1.2.2, sections 5.4 to 5.7 (characters), 6.1 (indentation), 9.2 (streams).
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from contextlib import nullcontext
from pathlib import Path

import yaml

from moorings_core.base import text_files

from .errors import ConfigError, not_yaml
from .yaml_nodes import MAX_FILE_BYTES, Composer, distinct

ODD = "\u00a0\u2002-\u200b\u202f\u205f\u3000\ufeff"
"""Spaces that YAML takes for letters, those without any width among them"""
_KEY = r"""(?:[\w./-]+|"[^"\n]*"|'[^'\n]*'):"""
_INDENTED = re.compile(rf"^[ {ODD}]*[{ODD}][ {ODD}]*", re.MULTILINE)
_BEHIND = re.compile(rf"((?:^|[{{,]) *(?:- +)*(?:-|{_KEY}))[ \t{ODD}]*[\t{ODD}][ \t{ODD}]*", re.MULTILINE)
_TRAILING = re.compile(rf"(?<=\S)[ \t{ODD}]*[\t{ODD}][ \t{ODD}]*(?=$|#)", re.MULTILINE)


def read(path: Path) -> str:
    """Return the one document of a YAML file, "-" is standard input. Raises ConfigError, UnreadableText, OSError."""
    with nullcontext(sys.stdin.buffer) if str(path) == "-" else path.open("rb") as file:
        data = file.read(MAX_FILE_BYTES + 1)
    if len(data) > MAX_FILE_BYTES:
        raise ConfigError(str(path), 1, "", f"expected a YAML file of at most {MAX_FILE_BYTES >> 20} MiB")
    return one_document(text_files.decode(data, str(path)), str(path))


def one_document(text: str, source: str) -> str:
    """Return a text as one document for every YAML reader. Raises ConfigError."""
    text = text.removeprefix("\ufeff")
    try:
        found = _compose(text)
        plain = not any(re.search(f"[{ODD}]", scalar.value) for scalar in _plain_scalars(found))
    except yaml.YAMLError:
        found, plain = [], False
    if not plain:
        text = _with_plain_spaces(text)
        try:
            found = _compose(text)
        except yaml.YAMLError as error:
            raise not_yaml(error, text, source) from None
    return _cut(text, found, source)


def require_document(text: str, source: str) -> None:
    """Raise ConfigError for a cluster file that says nothing, as a failed template or a shell's `>` leaves it."""
    if all(map(_is_empty, _compose(text))):
        raise ConfigError(source, 1, "", "the file is empty, which would reset the whole cluster to its defaults; to do that, write {}")


def _compose(text: str) -> list[yaml.Node]:
    return list(yaml.compose_all(text, Loader=Composer))


def _with_plain_spaces(text: str) -> str:
    if text.lstrip().startswith("{"):
        text = text.replace("\t", " ")  # JSON: indentation means nothing, and strings have no tabs
    text = _INDENTED.sub(lambda found: " " * sum(character not in "\u200b\ufeff" for character in found[0]), text)
    return _TRAILING.sub(" ", _BEHIND.sub(r"\1 ", text))


def _cut(text: str, found: list[yaml.Node], source: str) -> str:
    """Return the text without the empty documents before and after the only one with content."""
    full = [number for number, node in enumerate(found) if not _is_empty(node)]
    if len(full) > 1:
        line = found[full[1]].start_mark.line + 1
        raise ConfigError(source, line, "", "a second document begins here, but only one is read: move it to a separate file")
    if len(found) < 2:
        return text
    events = yaml.parse(text, Loader=yaml.SafeLoader)
    starts = [event.start_mark.index for event in events if isinstance(event, yaml.DocumentStartEvent) and event.start_mark]
    kept = full[0] if full else 0
    start, end = starts[kept] if kept else 0, starts[kept + 1] if kept + 1 < len(starts) else len(text)
    return "\n" * text.count("\n", 0, start) + text[start:end]


def _is_empty(node: yaml.Node | None) -> bool:
    return node is None or (isinstance(node, yaml.ScalarNode) and node.value in ("", "~", "null") and node.style is None)


def _plain_scalars(nodes: list[yaml.Node]) -> Iterator[yaml.ScalarNode]:
    return (node for node in distinct(nodes) if isinstance(node, yaml.ScalarNode) and node.style is None)
