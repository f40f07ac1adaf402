"""ResourceQuota: a write that counts against a quota is stored together with the quota's new usage, in one commit, or not at all.

So no number of clients, and no number of servers on one store, can exceed a quota, and its `status.used` is exact at every revision.
Concurrent writes of one namespace go through one queue and share commits.
Source: upstream's plugin ResourceQuota (it reserves before the write, and loses the reservation when the write fails).
"""

import asyncio
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from moorings_core.base.component_helpers import quota_evaluators
from moorings_core.base.component_helpers.resource_lists import ZERO, ResourceList, add_resources, format_resources, parse_resources
from moorings_core.base.scheme.schema import named
from moorings_core.kubernetes.api.cache.collection import Stored
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache, put_record, store_key
from moorings_core.kubernetes.api.server_side_apply import update_tracking
from moorings_core.ports.errors import ApiError, Conflict, Forbidden
from moorings_core.ports.objects import Object, Resource, key_of, name_of, status_of
from moorings_core.ports.store import Operation, PreconditionFailed, PutRecord, Store

from . import extensions
from .attributes import Attributes

RESOURCE = Resource("", "v1", "resourcequotas", "ResourceQuota", True)
TRIES = 20


@dataclass(frozen=True, slots=True)
class QuotaCharge:
    """The usage that an object adds to one quota."""

    name: str
    delta: ResourceList


@dataclass(slots=True)
class AdmissionWaiter:
    """A write that waits for its commit."""

    attributes: Attributes
    operation: Operation
    done: asyncio.Future[int]
    related: Sequence[Operation] = ()

    @property
    def operations(self) -> tuple[Operation, ...]:
        """The write, directly followed by what belongs to it: only then does the watch cache show them together."""
        return (self.operation, *self.related)


@dataclass(slots=True)
class NamespaceQueue:
    """The waiting writes of one namespace, and the task that commits them."""

    waiting: list[AdmissionWaiter] = field(default_factory=list)
    worker: asyncio.Task[None] | None = None


class QuotaEvaluator:
    """Evaluates quotas, and commits the writes that count against them."""

    def __init__(self, cache: WatchCache, store: Store) -> None:
        self._cache, self._store = cache, store
        self._queues: dict[str, NamespaceQueue] = {}

    def concerns(self, operation: str, resource: Resource, subresource: str, namespace: str) -> bool:
        """Whether such a write may count against an existing quota."""
        if not self._cache.collection("", "resourcequotas").items or not namespace or not resource.namespaced:
            return False
        kind = (resource.group, resource.plural)
        if kind in quota_evaluators.IGNORED or not _handles(kind, operation, subresource):
            return False
        return any(quota_evaluators.matching_resources(kind, _hard(q.object)) for q in self._quotas(namespace))

    def charge(self, a: Attributes) -> Attributes | None:
        """Return a write with its usage, or None if no quota applies. Raises Forbidden at once if retries can't help."""
        if not self.concerns(a.operation, a.resource, a.subresource, a.key.namespace):
            return None
        if a.context.options.dry_run:
            self._take(a, {})
            return None
        a.usage = quota_evaluators.evaluator_of((a.resource.group, a.resource.plural)).usage(a.new)
        return a

    async def commit(self, a: Attributes, operation: Operation, related: Sequence[Operation] = ()) -> int:
        """Store a write with the quotas' new usage; return its revision. Raises Forbidden, PreconditionFailed for the write itself."""
        desk = self._queues.setdefault(a.key.namespace, NamespaceQueue())
        waiting = AdmissionWaiter(a, operation, asyncio.get_running_loop().create_future(), related)
        desk.waiting.append(waiting)
        if desk.worker is None:
            desk.worker = asyncio.create_task(self._serve(a.key.namespace, desk))
        return await waiting.done

    async def _serve(self, namespace: str, desk: NamespaceQueue) -> None:
        try:
            while desk.waiting:
                batch, desk.waiting = _one_of_each(desk.waiting)
                try:
                    await self._commit_all(batch)
                except Exception as error:  # any error: these requests wait for a result, and the next ones for this task
                    _fail(batch, error)
        finally:
            self._queues.pop(namespace, None)
            _fail(desk.waiting, ApiError("the server is shutting down"))

    async def _commit_all(self, batch: Sequence[AdmissionWaiter]) -> None:
        """Commit all writes that fit into the quotas; after a conflict they are evaluated again."""
        for _ in range(TRIES):
            running: dict[str, tuple[Stored, ResourceList]] = {}
            fitting: list[AdmissionWaiter] = []
            for waiting in (w for w in batch if not w.done.done()):
                try:
                    self._take(waiting.attributes, running)
                    fitting.append(waiting)
                except Forbidden as error:
                    _fail([waiting], error)
            if not fitting or await self._try(fitting, running):
                return
        raise Conflict(f"the quota of the namespace was changed {TRIES} times meanwhile; please try again")

    async def _try(self, fitting: Sequence[AdmissionWaiter], running: Mapping[str, tuple[Stored, ResourceList]]) -> bool:
        """Commit writes, and after them the quotas: a client that sees a quota's usage sees the objects, too."""
        quotas = [_with_used(stored, used) for stored, used in running.values()]
        writes = [each for w in fitting for each in w.operations]
        try:
            revisions = await self._store.commit([*writes, *quotas])
        except PreconditionFailed as error:
            lost = [w for w in fitting if any(each.key == error.key for each in w.operations)]
            if lost:
                _fail(lost, error)
            else:
                await self._cache.wait_for(error.have or self._store.revision)
            return False
        await self._cache.wait_for(max(revisions))
        revision_of = {write.key: revision for write, revision in zip(writes, revisions, strict=False)}
        for waiting in fitting:
            if not waiting.done.done():
                waiting.done.set_result(revision_of[waiting.operation.key])
        return True

    def _take(self, a: Attributes, running: dict[str, tuple[Stored, ResourceList]]) -> None:
        """Add a write's usage to the quotas; `running` has those that earlier writes of the batch have changed. Raises Forbidden."""
        takings, used_by_name = [], {name: used for name, (_, used) in running.items()}
        may_exceed = a.subresource == "status" or extensions.may_exceed_quota(self._cache, a)
        for stored in self._quotas(a.key.namespace):
            taking = _taking(a, stored.object, used_by_name.get(name_of(stored.object)), may_exceed=may_exceed)
            if taking is not None:
                takings.append((stored, taking))
        for stored, taking in takings:
            used = used_by_name.get(taking.name)
            used = parse_resources(status_of(stored.object).get("used")) if used is None else used
            running[taking.name] = (stored, add_resources(used, taking.delta))

    def _quotas(self, namespace: str) -> Iterable[Stored]:
        return self._cache.collection("", "resourcequotas").select(namespace)


