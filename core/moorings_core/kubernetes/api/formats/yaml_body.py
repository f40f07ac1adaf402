"""YAML request bodies as JSON values, with upstream's semantics and limits on depth, aliases and merge keys.

libyaml parses; values are built from its events, so that depth and growth are known before memory is taken. libyaml holds Python's
global lock for up to seconds on 3 MB, therefore a document above `MAX_YAML_IN_PROCESS_BYTES` is parsed by a process of its own.
Source: sigs.k8s.io/yaml, which decodes by go-yaml v2: decode.go for aliases and merge keys, scannerc.go for the depth.
"""

from __future__ import annotations

import gc
import sys
from dataclasses import dataclass
from typing import Any, NamedTuple

import orjson
import yaml

from moorings_core.base import programs
from moorings_core.base.limits import MAX_BODY_BYTES, MAX_BODY_DEPTH, MAX_YAML_IN_PROCESS_BYTES, MAX_YAML_SECONDS
from moorings_core.kernel.oom_score import without_oom_protection

MERGE = "tag:yaml.org,2002:merge"
COLLECTIONS = (None, "!", "tag:yaml.org,2002:map", "tag:yaml.org,2002:seq")
FREE_ALIASES = 100
FREE_DECODES = 1000
RATIO_LOW = 400_000
RATIO_HIGH = 4_000_000
SCALARS_KEPT = 10_000


class YamlError(ValueError):
    """A body is not valid YAML, or expands to more than is accepted."""


class Document(NamedTuple):
    """A YAML document as JSON, and an error for each duplicate key."""

    json: bytes
    duplicates: list[str]


def parse(body: bytes) -> Document:
    """Return a document. Raises YamlError. Blocks for as long as it takes."""
    if len(body) <= MAX_YAML_IN_PROCESS_BYTES:
        return _Builder(body).document()
    command = (sys.executable, "-P", "-m", __name__)
    try:
        done = programs.run(without_oom_protection(command), input=body, timeout=MAX_YAML_SECONDS, check=False)
    except programs.ProgramTimeout as error:
        raise YamlError(f"it takes longer than {MAX_YAML_SECONDS} seconds to parse; send JSON") from error
    if done.returncode:
        raise YamlError("it cannot be parsed; send JSON")
    said, _, text = done.stdout_bytes.partition(b"\n")
    answer = orjson.loads(said)
    if "error" in answer:
        raise YamlError(answer["error"])
    return Document(text, answer["duplicates"])


def main() -> None:
    """Parse standard input in a process of its own: a line with duplicates or an error, then the document as JSON."""
    gc.disable()
    try:
        document = _Builder(sys.stdin.buffer.read()).document()
    except YamlError as error:
        sys.stdout.buffer.write(orjson.dumps({"error": str(error)}))
    else:
        sys.stdout.buffer.write(orjson.dumps({"duplicates": document.duplicates}) + b"\n")
        sys.stdout.buffer.write(document.json)


@dataclass(slots=True)
class _Size:
    """How much a part of a document stands for: nodes decoded, bytes of text."""

    nodes: int = 0
    bytes: int = 0


@dataclass(slots=True)
class _Open:
    """A mapping or sequence whose end is still to come; key: that of the next value, if one was read."""

    value: Any
    anchor: str | None
    before: _Size
    has_key: bool = False
    key: Any = None
    line: int = 0


