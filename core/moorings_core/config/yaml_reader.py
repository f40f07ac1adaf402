"""Typed YAML parser: every error names file, line, field path and what was expected.

A parser is a function from a Cursor (one YAML node with its path) to a value; `record` combines parsers into a dataclass. What a
parser takes it also says as JSON Schema (`schema_of`), so that editors and the reader agree.
"""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, TypeVar

import yaml

from moorings_core.base.suggestions import nearest
from moorings_core.base.values.durations import seconds_of
from moorings_core.base.values.quantity import to_int

from . import yaml_nodes
from .errors import NO_SPACE, ConfigError, combine_errors, not_yaml
from .passwords import FIELD as PASSWORD

T = TypeVar("T")
Parser = Callable[["Cursor"], T]
Schema = dict[str, Any]
LABEL = r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?"
_SCHEMA = "schema"


def with_schema(parser: Parser[T], schema: Schema) -> Parser[T]:
    """Return the parser with the JSON Schema of what it takes."""
    setattr(parser, _SCHEMA, schema)
    return parser


def schema_of(parser: Parser[Any]) -> Schema:
    """Return the JSON Schema of what a parser takes; one without a schema accepts anything."""
    found: Schema = getattr(parser, _SCHEMA, {})
    return found


@dataclass(frozen=True, slots=True)
class Cursor:
    """One YAML node, its path in the document and the name of the source."""

    node: yaml.Node
    path: str
    source: str

    def fail(self, expected: str) -> ConfigError:
        """Return the error for this node; the caller raises it."""
        return ConfigError(self.source, self.node.start_mark.line + 1, self.path, expected)

    def value(self) -> Any:
        """Return the node as plain Python values. Raises ConfigError."""
        try:
            return yaml_nodes.construct(self.node)
        except ValueError as error:
            raise self.fail(str(error)) from None

    def fields(self) -> dict[str, Cursor]:
        """Return a mapping's fields, merged ones ("<<") included; an empty section has none. Duplicates are an error."""
        if self.is_empty():
            return {}
        if not isinstance(self.node, yaml.MappingNode):
            missing = NO_SPACE.match(str(self.node.value)) if self._is_printable() and not self.is_quoted() else None
            raise self.fail(
                f"expected a mapping, got {self.describe()}" + (f": a space is missing after {missing[1]!r}" if missing else "")
            )
        found: dict[str, Cursor] = {}
        merged: list[Cursor] = []
        for key, child in self.node.value:
            if not isinstance(key, yaml.ScalarNode):
                raise ConfigError(self.source, key.start_mark.line + 1, self.path, "expected a name before the colon (is this a template?)")
            cursor = Cursor(child, f"{self.path}.{key.value}".lstrip("."), self.source)
            if key.tag == yaml_nodes.MERGE:
                sources = [cursor] if isinstance(child, yaml.MappingNode) else cursor.items()
                merged += [replace(source, path=self.path) for source in sources]
                continue
            if key.value in found:
                raise ConfigError(self.source, key.start_mark.line + 1, cursor.path, "is given twice")
            found[str(key.value)] = cursor
        return {name: field for other in reversed(merged) for name, field in other.fields().items()} | found

    def items(self) -> list[Cursor]:
        """Return a sequence's items; an empty section has none."""
        if self.is_empty():
            return []
        if not isinstance(self.node, yaml.SequenceNode):
            hint = f": write it as a list, [{self.node.value}]" if self._is_printable() else ""
            raise self.fail(f"expected a list, got {self.describe()}{hint}")
        return [Cursor(child, f"{self.path}[{i}]", self.source) for i, child in enumerate(self.node.value)]

    def at(self, path: str) -> Cursor:
        """Return the node at a path such as "storage[0].parameters.fsType", or the last that is there on the way."""
        found = self
        for field, index in re.findall(r"([^.\[\]]+)|\[(\d+)\]", path):
            if isinstance(found.node, yaml.MappingNode):
                inner = found.fields().get(field)
            else:
                inner = dict(enumerate(found.items())).get(int(index)) if index and isinstance(found.node, yaml.SequenceNode) else None
            if inner is None:
                return found
            found = inner
        return found

    def leaves(self) -> Iterator[Cursor]:
        """Yield every value that is neither a mapping nor a list, and each of what aliases name once."""
        waiting, seen = [self], set[int]()
        while waiting:
            found = waiting.pop()
            if id(found.node) in seen:
                continue
            seen.add(id(found.node))
            if isinstance(found.node, yaml.MappingNode):
                waiting += reversed(found.fields().values())
            elif isinstance(found.node, yaml.SequenceNode):
                waiting += reversed(found.items())
            else:
                yield found

    def remove(self, path: str) -> None:
        """Remove the node at a path from the document."""
        above, _, field = path.removesuffix("]").rpartition("[" if path.endswith("]") else ".")
        node = self.at(above).node
        if isinstance(node, yaml.SequenceNode) and field.isdecimal():
            del node.value[int(field) : int(field) + 1]
        elif isinstance(node, yaml.MappingNode):
            node.value = [(key, value) for key, value in node.value if key.value != field]

    def is_empty(self) -> bool:
        """Whether the value is empty, as where all fields of a section are comments."""
        return isinstance(self.node, yaml.ScalarNode) and self.node.style is None and self.node.value in ("", "~", "null")

    def is_quoted(self) -> bool:
        """Whether the value is a quoted string."""
        return isinstance(self.node, yaml.ScalarNode) and self.node.style is not None

    def describe(self) -> str:
        """Return a short description of the value."""
        if self.is_empty():
            return "nothing"
        if self._is_printable():
            return f"{'the text ' if self.is_quoted() else ''}{self.node.value!r}"
        if isinstance(self.node, yaml.ScalarNode):
            return "a single value"
        return "a list" if isinstance(self.node, yaml.SequenceNode) else "a mapping"

    def _is_printable(self) -> bool:
        return isinstance(self.node, yaml.ScalarNode) and self.path.rpartition(".")[2] != PASSWORD


