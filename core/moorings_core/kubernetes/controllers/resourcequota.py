"""ResourceQuota status: status.hard follows the spec, and status.used the existing objects.

Admission charges a quota in the same commit as the new object, so only released usage has to be found. A count is written only if the
quota is unchanged, and must have every object that was charged to it: it is the caches' count, plus the charges that they have not seen
yet. A kind is listed, at the quota's revision or later, every RESYNC seconds and when its cache is stuck at a difference.
Source: upstream's resourcequota controller.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import datetime
from fractions import Fraction

from moorings_core.base.component_helpers import quota_evaluators
from moorings_core.base.component_helpers.quota_evaluators import volume_attributes_classes
from moorings_core.base.component_helpers.resource_lists import ZERO, ResourceList, add_resources, format_resources, parse_resources
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PODS, RESOURCE_QUOTAS
from moorings_core.ports.client import ObjectList
from moorings_core.ports.errors import ApiError, MethodNotAllowed, NotFound
from moorings_core.ports.objects import Object, Resource, is_deleting, key_of, namespace_of, resource_version_of, status_of, uid_of

from . import writes
from .framework import Answer, LiveRead, Result, View, Watch, WorkKey
from .resourcequota_books import PATIENCE, Account, Books, cached_usages, scopes_in_namespace, used_of
from .resourcequota_listing import Listing
from .resourcequota_usage import Usage, pod_facts, scopes_of

RESYNC = 300.0
SOON = 1.0
OVERDUE = 30.0
UNKNOWN = 5.0
"""Seconds until a quota that counts a kind which is not there yet is looked at again"""


class QuotaController:
    """Recalculates usage. `resources`: those that can be listed and watched."""

    name = "resourcequota-controller"

    def __init__(self, resources: Sequence[Resource]) -> None:
        self._resources = {
            (r.group, r.plural): r for r in resources if r.namespaced and (r.group, r.plural) not in quota_evaluators.IGNORED
        }
        self._books: dict[WorkKey, Books] = {}

    def watches(self) -> Sequence[Watch]:
        """Reads quotas, and everything that they may count."""
        others = [r for r in self._resources.values() if r != RESOURCE_QUOTAS]
        return (Watch(RESOURCE_QUOTAS, _quotas), *(Watch(resource, _given_back(resource)) for resource in others))

    def adopt(self, resource: Resource) -> Watch | None:
        """Count a further kind."""
        if not resource.namespaced:
            return None
        self._resources[resource.group, resource.plural] = resource
        return Watch(resource, _given_back(resource))

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Count for one quota."""
        stored = view.get(RESOURCE_QUOTAS, key[1], key[0])
        if stored is None or is_deleting(stored):
            self._books.pop(key, None)
            return Result()
        kinds = {kind: self._resources[kind] for kind in quota_evaluators.kinds_of_quota(stored["spec"].get("hard") or {}, self._resources)}
        basis = (uid_of(stored), stored["spec"], kinds)
        if key not in self._books or self._books[key].basis != basis:
            self._books[key] = Books(basis)
        return _Step(stored, kinds, self._books[key], view, now.timestamp()).result()


