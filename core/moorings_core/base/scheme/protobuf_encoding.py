"""Protobuf encoding: JSON trees into the bodies that upstream sends, to the byte, for clients that read nothing else.

Source: see protobuf_decoding. Go writes a plain field even when it holds nothing, a pointer only when it is set; a map by its sorted keys.
"""

from __future__ import annotations

import base64
import datetime
import functools
import struct
from collections.abc import Callable, Iterator, Mapping
from typing import Any

import orjson

from moorings_core.ports.objects import Object

from .protobuf_decoding import INT_OR_STRING, MAGIC, META, QUANTITY, RUNTIME, SCHEMAS, Field, message_of, table_of

_NUMBERS = ("int32", "int64", "bool")


def encode(obj: Object) -> bytes | None:
    """Return an object, or list of objects, in its envelope; None for a kind that has no message."""
    api_version, kind = obj.get("apiVersion", ""), obj.get("kind", "")
    message = message_of(api_version, kind)
    if not message:
        return None
    return MAGIC + _message(f"{RUNTIME}.Unknown", {"typeMeta": {"apiVersion": api_version, "kind": kind}, "raw": _message(message, obj)})


def frame(kind: str, obj: Object) -> bytes:
    """Return an event of a watch with its length before it."""
    event = delimited(1, kind.encode()) + delimited(2, delimited(1, encode(obj) or b""))
    return struct.pack(">I", len(event)) + event


@functools.cache
def _fields(message: str) -> tuple[tuple[int, Field], ...]:
    return tuple(sorted(table_of(message).items()))


def _message(message: str, value: Mapping[str, Any]) -> bytes:
    return b"".join(part for number, field in _fields(message) for part in _field(number, field, value))


def _field(number: int, field: Field, value: Mapping[str, Any]) -> Iterator[bytes]:
    if field.label == "inline":
        yield delimited(number, _message(field.type, value))
        return
    given = value.get(field.name)
    if field.label == "repeated":
        yield from (_one(number, field.type, item) for item in given or ())
    elif field.label == "map":
        yield from (
            delimited(number, delimited(1, key.encode()) + _one(2, field.type, item)) for key, item in sorted((given or {}).items())
        )
    elif given is not None or field.label == "bare":
        yield _one(number, field.type, given)


def _one(number: int, kind: str, value: Any) -> bytes:
    """Return one value with its tag; None stands for what Go has where nothing was set."""
    if kind in _NUMBERS:
        return _varint(number << 3) + _varint(int(value or 0))
    if kind == "double":
        return _varint(number << 3 | 1) + struct.pack("<d", value or 0)
    return delimited(number, _bytes(kind, value))


def _bytes(kind: str, value: Any) -> bytes:
    if kind == "string":
        return (value or "").encode()
    if kind == "bytes":
        return value if isinstance(value, bytes) else base64.b64decode(value or "")
    special = _SPECIAL.get(kind)
    if special is not None:
        return special(value)
    if isinstance(value, list):  # a list that is a type of its own
        return b"".join(delimited(1, item.encode()) for item in value)
    return _message(kind, value or {})


def _varint(value: int) -> bytes:
    value &= (1 << 64) - 1
    made = bytearray()
    while value > 0x7F:
        made.append(value & 0x7F | 0x80)
        value >>= 7
    made.append(value)
    return bytes(made)


def delimited(number: int, value: bytes) -> bytes:
    """Return one field that has its length before it (wire type 2)."""
    return _varint(number << 3 | 2) + _varint(len(value)) + value


def _number(number: int, value: int) -> bytes:
    return _varint(number << 3) + _varint(value)


def _time(value: str | None) -> bytes:
    if value is None:
        return b""
    moment = datetime.datetime.fromisoformat(value)
    return _number(1, int(moment.replace(microsecond=0).timestamp())) + _number(2, moment.microsecond * 1000)


def _duration(value: str | None) -> bytes:
    return _number(1, round(float((value or "0s").removesuffix("s")) * 1e9))


def _int_or_string(value: int | str | None) -> bytes:
    text = value if isinstance(value, str) else None
    return _number(1, text is not None) + _number(2, value if isinstance(value, int) else 0) + delimited(3, (text or "").encode())


def _json(value: Any) -> bytes:
    return b"" if value is None else delimited(1, orjson.dumps(value, option=orjson.OPT_SORT_KEYS))


def _schema(value: Object) -> bytes:
    return _message(f"{SCHEMAS}.JSONSchemaProps", value)


def _schema_or_bool(value: Any) -> bytes:
    return _number(1, 1) + delimited(2, _schema(value)) if isinstance(value, dict) else _number(1, bool(value))


def _schema_or_others(value: Any) -> bytes:
    if isinstance(value, dict):
        return delimited(1, _schema(value))
    return b"".join(delimited(2, item.encode() if isinstance(item, str) else _schema(item)) for item in value or ())


_SPECIAL: dict[str, Callable[[Any], bytes]] = {
    f"{META}.Time": _time,
    f"{META}.MicroTime": _time,
    f"{META}.Duration": _duration,
    f"{META}.FieldsV1": _json,
    QUANTITY: lambda value: delimited(1, (value or "0").encode()),
    INT_OR_STRING: _int_or_string,
    f"{RUNTIME}.RawExtension": _json,
    f"{SCHEMAS}.JSON": _json,
    f"{SCHEMAS}.JSONSchemaPropsOrBool": _schema_or_bool,
    f"{SCHEMAS}.JSONSchemaPropsOrArray": _schema_or_others,
    f"{SCHEMAS}.JSONSchemaPropsOrStringArray": _schema_or_others,
}