def parse_document(text: str, source: str) -> Cursor | None:
    """Return the root of a YAML document, or None when it is empty. Raises ConfigError where it is not valid YAML."""
    root = compose_document(text, source)
    if root is not None:
        yaml_nodes.require_readable(root.node, source)
    return root


def compose_document(text: str, source: str) -> Cursor | None:
    """As `parse_document`, but single values may be unreadable."""
    try:
        node = yaml.compose(text, Loader=yaml_nodes.Composer)
    except yaml.YAMLError as error:
        raise not_yaml(error, text, source) from None
    if node is None:
        return None
    yaml_nodes.require_bounded(node, source)
    return Cursor(node, "", source)


def record(kind: Callable[..., T], fields: Mapping[str, tuple[str, Parser[Any]]]) -> Parser[T]:
    """Return a parser of mappings into `kind`; fields maps a name in the file to (attribute, parser)."""

    def parse(cursor: Cursor) -> T:
        values, errors = {}, []
        previous = ""
        for name, child in cursor.fields().items():
            try:
                if name not in fields:
                    raise child.fail(f"no such field; {_advice_for_field(name, previous, fields)}")
                previous = name
                attribute, parser = fields[name]
                if child.is_empty() and "null" in schema_of(parser).get("type", ()):
                    continue  # a section whose fields are all comments has its defaults
                values[attribute] = parser(child)
            except ConfigError as error:
                errors.append(error)
        if errors:
            raise combine_errors(errors)
        return kind(**values)

    properties = {name: schema_of(parser) for name, (_, parser) in fields.items()}
    return with_schema(parse, {"type": ["object", "null"], "properties": properties, "additionalProperties": False})


def _advice_for_field(name: str, previous: str, fields: Mapping[str, tuple[str, Parser[Any]]]) -> str:
    """Return what to do about an unknown field. previous: the last known field above it, to which it may belong."""
    if previous and name in schema_of(fields[previous][1]).get("properties", ()):
        return f"indent it if it belongs to {previous}"
    return suggest(name, list(fields))


