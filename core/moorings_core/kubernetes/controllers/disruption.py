"""PodDisruptionBudget status: expected, desired and healthy pods, and allowed disruptions. Source: upstream's disruption controller."""

import math
from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime

from moorings_core.base.scheme.kinds import Scheme
from moorings_core.base.scheme.selectors import budget_selector, from_label_selector
from moorings_core.client.resources import POD_DISRUPTION_BUDGETS, PODS
from moorings_core.ports import conditions, timestamps
from moorings_core.ports.objects import Key, Object, Resource, condition_of, is_deleting, key_of, labels_of, namespace_of, status_of

from . import pods, selected_pods, writes
from .budget_custom_owners import UnknownScale, live_replicas, no_controller
from .budget_owners import SCALED, OwnerScales, scale_facts
from .budget_pods import BudgetPods, is_healthy
from .controller_ref import by_controller, dependents_key, own_key
from .framework import LiveRead, PendingEvent, Result, View, Watch, WorkKey
from .framework.ledgers import Ledgers
from .scale_targets import DEFINITIONS

DELETION_SECONDS = 120.0
"""How long it may take until an evicted pod is seen terminating"""
ALLOWED = "DisruptionAllowed"
STALE_SECONDS = 120.0


UNMANAGED = (
    "Pods selected by this PodDisruptionBudget were found to be unmanaged. As a result, the status of the PDB cannot be calculated "
    'correctly, which may result in undefined behavior. To account for these pods please set ".spec.minAvailable" field of the PDB to an '
    "integer value."
)


class DisruptionController:
    """Keeps the status of budgets. `scheme` has the built-in kinds."""

    name = "controllermanager"

    def __init__(self, scheme: Scheme) -> None:
        self._scheme = scheme
        self._ledgers: Ledgers[OwnerScales] = Ledgers()

    def watches(self) -> Sequence[Watch]:
        """Reads budgets, pods and what owns them."""
        return (
            Watch(POD_DISRUPTION_BUDGETS, own_key),
            Watch(PODS, _budgets_of_pod, {"controller": by_controller}),
            *(Watch(owner, _budgets_of_owner) for owner in SCALED),
            DEFINITIONS,
        )

    def adopt(self, resource: Resource) -> Watch | None:
        """Watch a custom kind, which may own pods."""
        return Watch(resource, _budgets_of_custom_owner) if resource.namespaced else None

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Compute the status of one budget; if that fails, allow no disruptions."""
        budget = view.get(POD_DISRUPTION_BUDGETS, key[1], key[0])
        if budget is None:
            selected_pods.forget(view, POD_DISRUPTION_BUDGETS, Key(*key))
            self._ledgers.drop(key)
            return Result()
        try:
            selector = from_label_selector(budget["spec"].get("selector"))
            selection = selected_pods.summary(view, POD_DISRUPTION_BUDGETS, Key(*key), selector, BudgetPods)
            found = selection.by_name
            wanted = self._wanted(key, selection, view) if _counts_owners(budget) else 0
            if isinstance(wanted, list):
                return Result(reads=wanted)
            expected, desired = _expectation(budget, len(found), wanted)
        except (UnknownScale, ValueError) as error:
            note = PendingEvent(
                budget, "Warning", "CalculateExpectedPodCountFailed", f"Failed to calculate the number of expected pods: {error}"
            )
            return Result(writes.status(POD_DISRUPTION_BUDGETS, budget, _failed(budget, str(error), now)), [note])
        disrupted, recheck = _disrupted(budget, found, now)
        healthy = selection.healthy - sum(is_healthy(found[name]) for name in disrupted)
        status = _status(budget, healthy, desired, expected, disrupted, now)
        notes = [] if found else [PendingEvent(budget, "Normal", "NoPods", "No matching pods found")]
        if _counts_owners(budget) and "" in selection.by_owner:
            notes.append(PendingEvent(budget, "Warning", "UnmanagedPods", UNMANAGED))
        return Result(writes.status(POD_DISRUPTION_BUDGETS, budget, status), notes, requeue_after=recheck)

    def _wanted(self, key: WorkKey, selected: BudgetPods, view: View) -> int | list[LiveRead]:
        """Return the sum of the replicas of the pods' owners, or the reads needed first. Raises UnknownScale."""
        with self._ledgers.use(key, None, lambda: OwnerScales(self._scheme, key[0])) as scales:
            scales.update(selected, view)
        if missing := next(scales.others.members("missing"), None):
            raise no_controller(selected.pod_of(missing))
        view.expect_work(scales.others.count("uncached"))
        uncached = live_replicas(self._scheme, map(selected.pod_of, scales.others.members("uncached")), view)
        return uncached if isinstance(uncached, list) else scales.replicas + uncached


def _counts_owners(budget: Object) -> bool:
    """Whether the budget is a percentage of the expected pods, not a number."""
    spec = budget["spec"]
    return spec.get("maxUnavailable") is not None or isinstance(spec.get("minAvailable"), str)


def _expectation(budget: Object, there: int, wanted: int) -> tuple[int, int]:
    """Return (expected pods, desired healthy pods)."""
    spec = budget["spec"]
    if spec.get("maxUnavailable") is not None:
        return wanted, max(wanted - _scaled(spec["maxUnavailable"], wanted), 0)
    least = spec.get("minAvailable")
    if least is None:
        return 0, 0
    return (there, least) if isinstance(least, int) else (wanted, _scaled(least, wanted))


