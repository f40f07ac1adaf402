"""CEL type checker against OpenAPI schemas, before there is data: unknown fields and mixed types are found at once.

The schema becomes a message type, which is what the compiler knows structures as. Evaluation needs none of it: it runs on plain data.
Source: apiserver pkg/cel/common (escaping of names, formats), pkg/cel/openapi.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any

from google.protobuf import descriptor_pool, duration_pb2, timestamp_pb2
from google.protobuf.descriptor_pb2 import DescriptorProto, FieldDescriptorProto, FileDescriptorProto

from moorings_core.base.limits import MAX_EXPRESSION_BRACKETS, MAX_EXPRESSION_CODE_LENGTH, MAX_EXPRESSION_LENGTH
from moorings_core.base.values.durations import parse_nanoseconds

from .environment import OPTIONAL_TYPE, Described, checking, described, new_pool
from .errors import CompileError, compile_error

WORDS = """true false null in as break const continue else for function if import let loop package namespace return var void while"""
_RESERVED = frozenset(WORDS.split())
_ESCAPES = (("__", "__underscores__"), (".", "__dot__"), ("-", "__dash__"), ("/", "__slash__"))
_IDENTIFIER = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
WORD = re.compile(r"\w+", re.ASCII)
_TEXT = re.compile(r'"(?:[^"\\]|\\.)*+"' r"|'(?:[^'\\]|\\.)*+'", re.DOTALL)
MESSAGES_AT_ONCE = 100
"""Message types that are added to a pool in one call, during which no other thread runs"""
MAX_MESSAGES = 1000
"""Message types of one environment, which the compiler reads in one call; objects beyond them go unchecked"""
PACKAGE = "moorings.schema"
IDENTIFIERS = "x-moorings-identifiers"
"""Stands in the schema of an object whose fields are identifiers, which expressions have as they are"""
_SCALARS = {
    "string": FieldDescriptorProto.TYPE_STRING,
    "integer": FieldDescriptorProto.TYPE_INT64,
    "number": FieldDescriptorProto.TYPE_DOUBLE,
    "boolean": FieldDescriptorProto.TYPE_BOOL,
}
_WELL_KNOWN = {
    "date": ".google.protobuf.Timestamp",
    "date-time": ".google.protobuf.Timestamp",
    "duration": ".google.protobuf.Duration",
}
_FORMATS = {"date": "timestamp", "date-time": "timestamp", "duration": "duration", "byte": "bytes"}
DYNAMIC = ".google.protobuf.Value"
Schema = Mapping[str, Any]


def escape(name: str) -> str | None:
    """Return the escaped name of a field, or None where expressions can't access it."""
    if name in _RESERVED:
        return f"__{name}__"
    for text, escaped in _ESCAPES:
        name = name.replace(text, escaped)
    return name if _IDENTIFIER.fullmatch(name) else None


def check(expression: str, schemas: Mapping[str, Schema], variables: Mapping[str, str] | None = None) -> str:
    """Check an expression whose variables have these schemas and return the type that it gives. Raises CompileError.

    variables: further ones, by CEL's name of their type.
    """
    return type_name(Checker(schemas, variables, expressions=(expression,)).compile(expression))


def type_name(expression: Any) -> str:
    """Return CEL's name of the type that a compiled expression gives."""
    return str(expression.return_type().name()).lower().replace("<", "(").replace(">", ")")


class Checker:
    """An environment over schemas, which only checks. To make one takes 30 times as long as to compile an expression in it."""

    def __init__(
        self,
        schemas: Mapping[str, Schema],
        variables: Mapping[str, str] | None = None,
        *,
        optional: Sequence[str] = (),
        extensions: Sequence[str] = (),
        expressions: Iterable[str] | None = None,
    ) -> None:
        """Describe the variables that expressions have.

        variables: further ones, by CEL's name of their type. optional: those that are optional values. extensions: what is allowed in
        addition to what every expression may use. expressions: all that will be compiled, if they are known: fields that none of them
        names are left out, as a schema may have more than a message type. Raises CompileError.
        """
        pool = new_pool()
        maker = _Maker(pool, None if expressions is None else {word for text in expressions for word in WORD.findall(text)})
        distinct = {id(schema): schema for schema in schemas.values()}  # one schema is one type: self may be compared with oldSelf
        by_schema = {key: maker.holder(schema) for key, schema in distinct.items()}
        holders = {name: by_schema[id(schema)] for name, schema in schemas.items()}
        maker.finish()
        types = {name: _variable(schema, holders[name]) for name, schema in schemas.items()}
        types |= {name: described(OPTIONAL_TYPE, types[name]) for name in optional}
        types |= {name: described(kind) for name, kind in (variables or {}).items()}
        self._environment = checking(pool, types, extensions)

    def compile(self, expression: str) -> Any:
        """Return an expression as the compiler understands it, for its type and its tree; it can't be evaluated. Raises CompileError."""
        _refuse_too_large(expression)
        try:
            return self._environment.compile(expression)
        except RuntimeError as error:
            raise compile_error(error) from error


