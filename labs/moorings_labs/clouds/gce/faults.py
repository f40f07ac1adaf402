"""What can be made to go wrong in a project, with the answers that Google gives then.

Source: "Troubleshooting resource availability errors", "Troubleshooting quota errors" and "Rate quotas" in Compute Engine's docs.
"""

import time
from collections import Counter
from dataclasses import dataclass, field

from .errors import GceError

GUEST_QUERIES_A_MINUTE = 10
"""For each instance. Source: Compute Engine's guide to guest attributes"""


@dataclass
class Faults:
    """zones_down: zones in which no instance starts and no disk is created or attached.

    denied: permissions that nobody has, e.g. "compute.disks.*"; throttled: the share of calls that are refused for their rate, 0 to 1.
    constraints: organization policies that are enforced, e.g. "compute.requireShieldedVm".
    propagation_calls: how many calls fail before a new service account or a newly enabled API is known everywhere.
    refusals: how often each of "zone", "quota", "denied" and "throttled" has refused a call.
    unreachable: zones that aggregated lists can't read, and in which calls for instances, disks, groups and operations fail.
    """

    zones_down: set[str] = field(default_factory=set)
    denied: set[str] = field(default_factory=set)
    constraints: set[str] = field(default_factory=set)
    throttled: float = 0.0
    propagation_calls: int = 0
    refusals: Counter[str] = field(default_factory=Counter)
    _debt: float = 0.0
    _unknown: Counter[str] = field(default_factory=Counter)
    unreachable: set[str] = field(default_factory=set)
    _guest_queries: dict[str, list[float]] = field(default_factory=dict)

    def check_rate(self) -> None:
        """Raise GceError for the throttled share of calls, which is spread evenly."""
        self._debt += self.throttled
        if self._debt >= 1:
            self._debt -= 1
            self.refusals["throttled"] += 1
            raise GceError(403, "rateLimitExceeded", "Rate Limit Exceeded")

    def count_guest_query(self, instance: str) -> None:
        """Raise GceError if an instance's guest attributes are read too often. The error is assumed to be that of other rates."""
        self._guest_queries[instance] = [*self._recent_guest_queries(instance), time.monotonic()]
        if self.is_queried_too_often(instance):
            raise GceError(403, "rateLimitExceeded", "Rate Limit Exceeded")

    def is_queried_too_often(self, instance: str) -> bool:
        """Whether Google may drop the attributes that the guest writes now."""
        return len(self._recent_guest_queries(instance)) > GUEST_QUERIES_A_MINUTE

    def _recent_guest_queries(self, instance: str) -> list[float]:
        since = time.monotonic() - 60
        return [moment for moment in self._guest_queries.get(instance, ()) if moment > since]

    def check_zone(self, project: str, path: str) -> None:
        """Raise GceError for a resource in a zone that is down. Google reports this in the operation."""
        zone = path.split("/")[1]
        if zone in self.zones_down:
            self.refusals["zone"] += 1
            message = f"The zone 'projects/{project}/zones/{zone}' does not have enough resources available to fulfill the request."
            raise GceError(503, "zoneResourcePoolExhausted", message)

    def check_reachable(self, zone: str, collection: str) -> None:
        """Raise GceError for a call that an unreachable zone would have to answer."""
        if zone in self.unreachable and collection in ("instances", "disks", "instanceGroups", "operations", "zoneOperations"):
            raise GceError(503, "backendError", f"zones/{zone} is unavailable.")

    def created(self, name: str) -> None:
        """Note something that takes time to become known."""
        self._unknown[name] = self.propagation_calls

    def is_unknown_yet(self, name: str) -> bool:
        """Whether this call does not know of it yet."""
        self._unknown[name] -= 1
        return self._unknown[name] >= 0
