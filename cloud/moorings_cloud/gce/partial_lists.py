"""An aggregated list succeeds without the zones that it can't read, whose resources would then look deleted. Pure.

Source: the field `unreachables` and the warning UNREACHABLE in the discovery document compute.v1.
"""

import re
from collections.abc import Collection

from moorings_cloud.engine.errors import OutcomeUnknown

from .paths import Json, last

ALL_REGIONS = ""
"""In place of a region. Settings that name none have this value, too"""
COMPLETENESS_FIELDS = "unreachables,items/*/warning/code"
"""What a field mask must keep for `require_complete`"""
PLACE = re.compile(r"(?P<region>[a-z]+-[a-z]+\d+)(-\w+)?")


def require_complete(page: Json, regions: Collection[str]) -> None:
    """Raise OutcomeUnknown if a page lacks a scope that may be in one of these regions."""
    for name in map(last, _unreachable(page)):
        place = PLACE.fullmatch(name)
        if ALL_REGIONS in regions or place is None or place["region"] in regions:
            raise OutcomeUnknown(f"Compute Engine can't list what exists in {name}: try again when its outage is over")


def _unreachable(page: Json) -> list[str]:
    warnings = {name: scope.get("warning", {}) for name, scope in page.get("items", {}).items()}
    warned = [name for name, warning in warnings.items() if warning.get("code") == "UNREACHABLE"]
    return [*page.get("unreachables", ()), *warned]
