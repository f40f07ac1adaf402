"""Finds the objects and settings that name addresses whose meaning a change of the pods' ranges alters. Pure."""

import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from ipaddress import ip_network
from typing import NamedTuple

from moorings_core.ports.ranges import is_within, overlapping, versions_of

from .change import RangeChange

ADDRESS_OR_RANGE = re.compile(r"(?<![\w.:])(?:(?:\d{1,3}\.){3}\d{1,3}|[0-9a-fA-F]{1,4}:[0-9a-fA-F:]*:[0-9a-fA-F]{0,4})(?:/\d{1,3})?")
MAX_NAMED = 3


class Mention(NamedTuple):
    """The ranges that something names. is_prepared: it names both the former and the new ranges of pods."""

    ranges: Sequence[str]
    is_prepared: bool

    def __str__(self) -> str:
        return ", ".join(self.ranges[:MAX_NAMED])


def mention_in(tree: object, change: RangeChange) -> Mention | None:
    """Return what a JSON tree names of the ranges that come or go. A range that contains all pods before and after does not count."""
    found = list(_ranges_in(tree))
    admitted = _mention([cidr for cidr, is_excepted in found if not is_excepted], change)
    excepted = _mention([cidr for cidr, is_excepted in found if is_excepted], change)
    if admitted and excepted:
        return Mention(list(dict.fromkeys((*admitted.ranges, *excepted.ranges))), admitted.is_prepared and excepted.is_prepared)
    return admitted or excepted


def _mention(found: Sequence[str], change: RangeChange) -> Mention | None:
    named = [cidr for cidr in dict.fromkeys(found) if not _contains_all_pods(cidr, change)]
    former = [cidr for cidr in named if overlapping(cidr, change.former_pods) and not is_within(cidr, change.wanted.pods)]
    new = [cidr for cidr in named if overlapping(cidr, change.new_pods)]
    # Whoever names a whole range that stays may mean all pods, and will miss those of a new one.
    staying = [cidr for cidr in named if any(is_within(pods, [cidr]) for pods in change.present.pods)] if change.new_pods else []
    before = [*former, *staying]
    ranges = list(dict.fromkeys((*before, *new)))
    return Mention(ranges, bool(before) and bool(new) and all(is_within(cidr, new) for cidr in change.new_pods)) if ranges else None


def _contains_all_pods(cidr: str, change: RangeChange) -> bool:
    """With a further family, no range does."""
    pods = [own for own in (*change.present.pods_in_use, *change.wanted.pods) if versions_of([own]) == versions_of([cidr])]
    return not change.new_pod_versions and all(is_within(own, [cidr]) for own in pods)


def _ranges_in(tree: object, *, is_excepted: bool = False) -> Iterator[tuple[str, bool]]:
    """Yield each range, and whether it stands in the `except` of an ipBlock."""
    if isinstance(tree, str):
        for text in ADDRESS_OR_RANGE.findall(tree):
            with suppress(ValueError):
                yield str(ip_network(text, strict=False)), is_excepted
    elif isinstance(tree, Mapping):
        for key, value in tree.items():
            yield from _ranges_in(value, is_excepted=key == "except")
    elif isinstance(tree, list | tuple):
        for value in tree:
            yield from _ranges_in(value, is_excepted=is_excepted)
