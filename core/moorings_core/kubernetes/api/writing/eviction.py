"""Eviction API (pods/eviction): a deletion that a PodDisruptionBudget may refuse for now. Source: upstream's pod storage, EvictionREST."""

from __future__ import annotations

from dataclasses import replace
from functools import cached_property

from moorings_core.base.scheme.kinds import Kind
from moorings_core.base.scheme.label_index import BySelector
from moorings_core.base.scheme.selectors import budget_selector
from moorings_core.client.resources import PODS
from moorings_core.kubernetes.api.cache.collection import Change, Collection
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache, put_record
from moorings_core.kubernetes.api.formats.json_body import deep_copy
from moorings_core.kubernetes.api.requests import status_errors
from moorings_core.kubernetes.api.requests.context import SYSTEM, Context, WriteOptions
from moorings_core.ports.conditions import dated, is_ready
from moorings_core.ports.errors import ApiError, Conflict, Forbidden, ServerTimeout, TooManyRequests
from moorings_core.ports.objects import Key, Object, Resource, labels_of, name_of, namespace_of, resource_version_of, status_of
from moorings_core.ports.store import PutRecord
from moorings_core.ports.timestamps import now

from .committer import Pending
from .pod_binding import with_condition
from .writes import Writer

TRIES = 20
MAX_DISRUPTED_PODS = 2000
CAUSE = "DisruptionBudget"
MESSAGE = "Cannot evict pod as it would violate the pod's disruption budget."
BUDGET_RETRY_SECONDS = 10
ALLOWED = "DisruptionAllowed"


class BudgetIndex:
    """PodDisruptionBudgets by selector: an eviction finds those of its pod without a look at the namespace's others.

    Indexes a namespace at its first eviction, and follows it for as long as it has budgets.
    """

    def __init__(self, budgets: Collection) -> None:
        self._budgets = budgets
        self._namespaces: dict[str, BySelector] = {}
        budgets.listen(self._follow, None)

    def selecting(self, pod: Object) -> list[Object]:
        """Return the budgets that a pod counts for."""
        keys = self._of(namespace_of(pod)).selecting(labels_of(pod))
        return [stored.object for key in keys if (stored := self._budgets.get(key))]

    def _of(self, namespace: str) -> BySelector:
        if namespace in self._namespaces:
            return self._namespaces[namespace]
        index = BySelector(budget_selector)
        for stored in self._budgets.select(namespace):
            index.add(stored.object)
            self._namespaces[namespace] = index
        return index

    def _follow(self, change: Change) -> None:
        index = self._namespaces.get(change.key.namespace)
        if index is None:
            return
        if change.old is not None:
            index.remove(change.old.object)
        if change.new is not None:
            index.add(change.new.object)
        elif next(self._budgets.select(change.key.namespace), None) is None:
            del self._namespaces[change.key.namespace]


class Evictions:
    """Evicts pods."""

    def __init__(self, cache: WatchCache, writer: Writer) -> None:
        self._cache, self._writer = cache, writer

    async def evict(self, pods: Kind, budgets: Kind, key: Key, context: Context) -> None:
        """Delete a pod if its budget allows that. Raises TooManyRequests while it does not, NotFound, Conflict, Forbidden."""
        asked = context.options.version
        for _ in range(TRIES):
            pod = self._pod(key)
            if not _needs_no_budget(pod):
                break
            # a pending pod may become ready, and then count, before it is gone
            exact = not asked and status_of(pod).get("phase") == "Pending" and "deletionTimestamp" not in pod["metadata"]
            try:
                return await self._delete(pods, key, context, pod if exact else None)
            except Conflict:
                if not exact:
                    raise
        budget, exact = self._budget(pod), False
        if budget is not None and not is_ready(pod):
            exact = _lets_unready_go(budget)
        if budget is not None and not exact:
            await self._decrement(budgets, budget, key.name, context)
        try:
            await self._delete(pods, key, context, pod if exact else None)
        except Conflict:
            if exact and not asked:
                raise _too_many(name_of(budget) if budget else "") from None
            raise

    def _pod(self, key: Key) -> Object:
        found = self._cache.collection("", "pods").get(key)
        if found is None:
            raise status_errors.not_found(PODS, key.name)
        return found.object

    def _budget(self, pod: Object) -> Object | None:
        """Return the budget that a pod counts for, or None. Raises ApiError where there are several."""
        found = self._budgets.selecting(pod)
        if len(found) > 1:
            raise ApiError("This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.", reason="")
        return found[0] if found else None

    @cached_property
    def _budgets(self) -> BudgetIndex:
        return BudgetIndex(self._cache.collection("policy", "poddisruptionbudgets"))

    async def _decrement(self, budgets: Kind, budget: Object, pod: str, context: Context) -> None:
        """Take one disruption from a budget and note for its controller which pod it is for."""
        metadata = budget["metadata"]

        def change(stored: Object) -> Object:
            status = _decremented(stored, pod)
            return {**deep_copy(stored), "status": status}

        own = Context(SYSTEM, WriteOptions(dry_run=context.options.dry_run))
        try:
            await self._writer.mutate(budgets, Key(metadata["namespace"], metadata["name"]), change, own, "status")
        except Conflict as error:
            text = f'couldn\'t update PodDisruptionBudget "{metadata["name"]}" due to conflicts'
            raise ServerTimeout(text, details={"retryAfterSeconds": BUDGET_RETRY_SECONDS}) from error

    async def _delete(self, kind: Kind, key: Key, context: Context, exactly: Object | None) -> None:
        """Delete a pod, or exactly this state of it."""
        if exactly is not None:
            version = resource_version_of(exactly)
            context = replace(context, options=replace(context.options, version=version))

        async def attempt() -> Object:
            pending = await self._writer.planner.plan_delete(kind, key, context, admitted=True)
            return await self._writer.committer.commit(_marked(pending), context)

        await self._writer.with_retries(attempt, once=bool(context.options.version))


