"""What the collections do beyond being kept. Modules register it by collection, or by "collection.verb", here and in `cloud`'s tables."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

from .call import Call
from .cloud import Behaviour, Cloud
from .documents import Json
from .errors import invalid

F = TypeVar("F")
Action = Callable[[Cloud, Call], Json]

PREPARE: dict[str, Behaviour] = {}
"""(cloud, path, resource): checks a resource that is to be made, and fills in what the API does"""
CHANGED: dict[str, Callable[[Cloud, str, Json, Json], None]] = {}
"""(cloud, path, before, after): checks a change"""
ACTIONS: dict[str, Action] = {}
"""(cloud, call) -> answer: methods that are no insert, get, list, patch, update or delete"""


def on(table: dict[str, F], *names: str) -> Callable[[F], F]:
    """Register a function in one of the tables."""

    def register(function: F) -> F:
        table.update(dict.fromkeys(names, function))
        return function

    return register


def only(before: Json, after: Json, fields: set[str]) -> None:
    """Check that nothing but these fields changes. Raises GceError."""
    changed = {key for key in before.keys() | after.keys() if before.get(key) != after.get(key)} - fields
    if changed:
        raise invalid(f"resource.{min(changed)}", after.get(min(changed)), "The field can't be changed.")


def default(resource: Json, **values: Any) -> None:
    """Fill in what a client left out."""
    for key, value in values.items():
        resource.setdefault(key, value)
