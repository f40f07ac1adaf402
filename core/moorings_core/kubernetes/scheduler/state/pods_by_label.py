"""The pods on nodes by namespace and by label, so that a new selector is compared with few of them."""

from collections.abc import Collection, Hashable, Iterable

from moorings_core.ports.objects import Key

from .pod_info import PodInfo

Label = tuple[str, str]


class PodsByLabel:
    """Keys of pods under their namespace and under each of their labels."""

    def __init__(self) -> None:
        self._keys: dict[Hashable, set[Key]] = {}

    def add(self, key: Key, entries: Iterable[Label | str]) -> None:
        """Index a pod under labels and namespaces."""
        for entry in entries:
            found = self._keys.get(entry)
            if found is None:
                self._keys[entry] = {key}
            else:
                found.add(key)

    def remove(self, key: Key, entries: Iterable[Label | str]) -> None:
        """Undo `add`."""
        for entry in entries:
            found = self._keys[entry]
            found.discard(key)
            if not found:
                del self._keys[entry]

    def candidates(self, required: Iterable[Label | str]) -> Collection[Key] | None:
        """Return the pods under the rarest of the entries; None if none is given."""
        return min((self._keys.get(entry, frozenset()) for entry in required), key=len, default=None)


def entries_of(pod: PodInfo) -> tuple[Label | str, ...]:
    """Return what a pod is indexed under."""
    return pod.key.namespace, *pod.labels.items()
