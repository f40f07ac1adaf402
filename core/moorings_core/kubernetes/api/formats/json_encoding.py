"""JSON encoding that does not block the other threads: a large value is encoded in parts, between which they run."""

from __future__ import annotations

import itertools
from collections.abc import Iterable, Iterator
from typing import Any

import orjson

from moorings_core.kubernetes.api.offload import has_event_loop

VALUES_AT_ONCE = 4096
"""Values that are encoded at once: up to 2 ms, where they are not in the processor's cache"""
MAX_DEPTH = 254
"""Levels that orjson encodes"""
_PARENTS = frozenset((dict, list))


def dumps(value: Any) -> bytes:
    """Return the JSON text of a value. Raises TypeError."""
    return orjson.dumps(value if has_event_loop() or type(value) not in _PARENTS else _with_texts(value, 1)[0])


def _with_texts(value: Any, depth: int) -> tuple[Any, int]:
    """Return an object or a list with its large parts as texts, and how many values are left to encode. Raises TypeError."""
    if depth > MAX_DEPTH:
        raise TypeError("Recursion limit reached")
    named = type(value) is dict
    if not [child for child in (value.values() if named else value) if child and type(child) in _PARENTS]:
        return (value, len(value)) if len(value) <= VALUES_AT_ONCE else (_text(_slices(value), named=named), 1)
    texts, changed, count = list[bytes](), False, 0
    names, children = list[Any](), list[Any]()
    for name, child in value.items() if named else enumerate(value):
        short, weight = _with_texts(child, depth + 1) if child and type(child) in _PARENTS else (child, 0)
        names.append(name)
        children.append(short)
        changed, count = changed or short is not child, count + weight + 1
        if count > VALUES_AT_ONCE:
            texts.append(_inner_text(_made(names, children, named=named)))
            names, children, count = [], [], 0
    if not texts:
        return (_made(names, children, named=named) if changed else value), count
    if children:
        texts.append(_inner_text(_made(names, children, named=named)))
    return _text(texts, named=named), 1


def _made(names: list[Any], children: list[Any], *, named: bool) -> Any:
    return dict(zip(names, children, strict=True)) if named else children


def _slices(value: Any) -> Iterator[bytes]:
    """Yield the texts of the parts of an object or a list without others in it."""
    if isinstance(value, list):
        for start in range(0, len(value), VALUES_AT_ONCE):
            yield _inner_text(value[start : start + VALUES_AT_ONCE])
        return
    items = iter(value.items())
    while part := dict(itertools.islice(items, VALUES_AT_ONCE)):
        yield _inner_text(part)


def _inner_text(part: Any) -> bytes:
    """Return the text of an object or a list without its brackets."""
    return orjson.dumps(part)[1:-1]


def _text(texts: Iterable[bytes], *, named: bool) -> orjson.Fragment:
    return orjson.Fragment((b"{%b}" if named else b"[%b]") % b",".join(texts))
