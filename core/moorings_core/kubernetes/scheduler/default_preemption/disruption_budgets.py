"""The PodDisruptionBudgets that preemption respects, by namespace and by a label that they require."""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from moorings_core.base.scheme.selectors import LabelSelector, from_label_selector
from moorings_core.client.large_objects import is_large, run_in_worker_thread
from moorings_core.kubernetes.scheduler.state.label_index import LabelIndex
from moorings_core.kubernetes.scheduler.state.pod_info import PodInfo
from moorings_core.ports.objects import Key, Object, key_of, status_of


@dataclass(slots=True)
class Budget:
    """What preemption has to know of a budget. parsed: its selector, None until the first use."""

    selector: Object
    allowed: int
    disrupted: Mapping[str, str]
    number: int
    """Budgets are compared in the order of their last changes"""
    parsed: LabelSelector | None = None

    def parse(self) -> LabelSelector:
        """Return the selector, parsed once."""
        if self.parsed is None:
            self.parsed = from_label_selector(self.selector)
        return self.parsed


class DisruptionBudgets:
    """The budgets of all namespaces."""

    def __init__(self, budgets: Iterable[Object] = ()) -> None:
        self._budgets: dict[Key, Budget] = {}
        self._index = LabelIndex[Key, Budget]()
        self._unparsed: dict[Key, Budget] = {}
        self.changes = 0
        for budget in budgets:
            self.changed(None, budget)

    @property
    def has_unparsed(self) -> bool:
        """Whether `parse_large` has anything to do."""
        return bool(self._unparsed)

    async def parse_large(self) -> None:
        """Parse selectors for which that takes long, in a worker thread."""
        while self._unparsed:
            key, budget = next(iter(self._unparsed.items()))
            await run_in_worker_thread(budget.parse)
            if self._unparsed.get(key) is budget:
                del self._unparsed[key]

    def changed(self, old: Object | None, new: Object | None) -> None:
        """Handle a change of a budget."""
        budget = new or old
        assert budget is not None
        key = key_of(budget)
        before = self._remove(key)
        self.changes += 1
        selector, status = (new or {}).get("spec", {}).get("selector") or {}, status_of(new or {})
        if not any(selector.values()):  # an empty selector matches no pods here, as upstream
            return
        entry = Budget(selector, status.get("disruptionsAllowed") or 0, status.get("disruptedPods") or {}, self.changes)
        if before is not None and before.selector == selector:  # most changes are of the status
            entry.parsed = before.parsed
        if entry.parsed is None and is_large(selector):
            self._unparsed[key] = entry
        self._budgets[key], labels = entry, selector.get("matchLabels")
        self._index.put(key, ((key.namespace, label) for label in labels.items()) if labels else [key.namespace], entry)

    def violating(self, pods: Sequence[PodInfo]) -> list[PodInfo]:
        """Return the pods whose eviction would violate a budget if all of them were evicted, in order."""
        if not self._budgets:
            return []
        evicted = Counter[Key]()
        return [pod for pod in pods if self._exceeds(pod, evicted)]

    def _remove(self, key: Key) -> Budget | None:
        self._unparsed.pop(key, None)
        self._index.remove(key)
        return self._budgets.pop(key, None)

    def _exceeds(self, pod: PodInfo, evicted: Counter[Key]) -> bool:
        namespace = pod.key.namespace
        candidates = self._index.candidates([namespace, *[(namespace, label) for label in pod.labels.items()]])
        for key, budget in sorted(candidates, key=lambda each: each[1].number):
            if pod.labels and budget.parse().matches(pod.labels) and pod.key.name not in budget.disrupted:
                evicted[key] += 1
                if evicted[key] > budget.allowed:
                    return True
        return False