class _Step:
    """One look at a quota."""

    def __init__(self, stored: Object, kinds: Mapping[quota_evaluators.Kind, Resource], books: Books, view: View, now: float) -> None:
        self._stored, self._kinds, self._books, self._view, self._now = stored, kinds, books, view, now
        self._namespace, name = key_of(stored)
        self._itself = LiveRead(RESOURCE_QUOTAS, self._namespace, name)  # the cached quota may lack the charge of what was just released
        self._scopes = scopes_in_namespace(stored, view)
        self._usages = cached_usages(self._namespace, kinds, self._scopes, view)

    def result(self) -> Result:
        self._books.confirm(self._view.errors)
        self._books.follow(self._usages)
        self._pass_time()
        live = self._view.answers.get(self._itself)
        if live is not None and not _is_same(live, self._stored):
            return Result(requeue_after=SOON)
        if isinstance(live, dict):
            self._drop_stuck(live)
        questions = {kind: LiveRead(each, self._namespace) for kind, each in self._kinds.items() if kind not in self._books.accounts}
        if not isinstance(live, dict) or any(question not in self._view.answers for question in questions.values()):
            return Result(reads=[self._itself, *questions.values()])
        lists = {kind: found for kind, question in questions.items() if (found := _listed(self._view.answers[question])) is not None}
        if any(int(each.version) < int(resource_version_of(live)) for each in lists.values()):
            return Result(requeue_after=SOON)
        self._open_accounts(live, lists)
        return self._write(live)

    def _pass_time(self) -> None:
        """A pod that hangs in its deletion gives back what it has when its time is over, without any event."""
        books = self._books
        if self._now >= books.recount_at:
            books.accounts.clear()
            books.recount_at, books.overdue_at = self._now + RESYNC, 0
        if self._now >= books.overdue_at:
            self._view.expect_work(sum(len(usage.terminating) for usage in self._usages.values()))
            books.overdue_at = self._now + OVERDUE
            for usage in self._usages.values():
                usage.count_terminating()

    def _drop_stuck(self, live: Object) -> None:
        for kind, account in list(self._books.accounts.items()):
            if LiveRead(self._kinds[kind], self._namespace) not in self._view.answers and account.is_stuck(live, self._now):
                del self._books.accounts[kind]

    def _open_accounts(self, live: Object, lists: Mapping[quota_evaluators.Kind, ObjectList]) -> None:
        for kind, listed in lists.items():
            usage, cache = self._usages.get(kind) or Usage(kind, self._scopes), self._view.caches.get(self._kinds[kind])
            self._view.expect_work(len(listed.items) + len(usage.objects))
            usage.count_terminating()
            listing = Listing(usage, scopes_of(live), listed, (lambda uid: False) if cache is None else cache.has_seen_removal)
            self._books.accounts[kind] = Account(live, kind, listing)

    def _write(self, live: Object) -> Result:
        accounts, before = self._books.accounts.values(), used_of(live)
        self._view.expect_work(sum(len(account.listing.pending) for account in accounts))
        counted: ResourceList = {}
        for account in accounts:
            counted = add_resources(counted, account.used(live))
        self._books.released = {name: before.get(name, ZERO).minus(amount) for name, amount in counted.items()}
        return Result(writes.status(RESOURCE_QUOTAS, live, _status(live, counted)), requeue_after=self._next_look(live, counted))

    def _next_look(self, live: Object, counted: ResourceList) -> float:
        books, waits = self._books, [self._books.recount_at - self._now]
        if any(usage.terminating for usage in self._usages.values()):
            waits.append(books.overdue_at - self._now)
        if any(name.startswith("count/") and name not in counted for name in live["spec"].get("hard") or {}):
            waits.append(UNKNOWN)
        if not all(account.is_level(live) for kind, account in books.accounts.items() if kind in self._usages):
            waits.append(PATIENCE / 2)
        return min(waits)


def _is_same(live: Answer, stored: Object) -> bool:
    return isinstance(live, dict) and uid_of(live) == uid_of(stored) and live["spec"] == stored["spec"]


def _listed(answer: Answer) -> ObjectList | None:
    """Return a list, None for a kind that is not served. Raises what else was answered."""
    if isinstance(answer, ApiError) and not isinstance(answer, NotFound | MethodNotAllowed):
        raise answer
    return answer if isinstance(answer, ObjectList) else None


def _values(resources: ResourceList) -> dict[str, Fraction]:
    return {name: amount.value for name, amount in resources.items()}


def _status(stored: Object, counted: ResourceList) -> Object:
    hard = stored["spec"].get("hard") or {}
    before = status_of(stored).get("used") or {}
    known = {name: value for name, value in parse_resources(before).items() if name in hard}
    used = known | {name: value for name, value in counted.items() if name in hard}
    if _values(used) == _values(parse_resources(before)):
        return {"hard": hard, "used": before} if hard else {}
    return {"hard": hard, "used": format_resources(used)}


def _quotas(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """A quota is counted when its limits are new, and those that count quotas when one goes."""
    if new is not None and (old is None or old["spec"] != new["spec"]):
        yield key_of(new)
    if new is None and old is not None:
        yield from _interested(view, RESOURCE_QUOTAS, old)


def _given_back(resource: Resource) -> Callable[[View, Object | None, Object | None], Iterable[WorkKey]]:
    def keys(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
        if old is None or not view.count(RESOURCE_QUOTAS, "namespace", namespace_of(old)):
            return ()
        return _interested(view, resource, old) if new is None or _takes_less(resource, old, new) else ()

    return keys


def _interested(view: View, resource: Resource, obj: Object) -> Iterable[WorkKey]:
    kind = (resource.group, resource.plural)
    for stored in view.within(RESOURCE_QUOTAS, namespace_of(obj)):
        if quota_evaluators.matching_resources(kind, stored["spec"].get("hard") or {}):
            yield key_of(stored)


def _takes_less(resource: Resource, old: Object, new: Object) -> bool:
    """Whether an object may have given something back by changing."""
    if resource == PODS:
        return pod_facts(old) != pod_facts(new) or is_deleting(old) != is_deleting(new)
    if resource == PERSISTENT_VOLUME_CLAIMS and volume_attributes_classes(old) != volume_attributes_classes(new):
        return True  # it leaves the scope of a quota
    kind = (resource.group, resource.plural)
    return quota_evaluators.evaluator_of(kind).updates and quota_evaluators.evaluator_of(kind).usage(old) != quota_evaluators.evaluator_of(
        kind
    ).usage(new)
