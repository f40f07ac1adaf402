"""ResourceQuota status: status.hard follows the spec, and status.used the existing objects.

Admission charges a quota in the same commit as the new object, so only released usage has to be found. A count is written only if the
quota is unchanged, and must have every object that was charged to it. The caches' count has, when the quota has grown by exactly what
they have seen charged. Otherwise, and every RESYNC seconds, everything is listed at the quota's revision or later and counted again.
Source: upstream's resourcequota controller.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import datetime

from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PODS, RESOURCE_QUOTAS
from moorings_core.component_helpers import quota_evaluators
from moorings_core.component_helpers.quota_evaluators import volume_attributes_classes
from moorings_core.component_helpers.resource_lists import ResourceList, format_resources, parse_resources
from moorings_core.ports.client import ObjectList
from moorings_core.ports.errors import ApiError, MethodNotAllowed, NotFound
from moorings_core.ports.objects import Object, Resource, key_of

from . import pods, writes
from .framework import Answer, LiveRead, Read, Result, View, Watch, WorkKey
from .resourcequota_books import Books, CachedUsage, less, used_of, values_of
from .resourcequota_usage import pod_facts

Lists = dict[quota_evaluators.Kind, Sequence[Object]]
RESYNC = 300.0
SOON = 1.0
OVERDUE = 30.0
UNKNOWN = 5.0
PATIENCE = 0.1
"""Seconds for which a quota and the caches may disagree before everything is listed"""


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
        if stored is None or stored["metadata"].get("deletionTimestamp"):
            self._books.pop(key, None)
            return Result()
        kinds = {kind: self._resources[kind] for kind in quota_evaluators.kinds_of_quota(stored["spec"].get("hard") or {}, self._resources)}
        cached, books = CachedUsage(stored, kinds, view), self._books.get(key)
        basis = (stored["metadata"]["uid"], stored["spec"], kinds)
        if books is None or books.basis != basis:
            books = self._books[key] = Books(basis)
        books.confirm(failed=bool(view.errors))
        if books.offset is not None and books.source == cached.source and now.timestamp() < books.recount_at:
            itself = LiveRead(RESOURCE_QUOTAS, key[0], key[1])  # the cached quota may lack the charge of what was just released
            if (live := view.answers.get(itself)) is None:
                return Result(reads=[itself])
            same = live if isinstance(live, dict) and live["spec"] == stored["spec"] else None
            if result := same and _from_caches(same, cached, books, now.timestamp()):
                return result
        books.recount_at = 0
        return self._recount(key, kinds, cached, view, now.timestamp())

    def _recount(
        self, key: WorkKey, kinds: Mapping[quota_evaluators.Kind, Resource], cached: CachedUsage, view: View, now: float
    ) -> Result:
        itself, books = LiveRead(RESOURCE_QUOTAS, key[0], key[1]), self._books[key]
        questions = {kind: LiveRead(resource, key[0]) for kind, resource in kinds.items()}
        if itself not in view.answers or any(q not in view.answers for q in questions.values()):
            return Result(reads=[itself, *questions.values()])
        live = view.answers[itself]
        if not isinstance(live, dict):
            return Result()
        lists = _lists(view.answers, questions, int(live["metadata"]["resourceVersion"]))
        if lists is None:
            return Result(requeue_after=SOON)
        counted = quota_evaluators.recalculate_usage(live["spec"], lists)
        cached.count_terminating()
        is_current = all(_is_cached(items, kinds[kind], key[0], view) for kind, items in lists.items())
        if is_current and values_of(counted) == values_of(cached.used()):
            books.offset, books.source = cached.offset(live), cached.source
            cached.note_list(max((int(each.version) for each in view.answers.values() if isinstance(each, ObjectList)), default=0))
        elif books.offset != cached.offset(live):
            books.offset = None
        books.recount_at, books.overdue_at = now + _next_recount(live["spec"].get("hard") or {}, lists), now + OVERDUE
        return _write(live, counted, cached, books, now)


def _from_caches(quota: Object, cached: CachedUsage, books: Books, now: float) -> Result | None:
    """Return the next step by the caches' count, or None if everything has to be listed."""
    if now >= books.overdue_at:
        books.overdue_at = now + OVERDUE
        cached.count_terminating()
    if cached.offset(quota) == books.offset:
        return _write(quota, cached.used(), cached, books, now)
    books.disagreed_at = books.disagreed_at or now
    return Result(requeue_after=PATIENCE / 4) if now < books.disagreed_at + PATIENCE else None


