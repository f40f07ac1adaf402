"""Inventory: what exists in the cloud and has this cluster's owner tag, as it was last read, corrected by what was done since.

Lists of clouds lag: what was just created may be missing in them, and what was deleted may still be there. So own changes count for GRACE
seconds, whatever a list says.
"""

import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import replace

from .members import MemberChange
from .model import Observed, Reference, ResourceKey

GRACE = 60.0
"""Source: AWS documents eventual consistency without a bound; a minute is above what its SDK's waiters and upstream's drivers allow for"""


class Inventory:
    """The resources of one cluster, by stack. Not thread-safe."""

    def __init__(self, clock: Callable[[], float] = time.monotonic) -> None:
        self._clock = clock
        self._found: dict[ResourceKey, Observed] = {}
        self._stacks: dict[str, set[ResourceKey]] = {}
        self._written: dict[ResourceKey, float] = {}
        """When resources were created or changed here"""
        self._deleted: dict[ResourceKey, float] = {}
        self._members: dict[ResourceKey, tuple[str, dict[str, bool]]] = {}
        """A field, and the members that it has gained or lost. The list is rebuilt only when it is read"""

    @property
    def stacks(self) -> Collection[str]:
        """The names of all stacks that have a resource."""
        return self._stacks.keys()

    def stack(self, name: str, only: Collection[ResourceKey] | None = None) -> Sequence[Observed]:
        """Return the resources of a stack, or only those with these keys."""
        keys = self._stacks.get(name, set())
        return [self._current(key) for key in sorted(keys if only is None else keys.intersection(only))]

    def get(self, key: ResourceKey) -> Observed | None:
        """Return a resource."""
        return self._current(key) if key in self._found else None

    def outputs(self, key: ResourceKey) -> Mapping[str, str] | None:
        """Return the outputs of a resource."""
        return self._found[key].outputs if key in self._found else None

    def output(self, reference: Reference) -> str | None:
        """Return what a reference stands for, None where there is no such resource."""
        found = self._found.get(reference.key)
        return None if found is None else found.outputs.get(reference.output)

    def put(self, observed: Observed) -> None:
        """Note a resource that was created or changed."""
        self._written[observed.key] = self._clock()
        self._deleted.pop(observed.key, None)
        self._store(observed)

    def put_members(self, key: ResourceKey, field: str, change: MemberChange) -> None:
        """Note that members were added and removed."""
        if key in self._found:
            self._written[key] = self._clock()
            _, members = self._members.setdefault(key, (field, {}))
            members.update(dict.fromkeys(change.added, True) | dict.fromkeys(change.removed, False))

    def drop(self, key: ResourceKey) -> None:
        """Note that a resource was deleted."""
        self._deleted[key] = self._clock()
        self._forget(key)

    def replace(self, listed: Mapping[str, Iterable[Observed]], since: float) -> set[str]:
        """Take over lists of whole types, which began at `since` of the clock: later changes of our own count more than they do.

        Return the stacks of which something is not as it was known.
        """
        now, changed = self._clock(), set[str]()
        fresh = {each.key: each for found in listed.values() for each in found}
        for key in [key for key in self._found if key.type in listed and key not in fresh]:
            if now - self._written.get(key, now - GRACE) >= GRACE:
                changed.add(self._found[key].stack)
                self._forget(key)
        for key, observed in fresh.items():
            known = self.get(key)
            news = self._written.get(key, since) <= since and now - self._deleted.get(key, now - GRACE) >= GRACE
            if news and known != observed:
                changed |= {observed.stack} if known is None else {observed.stack, known.stack}
                self._store(observed)
        self._written = {key: at for key, at in self._written.items() if now - at < GRACE}
        self._deleted = {key: at for key, at in self._deleted.items() if now - at < GRACE}
        return changed

    @property
    def clock(self) -> float:
        """The present time of the inventory's clock."""
        return self._clock()

    def _current(self, key: ResourceKey) -> Observed:
        if key in self._members:
            found, (field, changed) = self._found[key], self._members.pop(key)
            members = sorted(name for name in {*found.spec[field], *changed} if changed.get(name, True))
            self._found[key] = replace(found, spec={**found.spec, field: members})
        return self._found[key]

    def _store(self, observed: Observed) -> None:
        self._forget(observed.key)
        self._found[observed.key] = observed
        self._stacks.setdefault(observed.stack, set()).add(observed.key)

    def _forget(self, key: ResourceKey) -> None:
        self._members.pop(key, None)
        old = self._found.pop(key, None)
        if old is not None:
            keys = self._stacks[old.stack]
            keys.discard(key)
            if not keys:
                del self._stacks[old.stack]
