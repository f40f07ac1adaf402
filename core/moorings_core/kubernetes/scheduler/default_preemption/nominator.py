"""Nominated pods: resources on their nominated node are reserved for them, except against pods of higher priority.

Source: kube-scheduler's nominator and RunFilterPluginsWithNominatedPods; unlike there, scores see them, too.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TypeVar

from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.pod_info import PodInfo
from moorings_core.ports.objects import Key

T = TypeVar("T")


class Nominator:
    """The nominated pods; each counts on its node, except while a pod of higher priority is scheduled."""

    def __init__(self, columns: NodeInfoTable) -> None:
        self._columns = columns
        self._pods: dict[Key, PodInfo] = {}
        self._by_node: dict[str, dict[Key, PodInfo]] = {}
        self._by_priority: dict[int, dict[Key, PodInfo]] = {}

    def __bool__(self) -> bool:
        """Whether there are any."""
        return bool(self._pods)

    def put(self, pod: PodInfo) -> None:
        """Reserve resources for a pod on its nominated node, in place of an earlier nomination."""
        self.drop(pod.key)
        self._pods[pod.key] = pod
        self._by_node.setdefault(pod.node, {})[pod.key] = self._by_priority.setdefault(pod.priority, {})[pod.key] = pod
        self._columns.add_pod(pod)

    def drop(self, key: Key) -> None:
        """Remove a nomination; a pod that is assumed or bound to a node still counts there."""
        pod = self._pods.pop(key, None)
        if pod is None:
            return
        _remove(self._by_node, pod.node, key)
        _remove(self._by_priority, pod.priority, key)
        if self._columns.is_nominated(key):
            self._columns.remove_pod(key)

    def node_of(self, key: Key) -> str:
        """Return the node that a pod is nominated to, or ""."""
        pod = self._pods.get(key)
        return pod.node if pod else ""

    def on(self, node: str) -> list[PodInfo]:
        """Return the pods that are nominated to a node."""
        return list(self._by_node.get(node, {}).values())

    @contextmanager
    def ignoring_lower_priority(self, key: Key, priority: int) -> Iterator[None]:
        """Schedule a pod in this block: what is reserved for itself or for pods of lower priority counts as free."""
        aside = [pod for lower, pods in self._by_priority.items() if lower < priority for pod in pods.values() if pod.key != key]
        aside += [self._pods[key]] if key in self._pods else []
        with self._without(aside):
            yield

    @contextmanager
    def ignoring_all(self) -> Iterator[None]:
        """Ignore all nominated pods in this block."""
        with self._without([pod for pod in self._pods.values() if self._columns.is_nominated(pod.key)]):
            yield

    @contextmanager
    def _without(self, pods: list[PodInfo]) -> Iterator[None]:
        for pod in pods:
            self._columns.remove_pod(pod.key)
        try:
            yield
        finally:
            for pod in pods:
                if self._pods.get(pod.key) is pod:  # neither assumed on a node meanwhile nor nominated again
                    self._columns.add_pod(pod)


def _remove(index: dict[T, dict[Key, PodInfo]], value: T, key: Key) -> None:
    del index[value][key]
    if not index[value]:
        del index[value]
