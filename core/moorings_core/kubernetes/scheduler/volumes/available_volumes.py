"""Available PersistentVolumes for claims, kept as they come and go: a pod does not iterate over the volumes of a class."""

from __future__ import annotations

import json
from array import array
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import NamedTuple

import numpy as np

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.base.component_helpers.node_affinity import matches_node_selector
from moorings_core.base.component_helpers.storage_class import class_of
from moorings_core.base.component_helpers.volume_marks import move_of
from moorings_core.base.component_helpers.volume_matching import candidates, is_free, size
from moorings_core.kubernetes.scheduler.state.node_array_types import Booleans
from moorings_core.ports.objects import Object, name_of

from .accessible import Accessible

ASKED = ("accessModes", "volumeMode", "volumeAttributesClassName", "selector")
MAX_CACHED_CLAIM_KINDS = 16
"""How many different sets of requirements, but for the size, are cached for a class"""
KEPT_CLASSES = 64
"""Up to so many classes keep their tables while they have no objects"""


class ClassVolumes:
    """The available volumes of one class, the smallest first, and which of them match recent kinds of claims."""

    def __init__(self) -> None:
        self.all, self.sizes = Accessible(), array("q")
        self._kinds = BoundedCache[str, tuple[Object, bytearray]](MAX_CACHED_CLAIM_KINDS, long_keys=True)

    def put(self, volume: Object) -> None:
        """Add or replace a volume."""
        required = required_nodes(volume)
        terms = required.get("nodeSelectorTerms") or () if required else None
        row = self.all.put(name_of(volume), volume, terms, volume_size(volume))
        self.sizes[row : row + 1] = array("q", [volume_size(volume)])
        for claim, matches in self._kinds.values():
            matches[row : row + 1] = [bool(candidates(claim, (volume,)))]

    def remove(self, name: str) -> None:
        """Remove a volume, if it is there."""
        if (row := self.all.remove(name)) is not None:
            self.sizes[row] = -1

    def matching(self, claim: Object) -> Booleans:
        """Return the rows whose volumes match a claim."""
        spec = claim["spec"]
        is_filled = bool(spec.get("dataSource") or spec.get("dataSourceRef") or move_of(claim))
        kind = json.dumps([is_filled, *(spec.get(field) for field in ASKED)], sort_keys=True)
        self._kinds[kind] = known = self._kinds.get(kind) or self._compare({**claim, "spec": {**spec, "resources": {}}})
        return np.array(known[1], bool) & (np.array(self.sizes) >= claim_size(claim))

    def _compare(self, claim: Object) -> tuple[Object, bytearray]:
        return claim, bytearray(volume is not None and bool(candidates(claim, (volume,))) for volume in self.all.objects)


class MatchingVolumes(NamedTuple):
    """The volumes that a claim can have: the one that refers to it, or some of its class."""

    claim: Object
    reserved: Object | None = None
    among: ClassVolumes | None = None

    def __bool__(self) -> bool:
        """Whether there is any."""
        return self.reserved is not None or (self.among is not None and bool(self.among.matching(self.claim).any()))

    def near(self, node: Object) -> Iterator[Object]:
        """Yield those that are accessible from a node, the smallest first."""
        if self.among is not None:
            yield from self.among.all.near(node, self.among.matching(self.claim))
        elif self.reserved is not None and (not (required := required_nodes(self.reserved)) or matches_node_selector(required, node)):
            yield self.reserved


class AvailableVolumes:
    """The volumes that refer to no claim, and that no claim was given."""

    def __init__(self, by_reference: Callable[[str], Sequence[Object]]) -> None:
        """by_reference: "namespace/name" of a claim to the volumes that refer to it."""
        self._by_reference = by_reference
        self._classes: dict[str, ClassVolumes] = {}
        self._given: dict[str, Object] = {}
        """Volumes assigned to claims that the cache still shows as available"""

    def choice(self, claim: Object) -> MatchingVolumes:
        """Return the volumes that match a claim."""
        metadata, among = claim["metadata"], self._classes.get(class_of(claim))
        if reserved := candidates(claim, self._by_reference(f"{metadata['namespace']}/{metadata['name']}")):
            return MatchingVolumes(claim, reserved[0])
        return MatchingVolumes(claim, among=among if among is not None and among.all else None)

    def assume(self, volume: Object) -> None:
        """Assume a volume as bound: the cache shows it later."""
        self._given[name_of(volume)] = volume
        self._remove(volume)

    def revert_assumed(self, names: Iterable[str]) -> None:
        """Revert the assumption for volumes whose binding failed."""
        for name in names:
            if name in self._given:
                self.changed(None, self._given[name])

    def changed(self, old: Object | None, new: Object | None) -> None:
        """Handle a change of a volume."""
        volume = old or new
        assert volume is not None
        self._given.pop(name_of(volume), None)
        self._remove(volume)
        if new is not None and is_free(new):
            self._classes[class_of(new)] = among = self._classes.get(class_of(new)) or ClassVolumes()
            among.put(new)

    def _remove(self, volume: Object) -> None:
        if (among := self._classes.get(class_of(volume))) is not None:
            among.remove(name_of(volume))
            if not among.all and len(self._classes) > KEPT_CLASSES:
                del self._classes[class_of(volume)]


def required_nodes(volume: Object) -> Object | None:
    """Return the NodeSelector of a volume; None if it is accessible from all nodes."""
    return (volume["spec"].get("nodeAffinity") or {}).get("required") or None


def in_bytes(quantity: object) -> int:
    """Return a quantity within what a column holds; 0 for None."""
    return min(max(size(str(quantity or "0")), 0), (1 << 63) - 1)


def volume_size(volume: Object) -> int:
    """Return the bytes of a volume."""
    return in_bytes((volume["spec"].get("capacity") or {}).get("storage"))


def claim_size(claim: Object) -> int:
    """Return the bytes that a claim requests."""
    return in_bytes(((claim["spec"].get("resources") or {}).get("requests") or {}).get("storage"))
