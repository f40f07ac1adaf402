"""Reads the fields of a Stage: each error names the field."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, TypeVar

from moorings_core.client.http import is_user_name
from moorings_core.config.yaml_reader import suggest
from moorings_core.kubernetes.simulated_nodes.errors import StageError

T = TypeVar("T")
TYPES: Mapping[type, str] = {str: "a string", int: "a whole number", bool: "true or false", list: "a list", dict: "a mapping"}


class Fields:
    """A mapping that has no fields but the known ones. Raises StageError."""

    def __init__(self, value: Any, path: str, *known: str) -> None:
        self.path = path
        if not isinstance(value, dict):
            raise StageError(f"{path}: expected a mapping")
        self._value = {name: each for name, each in value.items() if each is not None}
        for name in self._value:
            if name not in known:
                raise self.fail(name, f"no such field; {suggest(str(name), known)}")

    def __contains__(self, name: str) -> bool:
        return name in self._value

    def fail(self, name: str, problem: str) -> StageError:
        """Return the error of a field; the caller raises it."""
        return StageError(f"{self.path}.{name}: {problem}")

    def get(self, name: str, default: T) -> T:
        """Return a field that has the type of its default."""
        found: T = self._value.get(name, default)
        if type(found) is not type(default):
            raise self.fail(name, f"expected {TYPES[type(default)]}, got {found!r:.60}")
        return found

    def choice(self, name: str, default: str, *allowed: str) -> str:
        """Return a field that is one of some words."""
        if (found := self.get(name, default)) not in allowed:
            raise self.fail(name, f"expected one of {', '.join(allowed)}, got {found!r}")
        return found

    def strings(self, name: str) -> dict[str, str]:
        """Return a mapping of strings."""
        found = self.get(name, dict[str, Any]())
        if not all(isinstance(each, str) for each in (*found, *found.values())):
            raise self.fail(name, "expected strings: write true and numbers in quotes")
        return found

    def user(self, name: str) -> str:
        """Return the user that a field impersonates, "" for none."""
        fields = self.inner(name, "username")
        if (found := fields.get("username", "")) and not is_user_name(found):
            raise fields.fail("username", f"expected printable characters without spaces at the ends, got {found!r:.60}")
        return found

    def inner(self, name: str, *known: str) -> Fields:
        """Return a field that is a mapping; an absent one is empty."""
        return Fields(self._value.get(name, {}), f"{self.path}.{name}", *known)

    def each(self, name: str, *known: str) -> list[Fields]:
        """Return a list of mappings."""
        return [Fields(item, f"{self.path}.{name}[{i}]", *known) for i, item in enumerate(self.get(name, list[Any]()))]
