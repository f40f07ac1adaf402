"""The set elements that a compiler wants in the kernel, and what has changed since they were last written. Pure."""

from collections import defaultdict
from collections.abc import Iterable, Mapping

from moorings_core.kernel.nftables.element_diff import Changes, Element

from . import static_rules


class ElementStore:
    """The elements, and which of them were touched since they were last taken."""

    def __init__(self) -> None:
        self._now: defaultdict[str, dict[bytes, bytes]] = defaultdict(dict)
        self._before: dict[Element, bytes | None] = {}

    def put(self, element: Element, data: bytes | None) -> None:
        """Let an element be; None: not be."""
        name, key = element
        self._before.setdefault(element, self._now[name].get(key))
        if data is None:
            self._now[name].pop(key, None)
        else:
            self._now[name][key] = data

    def replace(self, old: Iterable[Element], fresh: Mapping[Element, bytes]) -> None:
        """Let the fresh elements be in the place of the old ones."""
        for element in old:
            if element not in fresh:
                self.put(element, None)
        for element, data in fresh.items():
            self.put(element, data)

    def by_set(self) -> dict[str, dict[bytes, bytes]]:
        """Return all, and forget what was touched."""
        self._before = {}
        return {name: dict(items) for name, items in self._now.items() if items}

    def take(self) -> Changes:
        """Return what was touched, and forget it."""
        changes = Changes()
        for element, before in self._before.items():
            changes.replace(element, before, self._now[element[0]].get(element[1]))
        for name in {name for name in (*changes.add, *changes.delete) if static_rules.is_whole(name)}:
            now = self._now[name]
            added = {key for (owner, key), data in self._before.items() if owner == name and data is None}
            gone = {key for (owner, key), data in self._before.items() if owner == name and data is not None}
            static_rules.rewrite(changes, name, now, (now.keys() - added) | gone)
        self._before = {}
        return changes
