"""Lets an object that was just decoded share its parts with a similar one, as replicas do when they are created."""

from typing import Any


def share_parts(new: Any, similar: Any) -> None:
    """Replace the parts of a new dict by those of a similar one that are equal and in the same place.

    Only for kinds in which each field has one type: Python takes 1, 1.0 and true for equal.
    """
    for name, part in new.items():
        other = similar.get(name)
        if part == other:
            new[name] = other
        elif type(part) is dict and type(other) is dict:
            share_parts(part, other)
        elif type(part) is list and type(other) is list:
            _share_items(part, other)


def _share_items(new: list[Any], similar: list[Any]) -> None:
    for place, (item, other) in enumerate(zip(new, similar, strict=False)):
        if item == other:
            new[place] = other
        elif type(item) is dict and type(other) is dict:
            share_parts(item, other)
