"""The kind of host that a bundle is for. Source: the PyPA specification "Platform compatibility tags" (manylinux)."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from packaging.tags import Tag

ARCHITECTURES = ("x86_64", "aarch64")
PYTHONS = ("3.11", "3.12", "3.13", "3.14")
"""As `requires-python` in pyproject.toml; a test compares them"""
OLDEST_GLIBC = 28
"""The minor version that the wheels of numpy and google-re2 need"""
LEGACY_NAMES = {17: "manylinux2014", 12: "manylinux2010", 5: "manylinux1"}


@dataclass(frozen=True, slots=True)
class Platform:
    """python: such as "3.11"; glibc: its minor version."""

    python: str
    architecture: str
    glibc: int = OLDEST_GLIBC

    def __str__(self) -> str:
        return f"Python {self.python} on {self.architecture}"

    def names(self) -> list[str]:
        """Return the platform tags that it runs, the best first."""
        minors = range(self.glibc, 4, -1)
        prefixes = [prefix for minor in minors for prefix in (f"manylinux_2_{minor}", LEGACY_NAMES.get(minor)) if prefix]
        return [f"{prefix}_{self.architecture}" for prefix in prefixes]

    def runs(self, wheel_tags: Iterable[Tag]) -> bool:
        """Whether a wheel with these tags can be installed."""
        from packaging import tags  # `moorings --help` imports this module, also in the smaller installations that lack it

        version = tuple(map(int, self.python.split(".")))
        interpreter = f"cp{self.python.replace('.', '')}"
        native = tags.cpython_tags(version, [interpreter], self.names())
        return not {*native, *tags.compatible_tags(version, interpreter, self.names())}.isdisjoint(wheel_tags)

    def markers(self, extra: str) -> dict[str, str]:
        """Return the environment in which the markers of requirements are evaluated."""
        return {
            "extra": extra,
            "implementation_name": "cpython",
            "platform_machine": self.architecture,
            "platform_python_implementation": "CPython",
            "python_full_version": f"{self.python}.0",
            "python_version": self.python,
        }