def _refuse_too_large(expression: str) -> None:
    """Refuse what would take long to compile; the content of texts does not. Raises CompileError."""
    code = expression if len(expression) <= MAX_EXPRESSION_CODE_LENGTH else _TEXT.sub("''", expression[: MAX_EXPRESSION_LENGTH + 1])
    brackets = code.count("[") + code.count("{")
    for what, size, most in (
        ("code point", len(expression), MAX_EXPRESSION_LENGTH),
        ("code", len(code), MAX_EXPRESSION_CODE_LENGTH),
        ("bracket", brackets, MAX_EXPRESSION_BRACKETS),
    ):
        if size > most:
            raise CompileError(f"<input>:-1:-1: expression {what} size exceeds limit: size: {size}, limit {most}")


def as_values(value: Any, schema: Schema) -> Any:
    """Return a value as expressions over its schema see it: fields by their escaped names, moments, durations and bytes as such."""
    kind = schema.get("type")
    if isinstance(value, dict):
        fields, values = schema.get("properties") or {}, schema.get("additionalProperties")
        if not fields:
            return {k: as_values(v, values) for k, v in value.items()} if isinstance(values, dict) else value
        return {escape(k) or k: as_values(v, fields[k]) if k in fields else v for k, v in value.items()}
    if isinstance(value, list):
        items = schema.get("items")
        return [as_values(v, items) for v in value] if isinstance(items, dict) else value
    if kind == "number" and isinstance(value, int) and not isinstance(value, bool):
        return float(value)
    return _of_format(value, schema.get("format", "")) if kind == "string" and isinstance(value, str) else value


def _of_format(text: str, form: str) -> Any:
    """Convert a text by its format; an invalid one stays a text."""
    try:
        if form in ("date", "date-time"):
            moment = timestamp_pb2.Timestamp()
            moment.FromJsonString(text if form == "date-time" else f"{text}T00:00:00Z")
            return moment
        if form == "duration":
            return seconds(text)
        return base64.b64decode(text) if form == "byte" else text
    except ValueError:
        return text


def seconds(text: str) -> duration_pb2.Duration:
    """Return a duration in Go's words ("1h30m"). Raises ValueError."""
    total = duration_pb2.Duration()
    total.FromNanoseconds(parse_nanoseconds(text))
    return total


def _variable(schema: Schema, message: str) -> Described:
    """Return CEL's type of a schema; message is the name of its message type, where it needed one."""
    if schema.get("x-kubernetes-int-or-string"):
        return described("dyn")
    match schema.get("type"):
        case "string":
            return described(_FORMATS.get(schema.get("format", ""), "string"))
        case "integer":
            return described("int")
        case "number":
            return described("double")
        case "boolean":
            return described("bool")
        case "array":
            return described("list", _variable(schema.get("items") or {}, message))
        case "object" if schema.get("properties") or not schema.get("additionalProperties"):
            return described(message if _is_message(schema) else "dyn")
        case "object":
            values = schema["additionalProperties"]
            return described("map", described("string"), _variable(values if isinstance(values, dict) else {}, message))
    return described("dyn")


def _is_message(schema: Schema) -> bool:
    return bool(schema.get("type") == "object" and (schema.get("properties") or not schema.get("x-kubernetes-preserve-unknown-fields")))


def _entry_title(field: str) -> str:
    """Return the name that the type of a map's entries must have; fields as like as jwksUri and jwks_uri would share it."""
    return f"{''.join(part[:1].upper() + part[1:] for part in field.split('_'))}Entry"


