"""The types of a backend's parameters, at every depth. The checks of the cluster file, its JSON Schema and its reference come from them.

A shape judges new input and converts nothing: a backend gets the values as YAML has them, also those that a running cluster has stored.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Text:
    """Text as it was typed, even `012345`, `1.10` or `no`.

    converts: the types that the backend turns into text itself. It gets them where that loses nothing, as for `3000`.
    """

    converts: tuple[type, ...] = ()


@dataclass(frozen=True, slots=True)
class Flag:
    """True or false. reads_text: the backend also understands "false" in quotes."""

    reads_text: bool = False


@dataclass(frozen=True, slots=True)
class Whole:
    """A whole number from low to high. It may be in quotes, so read it with `int`."""

    low: int
    high: int


@dataclass(frozen=True, slots=True)
class Number:
    """A number that is not negative."""


@dataclass(frozen=True, slots=True)
class Size:
    """Bytes, as a number or a quantity such as 2Gi."""


@dataclass(frozen=True, slots=True)
class Words:
    """One of some words."""

    allowed: Sequence[str]


@dataclass(frozen=True, slots=True)
class Anything:
    """A value that is passed on to another program."""


@dataclass(frozen=True, slots=True)
class ListOf:
    """A list."""

    item: Shape


@dataclass(frozen=True, slots=True)
class Field:
    """A field of a `Record`. default: as it is written in the file."""

    name: str
    shape: Shape
    meaning: str = ""
    default: str = ""
    required: bool = False


@dataclass(frozen=True, slots=True)
class Record:
    """A mapping. others: the shape of the values under all further names; without it, those names are errors."""

    fields: Sequence[Field] = ()
    others: Shape | None = None


@dataclass(frozen=True, slots=True)
class Either:
    """One of several shapes, of which at most one is a list and one a mapping."""

    choices: Sequence[Shape]


Shape = Text | Flag | Whole | Number | Size | Words | Anything | ListOf | Record | Either
