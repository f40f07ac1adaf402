"""What a pod has reserved on its node, and the writes that store it, round by round: each rests on the result of the one before.

A claim gets the finalizer, then its allocation together with the pod as its consumer. A scheduler that ends after any round leaves claims
from which the next one goes on. Source: Reserve, PreBind and Unreserve of kube-scheduler's plugin.
"""

from collections.abc import Sequence

from moorings_core.base.component_helpers.pod_claims import is_reserved_for
from moorings_core.kubernetes.scheduler.framework import Rejected
from moorings_core.ports import timestamps
from moorings_core.ports.client import Write
from moorings_core.ports.objects import Key, Object, key_of, uid_of

from . import claim_writes
from .binding_conditions import time_to_wait
from .claim_tracker import ClaimTracker, InFlight, allocation_of, identity, results_of, version
from .extended_claim import ExtendedClaim


class Reservation:
    """The claims of one pod, each with the allocation for which its node was selected."""

    def __init__(self, tracker: ClaimTracker, pod: Object) -> None:
        self._tracker, self._pod, self._key = tracker, pod, key_of(pod)
        self.claims: dict[Key, tuple[str, Object]] = {}
        """UID and allocation"""
        self._flights: list[InFlight] = []
        self._uncreated: tuple[ExtendedClaim, InFlight] | None = None
        self._announcement: list[Write] = []

    def add(self, claim: Object, allocation: Object) -> None:
        """Take a claim with the allocation that it has, or is to get."""
        self.claims[key_of(claim)] = (claim["metadata"].get("uid", ""), allocation)
        if allocation_of(claim) is None:
            self._flights.append(self._tracker.assume(key_of(claim), allocation, self._key))

    def add_extended(self, claim: ExtendedClaim, allocation: Object) -> None:
        """Take the devices for extended resources; until their claim is created, they count under a name that none can have."""
        self._flights.append(self._tracker.assume(Key(self._key.namespace, f"<{self._key.name}>"), allocation, self._key))
        self._uncreated = (claim, self._flights[-1])

    def cancel(self) -> None:
        """Give back what is not stored. What is stays with the claim, for the pod's next attempt or the claim controller."""
        for flight in self._flights:
            self._tracker.abandon(flight, self._key)

    def next_writes(self) -> Sequence[Write]:
        """Return the next round; none when all is stored. Raises Rejected if a claim has changed under the pod."""
        if self._uncreated is not None:
            return [self._uncreated[0].create(self._pod)]
        claims = [self._current(key) for key in self.claims]
        if unprotected := [claim for claim in claims if allocation_of(claim) is None and not claim_writes.is_protected(claim)]:
            return [claim_writes.protect(claim) for claim in unprotected]
        writes, self._announcement = self._announcement, []
        return [*(self._reserving(claim) for claim in claims if not is_reserved_for(self._pod, claim)), *writes]

    def written(self, results: Sequence[Object]) -> None:
        """Take in the results of a round."""
        if self._uncreated is not None:
            (extended, flight), self._uncreated, key = self._uncreated, None, key_of(results[0])
            self._tracker.rename(flight, key)
            self.claims[key] = (uid_of(results[0]), flight.allocation)
            self._announcement = [extended.announce(self._pod, key.name)]
        for result in results:
            if uid_of(result) != uid_of(self._pod):
                self._tracker.stored(result)

    def has_binding_conditions(self) -> bool:
        """Whether a driver has to make any of the devices ready."""
        expected = [*(allocation for _, allocation in self.claims.values()), *(flight.allocation for flight in self._flights)]
        return any(result.get("bindingConditions") for allocation in expected for result in results_of(allocation))

    def time_to_wait(self, timeout: float, now: float) -> float:
        """Return 0 if all binding conditions are met, else the seconds until the first timeout. Raises Rejected."""
        return min(filter(None, [time_to_wait(self._current(key), timeout, now) for key in self.claims]), default=0)

    def _current(self, key: Key) -> Object:
        claim, (uid, expected) = self._tracker.get(key), self.claims[key]
        if claim is None or claim["metadata"].get("uid", "") != uid or "deletionTimestamp" in claim["metadata"]:
            raise Rejected(f"claim {key} got deleted in the meantime")
        found = allocation_of(claim)
        if found is None and self._tracker.in_flight(key) not in self._flights:
            raise Rejected(f"claim {key} got deallocated elsewhere in the meantime")
        if found is not None and _essence(found) != _essence(expected):
            raise Rejected(f"claim {key} got allocated elsewhere in the meantime")
        return claim

    def _reserving(self, claim: Object) -> Write:
        flight = self._tracker.in_flight(key_of(claim))
        if flight is None:
            return claim_writes.reserve(claim, self._pod)
        flight.sent_over = version(claim)
        now = timestamps.now()
        return claim_writes.allocate(claim, flight.allocation, self._pod, now)


def _essence(allocation: Object) -> object:
    return list(map(identity, results_of(allocation))), allocation.get("nodeSelector")
