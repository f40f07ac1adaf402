"""JSON decoding and copying that do not block the other threads, whatever the body.

orjson parses in one call, during which no other thread of the process runs: 3 MB of short values take it 0.1 s. In a worker thread a text
with that many values is parsed by the standard library's decoder in Python, which lets others run between any two values.
"""

from __future__ import annotations

import json
import json.scanner
import re
from typing import Any, NoReturn, TypeVar

import orjson

from moorings_core.base.limits import MAX_BODY_DEPTH, MAX_JSON_VALUES_AT_ONCE
from moorings_core.kubernetes.api.offload import has_event_loop

from .json_encoding import MAX_DEPTH, dumps

Json = TypeVar("Json")
PAIRS_AT_ONCE = 4096
_PARENTS = frozenset((dict, list))
_PLAIN = frozenset((str, int, float, bool, type(None)))
SEPARATORS = re.compile(rb'"(?:[^"\\]|\\.)*+"|,', re.DOTALL)
"""Strings, which may have commas, and the commas outside of them"""
TOO_DEEP = "exceeded max depth"
"""Stands for values that are nested too deeply. A field that a kind does not have may hold it, as it is dropped"""


def loads(text: bytes) -> Any:
    """Return the decoded value. Raises orjson.JSONDecodeError."""
    if len(text) <= MAX_JSON_VALUES_AT_ONCE or text.count(b",") <= MAX_JSON_VALUES_AT_ONCE or has_event_loop():
        return orjson.loads(text)
    try:
        value = GradualDecoder(parse_int=orjson.loads, parse_float=orjson.loads, parse_constant=refuse_constant).decode(text.decode())
        dumps(value)  # surrogates without their other half are in no text that can be sent or stored
    except (ValueError, TypeError, RecursionError) as error:
        raise orjson.JSONDecodeError(str(error), "", 0) from error
    return value


def deep_copy(value: Json) -> Json:
    """Return a deep copy of JSON. Raises TypeError.

    On an event loop it is made through its text, which costs a quarter of copy.deepcopy; elsewhere value by value.
    """
    copy: Json = orjson.loads(orjson.dumps(value)) if has_event_loop() else _copied(value)
    return copy


def equal(one: Any, other: Any) -> bool:
    """Whether two JSON values are equal."""
    return bool(one == other) if type(one) not in _PARENTS or has_event_loop() else _equal(one, other)


def has_more_values(text: bytes, most: int) -> bool:
    """Whether a JSON text has more values than that, without reading any: a million would take a second."""
    if text.count(b",") <= most:
        return False
    count = 0
    for found in SEPARATORS.finditer(text):
        count += found[0] == b","
        if count > most:
            return True
    return False


def may_have_more_values(text: bytes, most: int) -> bool:
    """Whether a JSON text may have more values than that, by its commas and opening brackets: quick, but strings may have some, too."""
    return len(text) > most and text.count(b",") + text.count(b"{") + text.count(b"[") > most


def count_values(obj: Any, most: int) -> int:
    """Return how many fields and list items something has, its managed fields apart; counting ends once they are more than `most`."""
    count, left = 0, [obj]
    if isinstance(obj, dict) and isinstance(metadata := obj.get("metadata"), dict) and "managedFields" in metadata:
        left = [{**obj, "metadata": None}, {name: value for name, value in metadata.items() if name != "managedFields"}]
    while left and count <= most:
        parent = left.pop()
        if isinstance(parent, dict | list):
            count += len(parent)
            left += [child for child in (parent.values() if isinstance(parent, dict) else parent) if type(child) in (dict, list)]
    return count


def truncate_nesting(value: Any) -> bool:
    """Replace all that is nested deeper than a body may be by a mark; return whether there was any."""
    level, deep = [value], False
    for depth in range(MAX_BODY_DEPTH):
        below: list[Any] = []
        for parent in level:
            places = parent.items() if isinstance(parent, dict) else enumerate(parent)
            inner = [(place, child) for place, child in places if type(child) in (dict, list)]
            if depth < MAX_BODY_DEPTH - 1:
                below += [child for _, child in inner]
                continue
            deep = deep or bool(inner)
            for place, _ in inner:
                parent[place] = TOO_DEEP
        if not below:
            return deep
        level = below
    return deep


def refuse_constant(name: str) -> NoReturn:
    """Refuse NaN and Infinity, which Python's decoder accepts and JSON does not have. Raises ValueError."""
    raise ValueError(name)


def _gradually(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    """Return an object of its keys and values, and free the pairs, in steps between which other threads run."""
    made: dict[str, Any] = {}
    for start in range(0, len(pairs), PAIRS_AT_ONCE):
        made.update(pairs[start : start + PAIRS_AT_ONCE])
    while pairs:
        del pairs[-PAIRS_AT_ONCE:]
    return made


def _equal(one: Any, other: Any) -> bool:
    if type(one) is not type(other) or len(one) != len(other):
        return False
    if type(one) is dict:
        return all(name in other and _equal_parts(value, other[name]) for name, value in one.items())
    return all(map(_equal_parts, one, other))


def _equal_parts(one: Any, other: Any) -> bool:
    return one is other or (_equal(one, other) if type(one) in _PARENTS else bool(one == other))


def _copied(value: Any, depth: int = 1) -> Any:
    if depth > MAX_DEPTH:
        raise TypeError(TOO_DEEP)
    if type(value) is dict:
        return {name: child if type(child) in _PLAIN else _copied(child, depth + 1) for name, child in value.items()}
    if type(value) in (list, tuple):
        return [child if type(child) in _PLAIN else _copied(child, depth + 1) for child in value]
    return orjson.loads(orjson.dumps(value))


class GradualDecoder(json.JSONDecoder):
    """The standard decoder with its scanner in Python instead of C."""

    def __init__(self, **options: Any) -> None:
        options.setdefault("object_pairs_hook", _gradually)
        super().__init__(**options)
        self.scan_once = json.scanner.py_make_scanner(self)  # type: ignore[attr-defined]