class _Maker:
    """Converts schemas to message types of a pool, each in a file that is added after those of the types in its fields."""

    def __init__(self, pool: descriptor_pool.DescriptorPool, words: Collection[str] | None) -> None:
        """words: the names of fields that are wanted, None for all."""
        self._pool, self._words, self._count = pool, words, 0
        self._files = ["google/protobuf/struct.proto", "google/protobuf/timestamp.proto", "google/protobuf/duration.proto"]
        self._file = FileDescriptorProto()

    def finish(self) -> None:
        """Add the message types to the pool that are not there yet."""
        file = self._file
        file.name, file.syntax, file.package = f"schema{len(self._files)}.proto", "proto2", PACKAGE
        file.dependency.extend(self._files)
        try:
            self._pool.Add(file)
        except TypeError as error:
            raise CompileError(f"the expressions name too many fields: {error}") from error
        self._files.append(file.name)
        self._file = FileDescriptorProto()

    def holder(self, schema: Schema) -> str:
        """Return the name of the message type of the object that a schema is, or holds in lists and maps."""
        while not _is_message(schema) or not (schema.get("properties") or not schema.get("additionalProperties")):
            inner = schema.get("items") or schema.get("additionalProperties")
            if not isinstance(inner, dict):
                return ""
            schema = inner
        return self._message(schema).removeprefix(".")

    def _message(self, schema: Schema) -> str:
        self._count += 1
        name = f"M{self._count}"
        message = DescriptorProto(name=name)
        message.options.deprecated_legacy_json_field_conflicts = True  # jwksUri and jwks_uri may stand side by side
        fields: dict[str, Any] = dict(schema.get("properties") or {})
        if schema.get("x-kubernetes-embedded-resource"):
            meta = {"type": "object", "properties": {"name": {"type": "string"}, "generateName": {"type": "string"}}}
            fields = {"apiVersion": {"type": "string"}, "kind": {"type": "string"}, "metadata": meta} | fields
        for field, child in fields.items():
            known = field if schema.get(IDENTIFIERS) else escape(field)
            if known is not None and (self._words is None or known in self._words):
                self._field(message, name, known, child)
        self._file.message_type.append(message)
        if len(self._file.message_type) == MESSAGES_AT_ONCE:
            self.finish()
        return f".{PACKAGE}.{name}"

    def _field(self, message: DescriptorProto, owner: str, name: str, schema: Schema) -> None:
        field = message.field.add(name=name, number=len(message.field) + 1, label=FieldDescriptorProto.LABEL_OPTIONAL)
        match self._kind(schema):
            case "list":
                field.label = FieldDescriptorProto.LABEL_REPEATED
                self._set(field, schema.get("items") or {})
            case "map" if (title := _entry_title(name)) not in {entry.name for entry in message.nested_type}:
                field.label = FieldDescriptorProto.LABEL_REPEATED
                field.type = FieldDescriptorProto.TYPE_MESSAGE
                field.type_name = self._entry(message, owner, title, schema["additionalProperties"])
            case "map":
                self._set(field, {})
            case _:
                self._set(field, schema)

    def _kind(self, schema: Schema) -> str:
        if schema.get("type") == "array":
            return "list"
        return "map" if schema.get("type") == "object" and schema.get("additionalProperties") and not schema.get("properties") else ""

    def _entry(self, message: DescriptorProto, owner: str, title: str, values: Any) -> str:
        entry = message.nested_type.add(name=title)
        entry.options.map_entry = True
        entry.field.add(name="key", number=1, type=FieldDescriptorProto.TYPE_STRING, label=FieldDescriptorProto.LABEL_OPTIONAL)
        value = entry.field.add(name="value", number=2, label=FieldDescriptorProto.LABEL_OPTIONAL)
        self._set(value, values if isinstance(values, dict) else {})
        return f".{PACKAGE}.{owner}.{title}"

    def _set(self, field: FieldDescriptorProto, schema: Schema) -> None:
        """Give a field its type; lists of lists and maps of maps are more than a message type says, and go unchecked."""
        kind, form = schema.get("type", ""), schema.get("format", "")
        if kind in _SCALARS and not schema.get("x-kubernetes-int-or-string"):
            if kind == "string" and form in _WELL_KNOWN:
                field.type, field.type_name = FieldDescriptorProto.TYPE_MESSAGE, _WELL_KNOWN[form]
                return
            field.type = FieldDescriptorProto.TYPE_BYTES if (kind, form) == ("string", "byte") else _SCALARS[kind]
            return
        field.type = FieldDescriptorProto.TYPE_MESSAGE
        known = _is_message(schema) and not self._kind(schema) and self._count < MAX_MESSAGES
        field.type_name = self._message(schema) if known else DYNAMIC
