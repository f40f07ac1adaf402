"""Edits cluster files, as trees."""

from __future__ import annotations

import copy
from collections.abc import Mapping
from typing import Any

Document = dict[str, Any]
Edits = Mapping[str, Any]
"""New values by path, in order. In a path, `[]` is a list's first entry and `[1]` its second. None removes a field."""


def edited(document: Document, edits: Edits) -> Document:
    """Return a copy with the edits."""
    result = copy.deepcopy(document)
    for path, value in edits.items():
        *parents, last = path.split(".")
        place = result
        for step in parents:
            name, bracket, index = step.rstrip("]").partition("[")
            place = place.setdefault(name, [{}])[int(index or 0)] if bracket else place.setdefault(name, {})
        if value is None:
            place.pop(last, None)
        else:
            place[last] = copy.deepcopy(value)
    return result
