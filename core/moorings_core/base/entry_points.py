"""The entry points of installed packages. They are read once, because that opens a file of every package."""

from functools import cache
from importlib import metadata

DECLARED = "moorings.backends"
"""The group in which the entry point PORT.NAME refers to a backend's declaration."""

_all = cache(metadata.entry_points)


@cache
def entry_points(group: str) -> dict[str, metadata.EntryPoint]:
    """Return the entry points of a group by name. Of two with one name, the first on `sys.path` counts, as for imports."""
    found: dict[str, metadata.EntryPoint] = {}
    for entry in _all().select(group=group):
        found.setdefault(entry.name, entry)
    return found


def installed(port: str) -> dict[str, metadata.EntryPoint]:
    """Return the backends of a port, such as "network", by name. For "PORT.parameters", return their declarations."""
    prefix = f"{port.removesuffix('.parameters')}."
    declared = {name.removeprefix(prefix): entry for name, entry in entry_points(DECLARED).items() if name.startswith(prefix)}
    return declared | entry_points(f"moorings.{port}")
