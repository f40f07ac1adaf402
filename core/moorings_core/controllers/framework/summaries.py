"""Summaries: counts, sums and orders over the objects under one value of an index, kept as the objects come and go.

A summary is a function of those objects and of its parameters alone, so a reconcile that reads one stays pure. The first read builds
it; after that a change costs one `remove` and one `add`, however many objects there are.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, Protocol, TypeVar

from moorings_core.ports.objects import Object


class Summary(Protocol):
    """What is kept of a set of objects. `remove` is given an object of the same version as `add` was."""

    def add(self, obj: Object) -> None:
        """Count an object."""

    def remove(self, obj: Object) -> None:
        """Take back `add`."""


S = TypeVar("S", bound=Summary)


def summarize(objects: Iterable[Object], kind: Callable[..., S], *parameters: object) -> S:
    """Return `kind(*parameters)` with the objects added."""
    summary = kind(*parameters)
    for obj in objects:
        summary.add(obj)
    return summary


class Summaries:
    """The summaries of one value of an index: one of each kind, with the parameters of its last read."""

    def __init__(self) -> None:
        self._kept: dict[Callable[..., Any], tuple[tuple[object, ...], Any]] = {}

    def get(self, objects: Iterable[Object], kind: Callable[..., S], parameters: tuple[object, ...]) -> S:
        """Return the summary; objects are read only if it has to be built."""
        kept = self._kept.get(kind)
        if kept is None or kept[0] != parameters:
            kept = self._kept[kind] = (parameters, summarize(objects, kind, *parameters))
        summary: S = kept[1]
        return summary

    def replace(self, old: Object | None, new: Object | None) -> None:
        """Take a change in. If a summary fails on it, all are dropped: the next read raises the error in its own reconcile."""
        try:
            for _, summary in self._kept.values():
                if old is not None:
                    summary.remove(old)
                if new is not None:
                    summary.add(new)
        except Exception:
            self._kept.clear()
