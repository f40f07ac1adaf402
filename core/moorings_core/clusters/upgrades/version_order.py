"""The order of releases. It is not in `release`, because agents and standalone backends run without `packaging`."""

from __future__ import annotations

from packaging.version import InvalidVersion, Version


def is_earlier(version: str, other: str) -> bool:
    """Whether a version comes before another by PEP 440: 0.4.0.dev0 before 0.4.0. Text that is no version comes before all."""
    try:
        return Version(version) < Version(other)
    except InvalidVersion:
        return True
