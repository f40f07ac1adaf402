"""Registry of the custom resources that this process serves, found by resource: columns, selectors, scales.

It is what `api.apiextensions.crd_controller` makes of the definitions in the store; servers on one store have the same.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from moorings_core.ports.objects import Resource

if TYPE_CHECKING:
    from .custom_version import CustomVersion

Place = tuple[str, str, str]
_served: dict[Place, CustomVersion] = {}


def of(resource: Resource) -> CustomVersion | None:
    """Return how a resource is served, or None for a built-in one."""
    return _served.get((resource.group, resource.version, resource.plural)) if _served else None


def replace(gone: Sequence[Place], new: Mapping[Place, CustomVersion]) -> None:
    """Replace served versions."""
    for place in gone:
        _served.pop(place, None)
    _served.update(new)
