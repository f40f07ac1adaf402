"""An aggregated list succeeds without the zones that it can't read, whose resources would then look deleted. Pure.

Source: the field `unreachables` and the warning UNREACHABLE in the discovery document compute.v1.
"""

import re
from collections.abc import Collection
from typing import NamedTuple

from moorings_cloud.engine.errors import OutcomeUnknown

from .paths import Json, last

ALL_REGIONS = ""
"""In place of a region. Settings that name none have this value, too"""
COMPLETENESS_FIELDS = "unreachables,items/*/warning/code"
"""What a field mask must keep for these functions"""
PLACE = re.compile(r"(?P<region>[a-z]+-[a-z]+\d+)(?P<zone>-\w+)?")


class Listing(NamedTuple):
    """What an aggregated list has, and the zones that it has left out."""

    items: list[Json]
    unreachable: set[str]

    def zones_in(self, region: str) -> list[str]:
        """Return the unreachable zones of a region."""
        return sorted(zone for zone in self.unreachable if zone.startswith(f"{region}-"))

    def complete(self, region: str) -> list[Json]:
        """Return the items, for a caller that acts on what is absent. Raises OutcomeUnknown if some of the region may be missing."""
        _require_none(self.unreachable, [region])
        return self.items


def require_complete(page: Json, regions: Collection[str]) -> None:
    """Raise OutcomeUnknown if a page lacks a scope that may be in one of these regions."""
    _require_none(_unreachable(page), regions)


def unreachable_zones(page: Json, region: str) -> set[str]:
    """Return the zones that a page lacks. Raises OutcomeUnknown if it lacks another scope that may concern the region."""
    scopes = _unreachable(page)
    zones = {name for name in scopes if (place := PLACE.fullmatch(name)) and place["zone"]}
    _require_none(scopes - zones, [region])
    return zones


def outage(scope: str) -> OutcomeUnknown:
    """Return the error for what needs a scope that can't be listed."""
    return OutcomeUnknown(f"Compute Engine can't list what exists in {scope}: try again when its outage is over")


def _require_none(scopes: Collection[str], regions: Collection[str]) -> None:
    for name in sorted(scopes):
        place = PLACE.fullmatch(name)
        if ALL_REGIONS in regions or place is None or place["region"] in regions:
            raise outage(name)


def _unreachable(page: Json) -> set[str]:
    warnings = {name: scope.get("warning", {}) for name, scope in page.get("items", {}).items()}
    warned = [name for name, warning in warnings.items() if warning.get("code") == "UNREACHABLE"]
    return set(map(last, [*page.get("unreachables", ()), *warned]))
