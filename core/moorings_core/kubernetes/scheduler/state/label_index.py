"""An index of what selects pods (Services, affinity terms, spread selectors) by the labels that they require. Pure."""

from collections import Counter
from collections.abc import Hashable, Iterable, Iterator
from itertools import islice
from typing import Generic, TypeVar

from moorings_core.base.scheme.selectors import LabelSelector

MAX_COMPARED_LABELS = 16
"""How many labels of one selector are considered for the index: selectors may have thousands"""
N = TypeVar("N", bound=Hashable)
V = TypeVar("V")


class LabelIndex(Generic[N, V]):
    """Named values, each under one of the labels that it requires: the one under which the fewest others are.

    So a pod is compared with few of them, however many there are, and also where they all have one label in common.
    """

    def __init__(self) -> None:
        self._values: dict[Hashable, dict[N, V]] = {}
        self._label_of: dict[N, Hashable] = {}

    def __bool__(self) -> bool:
        """Whether there is any value."""
        return bool(self._values)

    def put(self, name: N, required: Iterable[Hashable], value: V) -> None:
        """Add or replace a value; without a required label it is a candidate for every pod."""
        self.remove(name)
        rarest = min(islice(required, MAX_COMPARED_LABELS), key=lambda label: len(self._values.get(label, ())), default=None)
        self._values.setdefault(rarest, {})[name] = value
        self._label_of[name] = rarest

    def remove(self, name: N) -> None:
        """Remove a value, if it is there."""
        if name in self._label_of:
            label = self._label_of.pop(name)
            del self._values[label][name]
            if not self._values[label]:
                del self._values[label]

    def candidates(self, labels: Iterable[Hashable]) -> list[tuple[N, V]]:
        """Return (name, value) of those that may select a pod with these labels."""
        values = self._values
        return [each for label in (None, *labels) if label in values for each in values[label].items()]


class LabelKeys(Counter[str]):
    """The label keys that selectors read."""

    def count(self, selector: LabelSelector, sign: int) -> None:
        """Add (1) or remove (-1) a selector."""
        for requirement in selector.requirements:
            self[requirement.key] += sign
            if not self[requirement.key]:
                del self[requirement.key]


def required_labels(selector: LabelSelector) -> Iterator[tuple[str, str]]:
    """Yield the labels that every selected pod has."""
    return ((each.key, next(iter(each.values))) for each in selector.requirements if each.operator == "In" and len(each.values) == 1)
