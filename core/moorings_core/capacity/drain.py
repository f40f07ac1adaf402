"""Takes the pods off nodes of a cluster's copy: by evictions, as `kubectl drain --ignore-daemonsets` does, or all at once. Pure.

A disruption comes back to its budget when the evicted pod's replacement has a node: that is taken to become ready.
Source of the rules: the eviction subresource, `api/writing/eviction.py`.
"""

from collections import defaultdict
from collections.abc import Sequence

from moorings_core.base.scheme.selectors import LabelSelector, from_label_selector
from moorings_core.client.resources import NODES
from moorings_core.kubernetes.controllers import pods
from moorings_core.kubernetes.controllers.controller_ref import controller_of
from moorings_core.ports.objects import Key, Object, key_of, labels_of, spec_of, status_of

from .cluster_copy import ClusterCopy, Fate

CORDON = {"key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"}
OF_THE_NODE = ("DaemonSet", "Node")
"""Controllers whose pods a drain leaves, and that end with their node; a Node controls mirror pods"""


def remove(copy: ClusterCopy, name: str) -> None:
    """Remove a node; no budget holds its pods back."""
    for pod in copy.pods_on(name):
        if is_of_its_node(pod):
            copy.scheduler.remove_pod(key_of(pod))
        else:
            copy.displace(pod, "displaced")
    copy.scheduler.remove_node(name)


def cordon(copy: ClusterCopy, node: Object) -> None:
    """Keep new pods off a node."""
    spec = spec_of(node)
    copy.add(NODES, [node | {"spec": spec | {"unschedulable": True, "taints": [*(spec.get("taints") or ()), CORDON]}}])


def is_of_its_node(pod: Object) -> bool:
    """Whether a pod runs on one node or nowhere."""
    return (controller_of(pod) or {}).get("kind") in OF_THE_NODE


class Drain:
    """Evicts in rounds: all that the budgets allow, then their replacements are scheduled."""

    def __init__(self, copy: ClusterCopy, budgets: Sequence[Object]) -> None:
        self._copy, self._budgets = copy, defaultdict[str, list[tuple[LabelSelector, Object]]](list)
        self._allowed = {key_of(each): status_of(each).get("disruptionsAllowed") or 0 for each in budgets}
        for each in budgets:
            self._budgets[key_of(each).namespace].append((from_label_selector(each["spec"].get("selector")), each))
        self._replacements: list[tuple[Fate, Key]] = []

    def run(self, nodes: Sequence[str]) -> None:
        """Drain cordoned nodes, and schedule all that waits."""
        self._count_disrupted()
        while True:
            left = [pod for node in nodes for pod in self._copy.pods_on(node) if not is_of_its_node(pod) and pod["spec"].get("nodeName")]
            blocked = [Fate(pod, "evicted", "blocked", pod["spec"]["nodeName"], reason=why) for pod in left if (why := self._evict(pod))]
            self._copy.schedule()
            if not (self._restore() and blocked):
                self._copy.fates += [fate for fate in blocked if fate.pod in self._copy.pods_on(fate.source)]
                return

    def _count_disrupted(self) -> None:
        """Pods of removed nodes are missing from their budgets until they are replaced."""
        for fate in self._copy.fates:
            for budget in self._budgets_of(fate.pod) if fate.cause == "displaced" else ():
                self._take(budget, fate)

    def _evict(self, pod: Object) -> str:
        """Return why a pod can't be evicted; "" after it was."""
        budgets = self._budgets_of(pod) if pods.phase(pod) != "Pending" else []
        if len(budgets) > 1:
            return "it has more than one PodDisruptionBudget, and so can't be evicted"
        budget = next((each for each in budgets if pods.is_ready(pod) or not _lets_unready_go(each)), None)
        if budget is not None and self._allowed[key_of(budget)] <= 0:
            return f"the PodDisruptionBudget {key_of(budget)} allows no more disruptions"
        fate = self._copy.displace(pod, "evicted")
        if budget is not None:
            self._take(budget, fate)
        return ""

    def _take(self, budget: Object, replacement: Fate | None) -> None:
        self._allowed[key_of(budget)] -= 1
        if replacement is not None:
            self._replacements.append((replacement, key_of(budget)))

    def _restore(self) -> bool:
        """Return whether any budget got a disruption back."""
        placed = [budget for fate, budget in self._replacements if fate.node]
        self._replacements = [each for each in self._replacements if not each[0].node]
        for budget in placed:
            self._allowed[budget] += 1
        return bool(placed)

    def _budgets_of(self, pod: Object) -> list[Object]:
        return [each for selector, each in self._budgets[key_of(pod).namespace] if selector.matches(labels_of(pod))]


def _lets_unready_go(budget: Object) -> bool:
    status = status_of(budget)
    always = budget["spec"].get("unhealthyPodEvictionPolicy") == "AlwaysAllow"
    return bool(always or status.get("currentHealthy", 0) >= status.get("desiredHealthy", 0) > 0)
