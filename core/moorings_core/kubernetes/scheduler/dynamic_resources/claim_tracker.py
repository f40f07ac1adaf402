"""ResourceClaims as the scheduler knows them: by the informer, by its own writes, and with the allocations that it has yet to write.

Source: claimTracker of kube-scheduler's plugins/dynamicresources/dra_manager.go.
"""

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from moorings_core.ports.objects import Key, Object, key_of, status_of

from .catalog import DeviceCatalog

DOUBT_SECONDS = 10.0
"""How long devices stay taken after a write that failed, and may be stored all the same"""


@dataclass(slots=True, eq=False)
class InFlight:
    """An allocation that is not known to be stored."""

    key: Key
    allocation: Object
    pods: set[Key] = field(default_factory=set)
    """Those that count on it"""
    sent_over: int | None = None
    """The version of the claim that its write requires"""


class ClaimTracker:
    """Counts the allocation of each claim in the catalog, once."""

    def __init__(self, catalog: DeviceCatalog, changed: Callable[[Key], None], released: Callable[[], None]) -> None:
        """changed: called when a claim or its allocation in flight has changed; released: when devices have become free."""
        self._catalog, self._changed, self._released = catalog, changed, released
        self._claims: dict[Key, Object] = {}
        self._in_flight: dict[Key, InFlight] = {}
        self._counted: dict[Key, Sequence[Object]] = {}
        self._informed = 0

    def get(self, key: Key) -> Object | None:
        """Return the newest known state of a claim."""
        return self._claims.get(key)

    def in_flight(self, key: Key) -> InFlight | None:
        """Return the allocation of a claim that is not known to be stored."""
        return self._in_flight.get(key)

    def claim_changed(self, old: Object | None, new: Object | None) -> None:
        """Take in what the informer reports."""
        if new is not None:
            self._informed = max(self._informed, version(new))
            self._put(new)
        elif old is not None:
            self._claims.pop(key_of(old), None)
            self._settle(key_of(old))

    def stored(self, claim: Object) -> None:
        """Take in the result of a write, unless the informer is past it: the claim may be deleted by now."""
        if version(claim) > self._informed:
            self._put(claim)

    def assume(self, key: Key, allocation: Object, pod: Key) -> InFlight:
        """Count an allocation for a pod from now on; if the claim has one in flight, the pod joins that."""
        flight = self._in_flight.setdefault(key, InFlight(key, allocation))
        flight.pods.add(pod)
        self._recount(key)
        return flight

    def rename(self, flight: InFlight, key: Key) -> None:
        """Move an allocation to the claim that was created for it."""
        if self._in_flight.get(flight.key) is flight:
            self._in_flight[key], self._counted[key] = self._in_flight.pop(flight.key), self._counted.pop(flight.key)
            flight.key = key

    def abandon(self, flight: InFlight, pod: Key) -> None:
        """Give an allocation up for a pod; if its write was sent, the devices stay taken until the claim shows what became of it."""
        flight.pods.discard(pod)
        if flight.pods or self._in_flight.get(flight.key) is not flight:
            return
        if flight.sent_over is None or self._is_decided(flight):
            self._drop(flight)
        else:
            asyncio.get_running_loop().call_later(DOUBT_SECONDS, self._drop, flight)

    def _put(self, claim: Object) -> None:
        key = key_of(claim)
        if key not in self._claims or version(claim) >= version(self._claims[key]):
            self._claims[key] = claim
            self._settle(key)

    def _settle(self, key: Key) -> None:
        if key in self._in_flight and self._is_decided(self._in_flight[key]):
            del self._in_flight[key]
        self._recount(key)
        self._changed(key)

    def _is_decided(self, flight: InFlight) -> bool:
        """Whether the write is stored, or can't be any more."""
        claim = self._claims.get(flight.key)
        return claim is None or allocation_of(claim) is not None or (flight.sent_over is not None and version(claim) > flight.sent_over)

    def _drop(self, flight: InFlight) -> None:
        if self._in_flight.get(flight.key) is flight:
            del self._in_flight[flight.key]
            self._settle(flight.key)

    def _recount(self, key: Key) -> None:
        flight, before = self._in_flight.get(key), self._counted.pop(key, ())
        now = results_of(flight.allocation if flight else allocation_of(self._claims.get(key) or {}))
        if now or flight:
            self._counted[key] = now
        if list(map(identity, now)) != list(map(identity, before)):
            self._catalog.count(before, -1)
            self._catalog.count(now, 1)
            if before:
                self._released()


def version(claim: Object) -> int:
    """Return the resourceVersion, which Kubernetes promises to be a growing number; 0 for an object that was never stored."""
    return int(claim["metadata"].get("resourceVersion") or 0)


def allocation_of(claim: Object) -> Object | None:
    """Return status.allocation."""
    found: Object | None = status_of(claim).get("allocation")
    return found


def results_of(allocation: Object | None) -> Sequence[Object]:
    """Return the allocated devices."""
    results: Sequence[Object] = ((allocation or {}).get("devices") or {}).get("results") or ()
    return results


def identity(result: Object) -> tuple[object, ...]:
    """Return what tells the results of an allocation apart, and the entries of status.devices."""
    return result["driver"], result["pool"], result["device"], result.get("shareID")