def list_of(parser: Parser[T]) -> Parser[tuple[T, ...]]:
    """Return a parser of lists."""

    def parse(cursor: Cursor) -> tuple[T, ...]:
        item_schema = schema_of(parser)
        if "properties" in item_schema and not isinstance(cursor.node, yaml.SequenceNode) and not cursor.is_empty():
            names = ", ".join(item_schema["properties"])
            raise cursor.fail(f"expected a list, got {cursor.describe()}: begin each item with '- '; an item has the fields {names}")
        values, errors = [], []
        for item in cursor.items():
            try:
                values.append(parser(item))
            except ConfigError as error:
                errors.append(error)
        if errors:
            raise combine_errors(errors)
        return tuple(values)

    return with_schema(parse, {"type": ["array", "null"], "items": schema_of(parser)})


def text(cursor: Cursor) -> str:
    """Parse a non-empty string."""
    value = cursor.value()
    if not isinstance(value, str) or not value:
        raise cursor.fail(_no_text(cursor))
    return value


def amount(cursor: Cursor) -> int:
    """Parse a quantity that is not negative."""
    try:
        if (found := to_int(str(cursor.value()))) >= 0:
            return found
    except ValueError:
        pass
    raise cursor.fail(f"expected an amount such as 100Mi or 8, got {cursor.describe()}")


def any_text(cursor: Cursor) -> str:
    """Parse a string, the empty one too."""
    value = cursor.value()
    if not isinstance(value, str):
        raise cursor.fail(_no_text(cursor))
    return value


def _no_text(cursor: Cursor) -> str:
    """Return what is wrong where YAML sees a number, a date, true or false, or nothing."""
    hint = f': write it in quotes, "{cursor.node.value}"' if isinstance(cursor.node, yaml.ScalarNode) and cursor.node.value else ""
    return f"expected a string, got {cursor.describe()}{hint}"


def https_url(cursor: Cursor) -> str:
    """Parse an https URL."""
    value = text(cursor)
    if not re.fullmatch(r"https://[^/?#\s]+(/[^?#\s]*)?", value):
        raise cursor.fail(f"expected a URL such as https://issuer.example.org, got {value!r}")
    return value


def name(cursor: Cursor) -> str:
    """Parse a DNS label: lower-case letters, digits and dashes."""
    value = text(cursor)
    if not re.fullmatch(LABEL, value):
        likely = re.sub(r"[^a-z0-9]+", "-", value.lower()).strip("-")[:63]
        hint = f"; did you mean {likely!r}?" if value.isascii() and likely else ""
        raise cursor.fail(f"expected a name of lower-case letters, digits and '-' (at most 63), got {value!r}{hint}")
    return value


def duration_in(written: str, cursor: Cursor) -> float:
    """Parse a duration in the value at a cursor into seconds: from zero to ten years."""
    seconds = seconds_of(written)
    if seconds is None or seconds > 3650 * 86400:
        raise cursor.fail(f"expected a duration such as 15m, 1h30m, 500ms or 7d, of at most 3650d, got {cursor.describe()}")
    return seconds


def duration(cursor: Cursor) -> float:
    """Parse a duration into seconds: from zero to ten years."""
    return duration_in(str(cursor.value()), cursor)


def interval(cursor: Cursor) -> float:
    """Parse a duration of at least one second."""
    seconds = duration(cursor)
    if seconds < 1:
        raise cursor.fail(f"expected a duration such as 15m, of at least 1s, got {cursor.describe()}")
    return seconds


def boolean(cursor: Cursor) -> bool:
    """Parse true or false."""
    value = cursor.value()
    if not isinstance(value, bool):
        raise cursor.fail(f"expected true or false, got {cursor.describe()}{_unquoted(cursor)}")
    return value


def integer(low: int, high: int) -> Parser[int]:
    """Return a parser of whole numbers from low to high."""

    def parse(cursor: Cursor) -> int:
        value = cursor.value()
        if not isinstance(value, int) or isinstance(value, bool) or not low <= value <= high:
            raise cursor.fail(f"expected a whole number from {low} to {high}, got {cursor.describe()}{_unquoted(cursor)}")
        return value

    return with_schema(parse, {"type": "integer", "minimum": low, "maximum": high})


