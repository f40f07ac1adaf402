"""Reads text that others may have edited, such as an annotation, where a damaged value counts as a missing one."""

import json
from collections.abc import Callable
from typing import Any, TypeVar

T = TypeVar("T")


def json_object(text: str | bytes | None) -> dict[str, Any]:
    """Return the JSON object in a text, or an empty one."""
    try:
        found = json.loads(text or "{}")
    except (RecursionError, ValueError):
        return {}
    return found if isinstance(found, dict) else {}


def whole_number(text: str | None, default: T) -> int | T:
    """Return the integer in a text, or the default."""
    try:
        return int(text or "")
    except ValueError:
        return default


def accepts(parse: Callable[[T], object], text: T) -> bool:
    """Whether a parser raises no ValueError for a text."""
    try:
        parse(text)
    except ValueError:
        return False
    return True