def _write(quota: Object, counted: ResourceList, cached: CachedUsage, books: Books, now: float) -> Result:
    """A pod that hangs in its deletion gives back what it has when its time is over, without any event."""
    books.disagreed_at, books.written = None, {name: -value for name, value in less(counted, used_of(quota)).items()}
    again = min(books.recount_at, books.overdue_at) if cached.has_terminating else books.recount_at
    return Result(writes.status(RESOURCE_QUOTAS, quota, _status(quota, counted)), requeue_after=again - now)


def _is_cached(items: Sequence[Object], resource: Resource, namespace: str, view: View) -> bool:
    """Whether a cache has just the listed objects."""
    if resource not in view.caches or view.count(resource, "namespace", namespace) != len(items):
        return False
    return all(view.count(resource, "uid", obj["metadata"]["uid"]) for obj in items)


def _lists(answers: Mapping[Read, Answer], questions: Mapping[quota_evaluators.Kind, LiveRead], since: int) -> Lists | None:
    """Return what was listed, or None where some of it is older than the quota. Raises what a kind that is served answers."""
    lists: Lists = {}
    for kind, question in questions.items():
        answer = answers[question]
        if isinstance(answer, ApiError):
            if isinstance(answer, NotFound | MethodNotAllowed):
                continue
            raise answer
        assert isinstance(answer, ObjectList)
        if int(answer.version) < since:
            return None
        lists[kind] = answer.items
    return lists


def _status(stored: Object, counted: ResourceList) -> Object:
    hard = stored["spec"].get("hard") or {}
    before = (stored.get("status") or {}).get("used") or {}
    known = {name: value for name, value in parse_resources(before).items() if name in hard}
    used = known | {name: value for name, value in counted.items() if name in hard}
    if values_of(used) == values_of(parse_resources(before)):
        return {"hard": hard, "used": before} if hard else {}
    return {"hard": hard, "used": format_resources(used)}


def _next_recount(hard: Object, lists: Lists) -> float:
    """Return the seconds until everything is listed again; a kind that is not there yet may come."""
    counted = {name for kind in lists for name in quota_evaluators.matching_resources(kind, hard)}
    return UNKNOWN if any(name.startswith("count/") and name not in counted for name in hard) else RESYNC


def _quotas(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """A quota is counted when its limits are new, and those that count quotas when one goes."""
    if new is not None and (old is None or old["spec"] != new["spec"]):
        yield key_of(new)
    if new is None and old is not None:
        yield from _interested(view, RESOURCE_QUOTAS, old)


def _given_back(resource: Resource) -> Callable[[View, Object | None, Object | None], Iterable[WorkKey]]:
    def keys(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
        if old is None or not view.count(RESOURCE_QUOTAS, "namespace", old["metadata"].get("namespace", "")):
            return ()
        return _interested(view, resource, old) if new is None or _takes_less(resource, old, new) else ()

    return keys


def _interested(view: View, resource: Resource, obj: Object) -> Iterable[WorkKey]:
    kind = (resource.group, resource.plural)
    for stored in view.within(RESOURCE_QUOTAS, obj["metadata"].get("namespace", "")):
        if quota_evaluators.matching_resources(kind, stored["spec"].get("hard") or {}):
            yield key_of(stored)


def _takes_less(resource: Resource, old: Object, new: Object) -> bool:
    """Whether an object may have given something back by changing."""
    if resource == PODS:
        return pod_facts(old) != pod_facts(new) or pods.is_terminating(old) != pods.is_terminating(new)
    if resource == PERSISTENT_VOLUME_CLAIMS and volume_attributes_classes(old) != volume_attributes_classes(new):
        return True  # it leaves the scope of a quota
    kind = (resource.group, resource.plural)
    return quota_evaluators.evaluator_of(kind).updates and quota_evaluators.evaluator_of(kind).usage(old) != quota_evaluators.evaluator_of(
        kind
    ).usage(new)