def number(low: float) -> Parser[float]:
    """Return a parser of numbers not below low."""

    def parse(cursor: Cursor) -> float:
        value = cursor.value()
        if not isinstance(value, int | float) or isinstance(value, bool) or value < low:
            raise cursor.fail(f"expected a number of at least {low:g}, got {cursor.describe()}{_unquoted(cursor)}")
        return float(value)

    return with_schema(parse, {"type": "number", "minimum": low})


def _unquoted(cursor: Cursor) -> str:
    """Return a hint where a number, true or false stands in quotes."""
    if not cursor.is_quoted() or not re.fullmatch(r"\s*([\d.]+|true|false)\s*", str(cursor.node.value), re.IGNORECASE):
        return ""
    return f": leave out the quotes, {cursor.node.value.strip()}"


def choice(*allowed: str) -> Parser[str]:
    """Return a parser of one of the allowed words."""

    def parse(cursor: Cursor) -> str:
        value = cursor.value()
        if value not in allowed:
            near = nearest(str(value), allowed)
            hint = f"; did you mean {near!r}?" if near else ""
            raise cursor.fail(f"expected one of {', '.join(allowed)}, got {cursor.describe()}{hint}")
        return str(value)

    return with_schema(parse, {"enum": list(allowed)})


def network(cursor: Cursor) -> str:
    """Parse an address range such as 10.64.0.0/16."""
    given = text(cursor)
    try:
        return str(ipaddress.ip_network(given))
    except ValueError as error:
        try:
            hint = f"; did you mean {ipaddress.ip_network(given, strict=False)}?"
        except ValueError:
            hint = ""
        raise cursor.fail(f"expected an address range such as 10.64.0.0/16: {error}{hint}") from error


def address(cursor: Cursor) -> str:
    """Parse an IP address."""
    try:
        return str(ipaddress.ip_address(text(cursor)))
    except ValueError as error:
        raise cursor.fail(f"expected an IP address: {error}") from error


def server_address(cursor: Cursor) -> str:
    """Parse an IP address with an optional port: 192.0.2.1, 192.0.2.1:5353 or [2001:db8::1]:5353."""
    value = text(cursor)
    if value.count(":") != 1 and not value.startswith("["):
        return address(cursor)
    host, _, port = value.rpartition(":")
    try:
        host = f"[{ipaddress.IPv6Address(host[1:-1])}]" if host[:1] + host[-1:] == "[]" else str(ipaddress.IPv4Address(host))
        if not 0 < int(port) <= 65535:
            raise ValueError(f"{port} is not a port from 1 to 65535")
    except ValueError as error:
        raise cursor.fail(f"expected an IP address, ADDRESS:PORT or [ADDRESS]:PORT: {error}") from error
    return f"{host}:{int(port)}"


def free_form(cursor: Cursor) -> dict[str, Any]:
    """Parse a mapping that belongs to a backend: any fields."""
    cursor.fields()
    value: dict[str, Any] = cursor.value() or {}
    return value


def labels(cursor: Cursor) -> dict[str, str]:
    """Parse a mapping of strings."""
    return {key: any_text(child) for key, child in cursor.fields().items()}


def suggest(given: str, known: Sequence[str]) -> str:
    """Return a suggestion for a misspelt name, or all names."""
    near = nearest(given, known)
    return f"did you mean {near!r}?" if near else f"expected one of {', '.join(known)}"


with_schema(text, {"type": "string", "minLength": 1})
with_schema(any_text, {"type": "string"})
with_schema(amount, {"type": ["string", "integer"]})
with_schema(boolean, {"type": "boolean"})
with_schema(name, {"type": "string", "pattern": f"^{LABEL}$"})
with_schema(interval, {"type": "string"})
with_schema(duration, {"anyOf": [{"type": "string"}, {"const": 0}]})
with_schema(https_url, {"type": "string", "pattern": "^https://"})
with_schema(network, {"type": "string", "pattern": "^[0-9a-fA-F:.]+(/[0-9]+)?$"})
with_schema(address, {"type": "string", "pattern": "^[0-9a-fA-F:.]+$"})
with_schema(free_form, {"type": ["object", "null"]})
with_schema(labels, {"type": ["object", "null"], "additionalProperties": {"type": "string"}})
