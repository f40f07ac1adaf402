"""Reads values/, and finds what it lacks. In its texts, `$net` is the lab's /24 without the last number, and `$dir` a shared directory."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from pathlib import Path
from typing import Any

import yaml

from . import subjects
from .documents import Edits

FOLDER = Path(__file__).with_name("values")


@dataclass(frozen=True, slots=True)
class Values:
    """The values to try for a field, whose key is its path, or for a parameter, whose key is SECTION/BACKEND/NAME.

    Attributes:
        valid: Values that a user may want.
        slips: Values that a user may write by mistake.
        start: Edits of the scene's file that hold before the change.
        lacks: The observers that fail because of `start`.
        beside: Edits that are part of the change, because the value needs them.
        scene: A key of `scenes.SCENES`, if the section's usual scene does not show the effects.
        batch: Valid values of the same batch are applied together, which saves restarts. That change has to succeed.
    """

    valid: Sequence[Any] = ()
    slips: Sequence[Any] = ()
    start: Edits = field(default_factory=dict)
    lacks: Sequence[str] = ()
    beside: Edits = field(default_factory=dict)
    scene: str = ""
    batch: str = ""


@dataclass(frozen=True, slots=True)
class Backend:
    """How a lab runs a backend. Its key is SECTION/BACKEND, and a further set-up of the same backend has SECTION/BACKEND+WORD.

    Attributes:
        scenes: Where its swaps are tried, if not in the section's usual scenes.
        also_from: Further scenes for the swaps that start at it.
        like: The platform that it needs, for `moorings up --like`.
        lacks: The observers that fail while it is in use.
        lacks_on_a_cloud: Those that also fail in a lab like a cloud.
        is_late: Whether a lab can only be swapped to it, because it needs a server outside.
        no_source: Why no swap can start at it.
    """

    parameters: Mapping[str, Any] = field(default_factory=dict)
    scenes: Sequence[str] = ()
    also_from: Sequence[str] = ()
    like: str = ""
    lacks: Sequence[str] = ()
    lacks_on_a_cloud: Sequence[str] = ()
    is_late: bool = False
    no_source: str = ""


@dataclass(frozen=True, slots=True)
class Table:
    """`untried` has the reason why labs can't try something, by a key or a pattern with `*`."""

    values: Mapping[str, Values]
    backends: Mapping[str, Backend]
    untried: Mapping[str, str]

    @classmethod
    def read(cls) -> Table:
        files = [yaml.safe_load(file.read_text()) for file in sorted(FOLDER.glob("*.yaml"))]

        def merged(part: str) -> dict[str, Any]:
            return {key: entry for file in files for key, entry in file.get(part, {}).items()}

        values = {key: Values(**entry) for key, entry in merged("values").items()}
        backends = {key: Backend(**entry) for key, entry in merged("backends").items()}
        return cls(values, backends, merged("untried"))

    def reason(self, key: str) -> str:
        """Return why labs can't try a field, a backend or a parameter, or "". A backend's reason covers its parameters."""
        keys = (key, key.rpartition("/")[0])
        return next((reason for pattern, reason in self.untried.items() if any(_matches(each, pattern) for each in keys)), "")

    def gaps(self, declared: subjects.Declarations, fields: Sequence[str]) -> Iterator[str]:
        """Yield what has neither values nor a reason, and entries for what does not exist."""
        backends = [f"{section}/{backend}" for section, names in declared.items() for backend in names]
        groups = [*([path] for path in fields), *subjects.parameters(declared)]
        for key in backends:
            if key not in self.backends and not self.reason(key):
                yield f"{key} needs an entry in `backends`, or a reason in `untried`"
        for keys in groups:
            entries = [self.values[key] for key in keys if key in self.values]
            if not any(entry.valid and entry.slips for entry in entries) and not all(map(self.reason, keys)):
                yield f"{' or '.join(keys)} needs a valid value and a slip in `values`, or a reason in `untried`"
        known = {*backends, *(key for keys in groups for key in keys)}
        for pattern in (*self.values, *(key.partition("+")[0] for key in self.backends), *self.untried):
            if not any(_matches(key, pattern) for key in known):
                yield f"{pattern} does not exist"


def _matches(key: str, pattern: str) -> bool:
    return fnmatchcase(key, pattern.replace("[", "[[]"))
