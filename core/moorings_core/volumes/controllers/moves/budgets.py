"""PodDisruptionBudgets of the pods that a move holds: each takes a disruption as an eviction does, so that no drain takes the same one.

Source: upstream's pkg/registry/core/pod/storage/eviction.go (checkAndDecrement); the disruption controller drops an entry of
status.disruptedPods after two minutes.
"""

from collections.abc import Iterable, Iterator, Sequence

from moorings_core.base.scheme.selectors import from_label_selector
from moorings_core.client.resources import POD_DISRUPTION_BUDGETS
from moorings_core.kubernetes.controllers import pods, writes
from moorings_core.kubernetes.controllers.framework import Intent, View
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Object, is_deleting, key_of, labels_of, name_of, status_of

from . import groups
from .state import MoveState

RENEW_SECONDS = 60.0
BY_LABEL = "label of move"


def required_label(budget: Object) -> Iterable[str]:
    """Index function: the namespace and one label that a budget's pods must have, or the namespace alone."""
    labels = (budget["spec"].get("selector") or {}).get("matchLabels") or {}
    return [f"{key_of(budget).namespace}/{name}={value}" for name, value in labels.items()][:1] or [key_of(budget).namespace]


def obstacle(view: View, users: Sequence[Object]) -> str:
    """Return which budget does not let pods be held now, or ""."""
    for budget, names in _selecting(view, users):
        status = status_of(budget)
        needed = len(names - _disrupted(budget).keys())
        is_current = status.get("observedGeneration", 0) >= budget["metadata"].get("generation", 0)
        if needed and (not is_current or status.get("disruptionsAllowed", 0) < needed):
            healthy = f"it needs {status.get('desiredHealthy', 0)} healthy pods and has {status.get('currentHealthy', 0)}"
            together = f", and {needed} have to stop together" if needed > 1 else ""
            return f"waits for PodDisruptionBudget {name_of(budget)}: {healthy}{together}"
    return ""


def take(state: MoveState, users: Sequence[Object]) -> list[Intent]:
    """Take a disruption for each ready pod, or renew it; there is no `obstacle`."""
    intents = []
    for budget, names in _selecting(state.view, users):
        had = _disrupted(budget)
        due = {name for name in names if name not in had or timestamps.since(had[name], state.now) > RENEW_SECONDS}
        if due:
            left = max(budget["status"].get("disruptionsAllowed", 0) - len(due - had.keys()), 0)
            change = {"disruptionsAllowed": left, "disruptedPods": had | dict.fromkeys(due, timestamps.stamp(state.now))}
            intents += writes.status(POD_DISRUPTION_BUDGETS, budget, budget["status"] | change)
    return intents


def give_back(state: MoveState) -> list[Intent]:
    """Let the pods count by their readiness again, unless another move of the group still holds them."""
    intents, names = [], {name_of(pod) for pod in state.users if not is_deleting(pod)}
    names -= {name_of(pod) for partner in groups.partners(state) if partner.hold for pod in partner.users}
    for budget in state.view.within(POD_DISRUPTION_BUDGETS, state.namespace):
        if names & _disrupted(budget).keys():
            left = {name: when for name, when in _disrupted(budget).items() if name not in names}
            intents += writes.status(POD_DISRUPTION_BUDGETS, budget, budget["status"] | {"disruptedPods": left})
    return intents


def _selecting(view: View, users: Sequence[Object]) -> Iterator[tuple[Object, set[str]]]:
    """Yield each budget with the names of the healthy pods that count for it."""
    healthy = [pod for pod in users if pods.is_ready(pod) and not is_deleting(pod)]
    keys = {key_of(pod).namespace for pod in healthy}
    keys |= {f"{key_of(pod).namespace}/{name}={value}" for pod in healthy for name, value in labels_of(pod).items()}
    for key in sorted(keys):
        for budget in view.by_index(POD_DISRUPTION_BUDGETS, BY_LABEL, key):
            if budget["spec"].get("selector") is not None:
                selector = from_label_selector(budget["spec"]["selector"])
                yield budget, {name_of(pod) for pod in healthy if selector.matches(labels_of(pod))}


def _disrupted(budget: Object) -> dict[str, str]:
    return dict(status_of(budget).get("disruptedPods") or {})
