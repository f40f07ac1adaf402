"""How far the caches are behind a quota: by the charges that admission has made and they have not seen.

A quota's usage and the charges seen grow alike, so their difference, the offset, is known from the last list. What the usage has grown
beyond that is on its way, and is added to the caches' count. Where the offset is not exact it errs to more usage.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from moorings_core.base.component_helpers import quota_evaluators
from moorings_core.base.component_helpers.resource_lists import ZERO, ResourceList, parse_resources
from moorings_core.client.resources import RESOURCE_QUOTAS
from moorings_core.ports.errors import ApiError, Conflict
from moorings_core.ports.objects import Object, Resource, key_of, namespace_of, status_of

from .framework import View
from .resourcequota_listing import Listing
from .resourcequota_usage import Usage, scopes_of

PATIENCE = 1.5
"""Seconds for which a cache may differ from a quota, and see no charge, before its kind is listed"""


class Account:
    """One kind of one quota, since it was listed. quota: as read before the list."""

    def __init__(self, quota: Object, kind: quota_evaluators.Kind, listing: Listing) -> None:
        self.listing, self._names = listing, quota_evaluators.matching_resources(kind, quota["spec"].get("hard") or {})
        self._offset = self._less(self._less(listing.charged(), listing.ahead), used_of(quota))
        self._seen: object = None
        self._seen_at = 0.0

    def used(self, quota: Object) -> ResourceList:
        """Return the usage as of a quota's version, or more."""
        counted, unseen = self.listing.used(), self._unseen(quota)
        return {name: counted.get(name, ZERO).plus(more if more.value > 0 else ZERO) for name, more in unseen.items()}

    def is_level(self, quota: Object) -> bool:
        """Whether the cache has seen just what the quota has."""
        return not self.listing.pending and not any(each.value for each in self._unseen(quota).values())

    def is_stuck(self, quota: Object, now: float) -> bool:
        """Whether the cache differs from the quota and gets no nearer. A kind without objects is cheap to list at once."""
        if self.is_level(quota):
            self._seen = None
            return False
        seen = (list(self.listing.usage.charged), len(self.listing.pending), [each.value < 0 for each in self._unseen(quota).values()])
        if seen != self._seen:
            self._seen, self._seen_at = seen, now
        return now >= self._seen_at + PATIENCE or not self.listing.usage.objects

    def note_write(self, released: ResourceList) -> None:
        """Take in what the controller itself has taken off the usage."""
        self._offset = {name: amount.plus(released.get(name, ZERO)) for name, amount in self._offset.items()}

    def _unseen(self, quota: Object) -> ResourceList:
        return self._less(used_of(quota), self._less(self.listing.charged(), self._offset))

    def _less(self, left: ResourceList, right: ResourceList) -> ResourceList:
        return {name: left.get(name, ZERO).minus(right.get(name, ZERO)) for name in self._names}


@dataclass
class Books:
    """What is known of a quota. Times are in seconds since the epoch."""

    basis: object
    recount_at: float = 0
    overdue_at: float = 0
    accounts: dict[quota_evaluators.Kind, Account] = field(default_factory=dict)
    """A kind without one has to be listed"""
    released: ResourceList = field(default_factory=dict)
    """What the last write takes off the usage"""

    def confirm(self, errors: Sequence[ApiError]) -> None:
        """Take in how the last write ended. After any error but a conflict that is not known, and all is listed again."""
        released, self.released = self.released, {}
        if not errors:
            for account in self.accounts.values():
                account.note_write(released)
        elif released and not all(isinstance(error, Conflict) for error in errors):
            self.accounts.clear()

    def follow(self, usages: Mapping[quota_evaluators.Kind, Usage]) -> None:
        """Drop the accounts whose summaries were built again. That of no objects is a new one at each read."""
        for kind, account in list(self.accounts.items()):
            known, usage = account.listing.usage, usages.get(kind)
            if usage is None or (known is not usage and (usage.objects or not known.is_empty())):
                del self.accounts[kind]


def scopes_in_namespace(quota: Object, view: View) -> list[Object]:
    """Return the distinct scopes of a quota and its neighbours, which share their summaries."""
    scopes: list[Object] = []
    for each in sorted([quota, *view.within(RESOURCE_QUOTAS, namespace_of(quota))], key=key_of):
        scopes += [scopes_of(each)] if scopes_of(each) not in scopes else []
    return scopes


def cached_usages(
    namespace: str, kinds: Mapping[quota_evaluators.Kind, Resource], scopes: Sequence[Object], view: View
) -> dict[quota_evaluators.Kind, Usage]:
    """Return the summaries of the kinds that have a cache."""
    usages = {kind: view.summary(each, "namespace", namespace, Usage, kind, scopes) for kind, each in kinds.items() if each in view.caches}
    for usage in usages.values():
        usage.flush()
    return usages


def used_of(quota: Object) -> ResourceList:
    """Return status.used."""
    return parse_resources(status_of(quota).get("used"))