def _marked(pending: Pending) -> Pending:
    """Return a deletion that adds the condition DisruptionTarget to the pod, for controllers that count disruptions."""
    if not isinstance(pending.operation, PutRecord):
        return pending
    pod, reason = pending.result, {"reason": "EvictionByEvictionAPI", "message": "Eviction API: evicting"}
    marked = {**pod, "status": with_condition(pod, {"type": "DisruptionTarget", "status": "True", **reason})}
    return pending._replace(result=marked, operation=put_record(pending.operation.key, marked, pending.operation.expect))


def _needs_no_budget(pod: Object) -> bool:
    """Whether a pod can go without a budget: it is finished, pending or being deleted."""
    phase = status_of(pod).get("phase")
    return phase in ("Succeeded", "Failed", "Pending") or "deletionTimestamp" in pod["metadata"]


def _lets_unready_go(budget: Object) -> bool:
    """Whether a pod that is not ready may go whatever the budget: always, or while enough others are."""
    status = status_of(budget)
    if budget["spec"].get("unhealthyPodEvictionPolicy") == "AlwaysAllow":
        return True
    healthy, desired = int(status.get("currentHealthy", 0)), int(status.get("desiredHealthy", 0))
    return healthy >= desired > 0


def _decremented(budget: Object, pod: str) -> Object:
    """Return the status of a budget after one more disruption. Raises TooManyRequests, Forbidden."""
    status, name = dict(status_of(budget)), name_of(budget)
    allowed = status.get("disruptionsAllowed", 0)
    if status.get("observedGeneration", 0) < budget["metadata"].get("generation", 0):
        raise _too_many(name)
    if allowed < 0:
        raise _forbidden(name, "pdb disruptions allowed is negative", "pdb disruptions allowed is negative")
    if len(status.get("disruptedPods") or {}) > MAX_DISRUPTED_PODS:
        text = "DisruptedPods map too big - too many evictions not confirmed by PDB controller"
        raise _forbidden(name, text, "too many pending evictions not confirmed by PDB controller")
    if allowed == 0:
        raise TooManyRequests(MESSAGE, details={"causes": [{"reason": CAUSE, "message": _why(name, status)}]})
    status["disruptionsAllowed"] = allowed - 1
    status["disruptedPods"] = {**(status.get("disruptedPods") or {}), pod: now()}
    if allowed == 1:
        status["conditions"] = allowed_conditions(status)
    return status


def allowed_conditions(status: Object) -> list[Object]:
    """Return the conditions of a budget's status with the one that says whether a disruption is allowed."""
    allowed = status.get("disruptionsAllowed", 0) > 0
    word, reason = ("True", "SufficientPods") if allowed else ("False", "InsufficientPods")
    given = list(status.get("conditions") or ())
    old = next((c for c in given if c["type"] == ALLOWED), None)
    new = dated({"type": ALLOWED, "status": word, "reason": reason, "message": ""}, old, now())
    if status.get("observedGeneration"):
        new["observedGeneration"] = status["observedGeneration"]
    return [new if c["type"] == ALLOWED else c for c in given] if old is not None else [*given, new]


def _why(name: str, status: Object) -> str:
    budget = f"The disruption budget {name}"
    conditions = status.get("conditions") or ()
    disallowed = next((c for c in conditions if c["type"] == ALLOWED and c["status"] == "False" and c.get("message")), None)
    if disallowed is not None and disallowed["reason"] == "SyncFailed":
        return f"{budget} does not allow evicting pods currently because it failed sync: {disallowed['message']}"
    wanted, there = status.get("desiredHealthy", 0), status.get("currentHealthy", 0)
    if there <= wanted:
        return f"{budget} needs {wanted} healthy pods and has {there} currently"
    if disallowed is not None:
        return f"{budget} does not allow evicting pods currently ({disallowed['reason']}): {disallowed['message']}"
    return f"{budget} does not allow evicting pods currently"


def _too_many(name: str) -> TooManyRequests:
    cause = {"reason": CAUSE, "message": f"The disruption budget {name} is still being processed by the server."}
    return TooManyRequests(MESSAGE, details={"causes": [cause], "retryAfterSeconds": BUDGET_RETRY_SECONDS})


def _forbidden(name: str, why: str, cause: str) -> Forbidden:
    budget = Resource("policy", "v1", "poddisruptionbudget", "PodDisruptionBudget", True)
    error = status_errors.forbidden(budget, name, why)
    message = f"The disruption budget {name} does not allow evicting pods currently: {cause}"
    error.details = {**error.details, "causes": [{"reason": CAUSE, "message": message}]}
    return error
