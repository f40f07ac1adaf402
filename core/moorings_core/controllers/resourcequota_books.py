"""Whether the caches' count may be written to a quota: it may when they have seen exactly what admission has charged to it."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from fractions import Fraction

from moorings_core.client.resources import RESOURCE_QUOTAS
from moorings_core.component_helpers import quota_evaluators
from moorings_core.component_helpers.resource_lists import ZERO, ResourceList, add_resources, parse_resources
from moorings_core.ports.objects import Object, Resource, key_of

from .framework import View
from .resourcequota_usage import Usage, scopes_of

Amounts = dict[str, Fraction]


@dataclass
class Books:
    """What is known of a quota since its last recount. Times are in seconds since the epoch."""

    basis: object
    recount_at: float = 0
    overdue_at: float = 0
    offset: Amounts | None = None
    """The charges that the caches have seen less the quota's usage, when both are equally new; None: not known"""
    source: object = None
    """`CachedUsage.source` when the offset was found"""
    written: Amounts = field(default_factory=dict)
    """What the last write has taken off the usage, unless it has failed"""
    disagreed_at: float | None = None

    def confirm(self, *, failed: bool) -> None:
        """Take in how the last write ended. If its answer was lost, the offset may be wrong, and a recount follows."""
        if self.offset is not None and not failed:
            self.offset = {name: value + self.written.get(name, 0) for name, value in self.offset.items()}
        self.written = {}


class CachedUsage:
    """What the caches say of one quota."""

    def __init__(self, quota: Object, resources: Mapping[quota_evaluators.Kind, Resource], view: View) -> None:
        namespace, hard = quota["metadata"]["namespace"], quota["spec"].get("hard") or {}
        scopes: list[Object] = []
        for each in sorted([quota, *view.within(RESOURCE_QUOTAS, namespace)], key=key_of):
            scopes += [scopes_of(each)] if scopes_of(each) not in scopes else []
        self._position = scopes.index(scopes_of(quota))
        self._parts = [
            (view.summary(resource, "namespace", namespace, Usage, kind, scopes), quota_evaluators.matching_resources(kind, hard))
            for kind, resource in resources.items()
            if resource in view.caches
        ]
        for usage, _ in self._parts:
            usage.flush()
        kinds = [resource for resource in resources.values() if resource in view.caches]
        kept = (part[0] if view.count(kind, "namespace", namespace) else None for kind, part in zip(kinds, self._parts, strict=True))
        self.source = [usage and (usage, usage.late) for usage in kept]
        """Changes when an offset loses its meaning: a summary is new, or was not as current as it seemed"""
        self.has_terminating = any(usage.terminating for usage, _ in self._parts)

    def note_list(self, revision: int) -> None:
        """Note that the caches had the objects of a list."""
        for usage, _ in self._parts:
            usage.listed_at = max(usage.listed_at, revision)

    def count_terminating(self) -> None:
        """Release pods whose grace period is over."""
        for usage, _ in self._parts:
            usage.count_terminating()

    def used(self) -> ResourceList:
        """Return the usage of the quota's resources."""
        return self._total(lambda usage: usage.used)

    def offset(self, quota: Object) -> Amounts:
        """Return the charges seen less a quota's usage: it stays the same while both take in the same charges."""
        return less(self._total(lambda usage: usage.charged), used_of(quota))

    def _total(self, totals: Callable[[Usage], Sequence[ResourceList]]) -> ResourceList:
        found: ResourceList = {}
        for usage, names in self._parts:
            found = add_resources(found, {name: totals(usage)[self._position].get(name, ZERO) for name in names})
        return found


def used_of(quota: Object) -> ResourceList:
    """Return status.used."""
    return parse_resources((quota.get("status") or {}).get("used"))


def values_of(resources: ResourceList) -> Amounts:
    """Return quantities as numbers, however they are written."""
    return {name: amount.value for name, amount in resources.items()}


def less(left: ResourceList, right: ResourceList) -> Amounts:
    """Return the difference, for the resources of the left list."""
    return {name: amount.value - right.get(name, ZERO).value for name, amount in left.items()}