class _Builder:
    """Builds the value of one document from the parser's events."""

    def __init__(self, body: bytes) -> None:
        self._loader = yaml.CSafeLoader(body)
        self._resolve: Any = self._loader.resolve
        self._open: list[_Open] = []
        self._anchors: dict[str, tuple[Any, _Size] | None] = {}
        self._scalars: dict[str, Any] = {}
        self._total, self._aliased = _Size(), _Size()
        self._duplicates: list[str] = []
        self._result: Any = None

    def document(self) -> Document:
        """Return the document. Raises YamlError."""
        try:
            self._read()
            return Document(orjson.dumps(self._result, option=orjson.OPT_NON_STR_KEYS), self._duplicates)
        except yaml.MarkedYAMLError as error:
            raise YamlError(f"{_line(error)}{error.problem}") from error
        except yaml.reader.ReaderError as error:
            raise YamlError(error.reason) from error
        except (yaml.YAMLError, TypeError, ValueError, OverflowError) as error:
            raise YamlError(str(error)) from error

    def _read(self) -> None:
        """Read the first document; what follows it is ignored, as upstream does."""
        while (event := self._loader.get_event()) is not None:
            if isinstance(event, yaml.ScalarEvent):
                self._count(len(event.value))
                self._add(self._scalar(event), event.anchor, event)
            elif isinstance(event, yaml.CollectionStartEvent):
                self._begin(event)
            elif isinstance(event, yaml.CollectionEndEvent):
                self._end(event)
            elif isinstance(event, yaml.AliasEvent):
                self._alias(event)
            elif isinstance(event, yaml.DocumentEndEvent):
                return

    def _count(self, size: int) -> None:
        self._total.nodes += 1
        self._total.bytes += size

    def _scalar(self, event: Any) -> Any:
        """Return the value of a scalar; plain ones are few and come often."""
        plain = event.implicit[0] and event.tag is None
        if plain and event.value in self._scalars:
            return self._scalars[event.value]
        tag = event.tag if event.tag not in (None, "!") else self._resolve(yaml.ScalarNode, event.value, event.implicit)
        if tag == MERGE:
            return _MERGE
        construct = self._loader.yaml_constructors.get(tag) or self._loader.yaml_constructors[None]
        value = construct(self._loader, yaml.ScalarNode(tag, event.value, event.start_mark, event.end_mark))
        if plain and len(self._scalars) < SCALARS_KEPT:
            self._scalars[event.value] = value
        return value

    def _begin(self, event: Any) -> None:
        if len(self._open) >= MAX_BODY_DEPTH:
            raise YamlError(f"exceeded max depth of {MAX_BODY_DEPTH}")
        if event.tag not in COLLECTIONS:
            raise YamlError(f"line {event.start_mark.line + 1}: could not determine a constructor for the tag {event.tag!r}")
        before = _Size(self._total.nodes, self._total.bytes)
        self._count(2)
        if event.anchor is not None:
            self._anchors[event.anchor] = None
        self._open.append(_Open({} if isinstance(event, yaml.MappingStartEvent) else [], event.anchor, before))

    def _end(self, event: Any) -> None:
        done = self._open.pop()
        self._add(done.value, done.anchor, event, done.before)

    def _alias(self, event: Any) -> None:
        """Expand an alias, unless aliases make up too much of the document."""
        if event.anchor not in self._anchors:
            raise YamlError(f"unknown anchor '{event.anchor}' referenced")
        found = self._anchors[event.anchor]
        if found is None:
            raise YamlError(f"anchor '{event.anchor}' value contains itself")
        value, size = found
        self._total.nodes += 1 + size.nodes
        self._total.bytes += size.bytes
        self._aliased.nodes += size.nodes
        self._aliased.bytes += size.bytes
        aliases, nodes = self._aliased.nodes, self._total.nodes
        excessive = aliases > FREE_ALIASES and nodes > FREE_DECODES and aliases / nodes > allowed_ratio(nodes)
        if excessive or self._aliased.bytes > MAX_BODY_BYTES:
            raise YamlError("document contains excessive aliasing")
        self._add(value, None, event)

    def _add(self, value: Any, anchor: str | None, event: Any, before: _Size | None = None) -> None:
        """Put a complete value where it belongs: into the innermost open collection, as key or value."""
        if anchor is not None:
            begun = before or _Size(self._total.nodes - 1, self._total.bytes - len(event.value))
            self._anchors[anchor] = value, _Size(self._total.nodes - begun.nodes, self._total.bytes - begun.bytes)
        if not self._open:
            self._result = value
            return
        parent = self._open[-1]
        if isinstance(parent.value, list):
            parent.value.append("<<" if value is _MERGE else value)
        elif not parent.has_key:
            parent.has_key, parent.key, parent.line = True, value, event.start_mark.line + 1
        else:
            parent.has_key = False
            if parent.key is _MERGE:
                self._merge(parent, value)
            else:
                self._set(parent, parent.key, "<<" if value is _MERGE else value)

    def _merge(self, parent: _Open, value: Any) -> None:
        """Merge the keys of other mappings; of several the earlier ones have precedence."""
        for each in reversed(value) if isinstance(value, list) else (value,):
            if not isinstance(each, dict):
                raise YamlError("map merge requires map or sequence of maps as the value")
            for key, child in each.items():
                self._set(parent, key, child)

    def _set(self, parent: _Open, key: Any, value: Any) -> None:
        if isinstance(key, dict | list):
            raise YamlError(f"line {parent.line}: invalid map key: {key!r:.80}")
        if key in parent.value:
            self._duplicates.append(f'line {parent.line}: key "{key}" already set in map')
        parent.value[key] = value


_MERGE = object()


def _line(error: yaml.MarkedYAMLError) -> str:
    """Return where an error is, as upstream counts lines. Source: go-yaml decode.go, parser.fail."""
    marks = [mark.line for mark in (error.problem_mark, error.context_mark) if mark is not None and mark.line]
    if not marks:
        return ""
    scanning = isinstance(error, yaml.scanner.ScannerError) and error.problem_mark is not None and error.problem_mark.line
    return f"line {marks[0] + 1 if scanning else marks[0]}: "


def allowed_ratio(nodes: int) -> float:
    """Return how much of a document's nodes may come from aliases: the more there are, the less. Source: go-yaml, allowedAliasRatio."""
    if nodes <= RATIO_LOW:
        return 0.99
    if nodes >= RATIO_HIGH:
        return 0.10
    return 0.99 - 0.89 * (nodes - RATIO_LOW) / (RATIO_HIGH - RATIO_LOW)


if __name__ == "__main__":
    main()