def _one_of_each(waiting: Sequence[AdmissionWaiter]) -> tuple[list[AdmissionWaiter], list[AdmissionWaiter]]:
    """Return (the first write to each object, the others): of two writes to one object only one can succeed, and be charged."""
    first: dict[str, AdmissionWaiter] = {}
    for each in waiting:
        first.setdefault(each.operation.key, each)
    return list(first.values()), [each for each in waiting if first[each.operation.key] is not each]


def _handles(kind: quota_evaluators.Kind, operation: str, subresource: str) -> bool:
    if kind == ("", "pods"):
        return operation in ("CREATE", "UPDATE") and (subresource == "" or (subresource == "resize" and operation == "UPDATE"))
    if kind == ("", "persistentvolumeclaims") and subresource == "status":
        return operation == "UPDATE"
    return not subresource and (operation == "CREATE" or (operation == "UPDATE" and quota_evaluators.evaluator_of(kind).updates))


def _taking(a: Attributes, stored: Object, used: ResourceList | None, *, may_exceed: bool) -> QuotaCharge | None:
    """Return what a write adds to one quota, or None for nothing. Raises Forbidden."""
    kind, spec, name = (a.resource.group, a.resource.plural), stored["spec"], name_of(stored)
    if kind == ("", "pods") and a.operation == "UPDATE" and not a.subresource and _same_scope(a):
        return None
    hard = parse_resources(_hard(stored))
    names = quota_evaluators.matching_resources(kind, hard)
    if not names or not quota_evaluators.in_scopes(kind, spec, a.new):
        return None
    if kind == ("", "pods") and (problem := quota_evaluators.missing_requests(a.new, names)):
        raise a.forbidden(f"failed quota: {name}: {problem}")
    used = parse_resources(status_of(stored).get("used")) if used is None else used
    if any(n not in used for n in names):
        raise a.forbidden(f"status unknown for quota: {name}, resources: {','.join(sorted(names))}")
    delta = _delta(a, kind, spec)
    delta = {n: value for n, value in delta.items() if n in hard and value.value}
    if not delta:
        return None
    exceeded = sorted(n for n, value in delta.items() if used.get(n, ZERO).value + value.value > hard[n].value)
    if exceeded and not may_exceed:
        shown = (",".join(f"{n}={of.get(n, ZERO)}" for n in exceeded) for of in (delta, used, hard))
        raise a.forbidden("exceeded quota: {}, requested: {}, used: {}, limited: {}".format(name, *shown))
    return QuotaCharge(name, delta)


def _same_scope(a: Attributes) -> bool:
    return a.old is not None and quota_evaluators.is_terminating(a.old) == quota_evaluators.is_terminating(a.new)


def _delta(a: Attributes, kind: quota_evaluators.Kind, spec: Object) -> ResourceList:
    usage = quota_evaluators.evaluator_of(kind).usage
    taken = usage(a.new) if a.usage is None else a.usage
    negative = sorted(name for name, value in taken.items() if value.value < 0)
    if negative:
        raise a.forbidden(f"quota usage is negative for resource(s): {','.join(negative)}")
    if a.operation != "UPDATE" or a.old is None or not quota_evaluators.in_scopes(kind, spec, a.old):
        return taken
    before = usage(a.old)
    more = {name: value.minus(before[name]) if name in before else value for name, value in taken.items()}
    return {name: value for name, value in more.items() if value.value > 0}


def _hard(stored: Object) -> Mapping[str, str]:
    return status_of(stored).get("hard") or {}


def _with_used(stored: Stored, used: ResourceList) -> PutRecord:
    old = stored.object
    new = {**old, "metadata": dict(old["metadata"]), "status": {**old["status"], "used": format_resources(used)}}
    update_tracking.record_server_update(new, old, named("io.k8s.api.core.v1.ResourceQuota"), "status")
    return put_record(store_key("", RESOURCE.plural, key_of(old)), new, stored.revision)


def _fail(batch: Iterable[AdmissionWaiter], error: Exception) -> None:
    """Pass an error to the callers that still wait; others may have been cancelled."""
    for waiting in batch:
        if not waiting.done.done():
            waiting.done.set_exception(error)
