"""Shapes describe the types of a backend's parameters, for the cluster file's validation, JSON Schema and reference.

A shape validates new input but converts nothing. A backend gets the values as YAML gives them, also those that a cluster has stored.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Text:
    """A string that is kept as it was typed, even `012345`, `1.10` or `no`.

    Attributes:
        converts: The types that the backend turns into text itself. It gets such values if that loses nothing, as for `3000`.
    """

    converts: tuple[type, ...] = ()


@dataclass(frozen=True, slots=True)
class Flag:
    """A value that is true or false.

    Attributes:
        reads_text: Whether the backend also understands a quoted value, such as "false".
    """

    reads_text: bool = False


@dataclass(frozen=True, slots=True)
class Whole:
    """A whole number from low to high. It may be in quotes, so read it with `int`.

    Attributes:
        low: The smallest allowed value.
        high: The largest allowed value.
    """

    low: int
    high: int


@dataclass(frozen=True, slots=True)
class Number:
    """A number that is not negative."""


@dataclass(frozen=True, slots=True)
class Size:
    """A size in bytes, written as a number or as a quantity such as 2Gi."""


@dataclass(frozen=True, slots=True)
class Words:
    """A string that must be one of the allowed words.

    Attributes:
        allowed: The words to choose from.
    """

    allowed: Sequence[str]


@dataclass(frozen=True, slots=True)
class Anything:
    """A value of any type, which is passed on to another program."""


@dataclass(frozen=True, slots=True)
class ListOf:
    """A list whose items all have one shape.

    Attributes:
        item: The shape of each item.
    """

    item: Shape


@dataclass(frozen=True, slots=True)
class Field:
    """A named field of a `Record`.

    Attributes:
        name: Its key in the mapping.
        shape: The shape of its value.
        meaning: Its description for users.
        default: Its default, written as in the cluster file.
        required: Whether it must be present.
    """

    name: str
    shape: Shape
    meaning: str = ""
    default: str = ""
    required: bool = False


@dataclass(frozen=True, slots=True)
class Record:
    """A mapping with named fields.

    Attributes:
        fields: The known fields.
        others: The shape of the values under all other names. If None, other names are errors.
    """

    fields: Sequence[Field] = ()
    others: Shape | None = None


@dataclass(frozen=True, slots=True)
class Either:
    """One of several shapes, of which at most one is a list and one a mapping.

    Attributes:
        choices: The allowed shapes.
    """

    choices: Sequence[Shape]


Shape = Text | Flag | Whole | Number | Size | Words | Anything | ListOf | Record | Either
"""Any shape of a parameter's value."""
