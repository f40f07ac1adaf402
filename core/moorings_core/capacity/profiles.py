"""The scheduling profiles by which the verbs decide."""

from __future__ import annotations

from collections.abc import Sequence

from moorings_core.scheduler.packing import PACKING
from moorings_core.scheduler.profile import DEFAULT_PROFILE, Profile

from .errors import BadInput


def of_file() -> Sequence[Profile]:
    return DEFAULT_PROFILE, PACKING


def named(name: str | None, profiles: Sequence[Profile]) -> Profile:
    """Return the profile of that name, without one the first. Raises BadInput."""
    found = next((each for each in profiles if name in (None, each.name)), None)
    if found is None:
        raise BadInput(f"no profile {name!r}; there are {', '.join(each.name for each in profiles)}")
    return found
