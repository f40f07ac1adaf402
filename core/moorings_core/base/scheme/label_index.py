"""Summaries that match labels and selectors without a walk over a namespace: objects by label, and owners by selector."""

from collections.abc import Callable, Iterable, Mapping

from moorings_core.base.scheme.selectors import LabelSelector
from moorings_core.ports.objects import Key, Object, key_of

Label = tuple[str, str]
Buckets = dict[Label, dict[Key, Object]]
ANY: Label = ("", "")


class ByLabel:
    """The objects that have labels, by each of them."""

    def __init__(self) -> None:
        self._buckets: Buckets = {}

    def add(self, obj: Object) -> None:
        """File an object."""
        _file(self._buckets, _labels(obj), obj)

    def remove(self, obj: Object) -> None:
        """Take back `add`."""
        _unfile(self._buckets, _labels(obj), obj)

    def selected(self, selector: LabelSelector) -> list[Object]:
        """Return the objects that match; only those that meet the selector's rarest requirement are looked at."""
        return [obj for bucket in self._rarest(selector) for obj in bucket.values() if selector.matches(obj["metadata"]["labels"])]

    def candidates(self, selector: LabelSelector) -> int:
        """Return how many objects `selected` looks at."""
        return sum(map(len, self._rarest(selector)))

    def _rarest(self, selector: LabelSelector) -> list[dict[Key, Object]]:
        choices = [[self._buckets.get(label, {}) for label in labels] for labels in _required(selector)]
        return min(choices, key=lambda buckets: sum(map(len, buckets)))


class BySelector:
    """Objects with selectors, under a label that all they select must have."""

    def __init__(self, selector_of: Callable[[Object], LabelSelector]) -> None:
        self._selector_of = selector_of
        self._buckets: Buckets = {}
        self._filed: dict[Key, tuple[LabelSelector, list[Label]]] = {}

    def add(self, obj: Object) -> None:
        """File an object by the requirement that the fewest others are filed by."""
        selector = self._selector_of(obj)
        labels = min(_required(selector), key=lambda labels: sum(len(self._buckets.get(label, ())) for label in labels))
        self._filed[key_of(obj)] = selector, labels
        _file(self._buckets, labels, obj)

    def remove(self, obj: Object) -> None:
        """Take back `add`."""
        _unfile(self._buckets, self._filed.pop(key_of(obj))[1], obj)

    def selecting(self, labels: Mapping[str, str]) -> list[Key]:
        """Return the keys of the objects whose selectors match."""
        return [key for label in (ANY, *labels.items()) for key in self._buckets.get(label, ()) if self._filed[key][0].matches(labels)]


def _required(selector: LabelSelector) -> list[list[Label]]:
    """Return lists of labels: what the selector matches has one label of each list."""
    return [[(each.key, value) for value in each.values] for each in selector.requirements if each.operator == "In"] or [[ANY]]


def _labels(obj: Object) -> list[Label]:
    labels = obj["metadata"].get("labels")
    return [ANY, *labels.items()] if labels else []


def _file(buckets: Buckets, labels: Iterable[Label], obj: Object) -> None:
    key = key_of(obj)
    for label in labels:
        buckets.setdefault(label, {})[key] = obj


def _unfile(buckets: Buckets, labels: Iterable[Label], obj: Object) -> None:
    key = key_of(obj)
    for label in labels:
        del buckets[label][key]
        if not buckets[label]:
            del buckets[label]
