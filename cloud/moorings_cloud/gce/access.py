"""How a load balancer that admits too many clients is closed on Compute Engine. Pure."""

from __future__ import annotations

from collections.abc import Sequence

from moorings_cloud.engine.access import covers, source_ranges
from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_cloud.engine.model import Observed
from moorings_core.ports.objects import Object

from .annotations import is_internal
from .settings import Settings


def too_open(settings: Settings, service: Object, observed: Sequence[Observed]) -> list[Observed]:
    """Return what to delete so that no excluded client gets in: firewall rules where that is enough, since the address then stays."""
    firewalls = [resource for resource in observed if resource.type == "firewall"]
    frontends = [resource for resource in observed if resource.type == "frontend"]
    try:
        ranges = source_ranges(service)
        internal = is_internal(service)
    except InvalidConfiguration:
        return firewalls if settings.firewalls else frontends
    public = [frontend for frontend in frontends if internal and frontend.spec["scheme"] == "EXTERNAL"]
    return public + [firewall for firewall in firewalls if ranges and not covers(ranges, firewall.spec["sourceRanges"])]
