"""Ownership of nftables elements by Services, and the changes that follow from a changed Service. Pure.

Two services may claim one place (an external IP and port used twice): then the one whose key sorts first has all that is there,
and when that one goes the other gets it. So the state depends on the services alone, not on the order in which they came.
Elements are not stored: there are many, and they can be rendered again from the Service.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable

from moorings_core.kernel.nftables.element_diff import Changes, Element
from moorings_core.ports.objects import Key

from .service_elements import ElementKey, MapElements


class ElementOwnership:
    """The owner of each key in one IP family."""

    def __init__(self, items_of: Callable[[Key], MapElements]) -> None:
        """items_of says what a service has, or would have if it had its places."""
        self._items_of = items_of
        self._owners: dict[str, dict[bytes, Key]] = defaultdict(dict)
        self._claims: dict[ElementKey, set[Key]] = {}
        """The Services that claim the same key."""
        self._touched: dict[Element, tuple[bytes | None, bytes | None]] = {}

    def clear(self) -> None:
        """Forget everything."""
        self._owners, self._claims, self._touched = defaultdict(dict), {}, {}

    def load(self, services: Iterable[tuple[Key, MapElements]]) -> dict[str, dict[bytes, bytes]]:
        """Take in services, sorted by key, that come after all that are known; return their elements by map."""
        found: dict[str, dict[bytes, bytes]] = defaultdict(dict)
        for name, items in services:
            for place, maps in items.items():
                owner = self._owners[place[0]].setdefault(place[1], name)
                if owner is not name:
                    self._claims.setdefault(place, {owner}).add(name)
                    continue
                for which, elements in maps.items():
                    found[which].update(elements)
        return found

    def replace(self, name: Key, old: MapElements, new: MapElements) -> None:
        """Let a service that had the old elements have the new ones."""
        for place in old.keys() | new.keys():
            if place in old and place in new and self.owner(place) not in (None, name):
                continue
            gone = self._at(place, name, old)
            self._claim(place, name, wanted=place in new)
            come = self._at(place, name, new)
            for element in gone.keys() | come.keys():
                first, _ = self._touched.get(element, (gone.get(element), None))
                self._touched[element] = first, come.get(element)

    def owner(self, place: ElementKey) -> Key | None:
        """Return the service that has a place."""
        return self._owners[place[0]].get(place[1])

    def take(self) -> Changes:
        """Return what changed since the last take."""
        changes = Changes()
        for element, (before, after) in self._touched.items():
            changes.replace(element, before, after)
        self._touched = {}
        return changes

    def _at(self, place: ElementKey, name: Key, items: MapElements) -> dict[Element, bytes]:
        """Return what is at a place now; items: what the service called name would have."""
        kind, key = place
        owner = self._owners[kind].get(key)
        if owner is None:
            return {}
        if kind not in ("", "np_", "far_"):  # a set's element is the same for every owner, and the owner may be large
            return {place: b""}
        maps = (items if owner == name else self._items_of(owner)).get(place, {})
        return {(which, key): data for which, elements in maps.items() for key, data in elements.items()}

    def _claim(self, place: ElementKey, name: Key, *, wanted: bool) -> None:
        kind, key = place
        owners = self._owners[kind]
        owner = owners.get(key, name)
        claims = self._claims.pop(place, {owner} if key in owners else set())
        (claims.add if wanted else claims.discard)(name)
        if claims:
            owners[key] = min(claims)
        else:
            owners.pop(key, None)
        if len(claims) > 1:
            self._claims[place] = claims
