"""Entry points and versions of installed packages, read from their metadata directories on `sys.path`.

importlib.metadata does the same, but brings the packages email and zipfile: 1.7 MB in every agent and 50 ms in every command.
It is left to that library only where the path has zip files or eggs.
Source: the PyPA specifications "Entry points" and "Recording installed projects".
"""

import os
import re
import sys
from collections.abc import Iterator
from functools import reduce
from importlib import import_module
from pathlib import Path
from typing import Any, NamedTuple


class EntryPoint(NamedTuple):
    """value: "module" or "module:attribute", perhaps with extras in brackets."""

    group: str
    name: str
    value: str

    def load(self) -> Any:
        """Import what it names. Raises what the import does."""
        module, _, attributes = self.value.partition("[")[0].partition(":")
        return reduce(getattr, filter(None, attributes.strip().split(".")), import_module(module.strip()))


def entry_points(prefix: str) -> list[EntryPoint]:
    """Return the entry points of the groups whose names start with prefix."""
    if _has_archives():
        known = import_module("importlib.metadata").entry_points()
        return [EntryPoint(group, e.name, e.value) for group in known.groups if group.startswith(prefix) for e in known.select(group=group)]
    return [entry for directory in _packages().values() for entry in _parse(directory) if entry.group.startswith(prefix)]


def version(package: str) -> str:
    """Return the version of an installed package."""
    if _has_archives():
        return str(import_module("importlib.metadata").version(package))
    directory = _packages()[_normalized(package)]
    lines = _lines(directory / "METADATA") or _lines(directory / "PKG-INFO")
    return next(line.partition(":")[2].strip() for line in lines if line.startswith("Version:"))


def _has_archives() -> bool:
    return any(place.endswith(".egg") or os.path.isfile(place) for place in map(str, sys.path))


def _packages() -> dict[str, Path]:
    """Return the metadata directories by package; of two the first on the path counts, as for imports."""
    found: dict[str, Path] = {}
    for place in sys.path:
        try:
            names = os.listdir(place or ".")
        except OSError:
            continue
        for stem, suffix in map(os.path.splitext, names):
            if suffix in (".dist-info", ".egg-info"):
                found.setdefault(_normalized(stem.partition("-")[0]), Path(place, stem + suffix))
    return found


def _parse(directory: Path) -> Iterator[EntryPoint]:
    group = ""
    for line in map(str.strip, _lines(directory / "entry_points.txt")):
        if line.startswith("[") and line.endswith("]"):
            group = line[1:-1].strip()
        elif "=" in line and not line.startswith(("#", ";")):
            name, _, value = line.partition("=")
            yield EntryPoint(group, name.strip(), value.strip())


def _lines(file: Path) -> list[str]:
    try:
        return file.read_text("utf-8-sig", "replace").splitlines()
    except OSError:
        return []


def _normalized(name: str) -> str:
    return re.sub(r"[-_.]+", "_", name).lower()