def _scaled(value: int | str, total: int) -> int:
    if isinstance(value, int):
        return value
    if not value.endswith("%") or not value[:-1].isdigit():
        raise ValueError(f'invalid value for IntOrString: invalid type: string is not a percentage: "{value}"')
    return math.ceil(int(value[:-1]) * total / 100)


def _disrupted(budget: Object, found: Mapping[str, Object], now: datetime) -> tuple[dict[str, str], float | None]:
    """Return the pods being evicted (disruptedPods), and the seconds until the next entry expires."""
    noted = status_of(budget).get("disruptedPods") or {}
    names = (name for name in noted if name in found and not is_deleting(found[name]))
    left = {name: DELETION_SECONDS - timestamps.since(noted[name], now) for name in names}
    going = {name: noted[name] for name in sorted(left) if left[name] > 0}
    return going, min((left[name] for name in going), default=None)


def _status(budget: Object, healthy: int, desired: int, expected: int, disrupted: Mapping[str, str], now: datetime) -> Object:
    old = status_of(budget)
    allowed = max(healthy - desired, 0) if expected > 0 else 0
    status: Object = {
        "currentHealthy": healthy,
        "desiredHealthy": desired,
        "expectedPods": expected,
        "disruptionsAllowed": allowed,
        "observedGeneration": budget["metadata"].get("generation", 0),
    }
    if disrupted:
        status["disruptedPods"] = dict(disrupted)
    word, reason = ("True", "SufficientPods") if allowed else ("False", "InsufficientPods")
    status["conditions"] = _conditions(old, word, reason, "", status["observedGeneration"], now)
    return status


def _failed(budget: Object, why: str, now: datetime) -> Object:
    old = status_of(budget)
    updated = _conditions(old, "False", "SyncFailed", why, old.get("observedGeneration", 0), now)
    return {**old, "disruptionsAllowed": 0, "conditions": updated}


def _conditions(old: Object, word: str, reason: str, message: str, generation: int, now: datetime) -> list[Object]:
    given = list(old.get("conditions") or ())
    before = conditions.pick(given, ALLOWED)
    new = conditions.dated({"type": ALLOWED, "status": word, "reason": reason, "message": message}, before, timestamps.stamp(now))
    if generation:
        new["observedGeneration"] = generation
    return [*conditions.without(given, ALLOWED), new]


def _budgets_of_pod(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """A change of a pod affects the budgets that select it, or did before."""
    namespace = namespace_of(new or old or {})
    if not view.count(POD_DISRUPTION_BUDGETS, "namespace", namespace):
        return ()
    labels = [labels_of(pod) for pod in (old, new) if pod is not None]
    return [key for each in (labels[:1] if labels[0] == labels[-1] else labels) for key in _selecting(view, namespace, each)]


def _budgets_of_owner(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """A change of an owner's replicas affects the budgets of its pods."""
    if old is not None and new is not None and old["spec"].get("replicas") == new["spec"].get("replicas"):
        return
    owner = new if new is not None else old
    assert owner is not None
    labels = ((owner["spec"].get("template") or {}).get("metadata") or {}).get("labels") or {}
    yield from _selecting(view, namespace_of(owner), labels)


def _budgets_of_custom_owner(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """It has no known template: take the budgets of its pods, or those of its namespace if these are fewer."""
    owner = new or old or {}
    metadata = owner["metadata"]
    if old is not None and new is not None and scale_facts(old) == scale_facts(new):
        return ()
    owned, budgets = (PODS, "controller", dependents_key(owner)), (POD_DISRUPTION_BUDGETS, "namespace", metadata["namespace"])
    view.expect_work(min(view.count(*owned), view.count(*budgets)))
    if view.count(*budgets) <= view.count(*owned):
        return [key_of(budget) for budget in view.by_index(*budgets) if _counts_owners(budget)]
    return [key for pod in view.by_index(*owned) for key in _budgets_of_pod(view, None, pod)]


def _selecting(view: View, namespace: str, labels: Mapping[str, str]) -> Iterable[WorkKey]:
    return selected_pods.selecting(view, POD_DISRUPTION_BUDGETS, "namespace", budget_selector, namespace, labels)


class StaleDisruptions:
    """Resets the DisruptionTarget condition of pods that were not deleted after it was set."""

    name = "stale-disruptions"

    def watches(self) -> Sequence[Watch]:
        """Reads pods."""
        return (Watch(PODS, _condemned),)

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Look at one pod."""
        pod = view.get(PODS, key[1], key[0])
        condition = _condemnation(pod) if pod is not None else None
        if pod is None or condition is None:
            return Result()
        left = STALE_SECONDS - timestamps.since(condition.get("lastTransitionTime"), now)
        if left > 0:
            return Result(requeue_after=left)
        taken_back = {"type": "DisruptionTarget", "status": "False", "lastTransitionTime": timestamps.stamp(now)}
        others = conditions.without(pod["status"]["conditions"], "DisruptionTarget")
        return Result(writes.status(PODS, pod, {**pod["status"], "conditions": [*others, taken_back]}))


def _condemnation(pod: Object) -> Object | None:
    condition = condition_of(pod, "DisruptionTarget")
    if condition is None or condition.get("status") != "True" or condition.get("reason") == "TerminationByKubelet":
        return None
    return condition if pods.is_active(pod) else None


def _condemned(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    return (key_of(new),) if new is not None and _condemnation(new) is not None else ()
