"""The pods of a namespace in groups with the same labels: an index by label cannot find the pods that lack one. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping

from moorings_core.ports.objects import Key
from moorings_core.scheme.selectors import LabelSelector, Requirement

PER_POD = frozenset({"statefulset.kubernetes.io/pod-name", "apps.kubernetes.io/pod-index", "batch.kubernetes.io/job-completion-index"})
"""Labels whose values are left out, as they would give each replica a group of its own"""
Labels = tuple[str, ...]
Values = tuple[str | None, ...]


class LabelGroups:
    """Pods by the keys of their labels, then by the values. A single pod is kept in a tuple, which is smaller."""

    def __init__(self) -> None:
        self._groups: dict[Labels, dict[Values, tuple[Key] | dict[Key, None]]] = {}
        self._count = 0

    def __len__(self) -> int:
        return self._count

    def add(self, pod: Key, labels: Mapping[str, str]) -> None:
        """Take in a pod that is not there."""
        keys, values = _group(labels)
        pods = self._groups.setdefault(keys, {}).get(values)
        if isinstance(pods, dict):
            pods[pod] = None
        else:
            self._groups[keys][values] = dict.fromkeys((*pods, pod)) if pods else (pod,)
        self._count += 1

    def remove(self, pod: Key, labels: Mapping[str, str]) -> None:
        """Take back `add`."""
        keys, values = _group(labels)
        pods = self._groups[keys][values]
        if isinstance(pods, dict) and len(pods) > 1:
            del pods[pod]
        elif len(self._groups[keys]) > 1:
            del self._groups[keys][values]
        else:
            del self._groups[keys]
        self._count -= 1

    def not_excluded(self, selector: LabelSelector) -> Iterator[Key]:
        """Yield at least the pods that meet a selector's requirements NotIn and DoesNotExist."""
        for keys, groups in self._groups.items():
            for values in _not_excluded(keys, groups, [each for each in selector.requirements if each.key in keys]):
                yield from groups[values]


def _not_excluded(keys: Labels, groups: Iterable[Values], requirements: list[Requirement]) -> Iterable[Values]:
    if any(each.operator == "DoesNotExist" for each in requirements):
        return ()
    for place, excluded in ((keys.index(each.key), each.values) for each in requirements if each.operator == "NotIn"):
        groups = [values for values in groups if values[place] not in excluded]
    return groups


def _group(labels: Mapping[str, str]) -> tuple[Labels, Values]:
    keys = tuple(sorted(labels))
    return keys, tuple(None if key in PER_POD else labels[key] for key in keys)
