"""Finds the labels that select a pod and its successors."""

import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field

from moorings_cni.network_policy.model import pod_of
from moorings_core.client.paging import all_of
from moorings_core.client.resources import CRON_JOBS, DAEMON_SETS, DEPLOYMENTS, PODS, STATEFUL_SETS
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Forbidden
from moorings_core.ports.objects import Key, Object, key_of, labels_of, name_of, owner_references_of

CHANGING_LABEL = re.compile(
    r"(.*[/-])?(pod-template-hash|pod-template-generation|controller-revision-hash|controller-uid|pod-name|pod-index|job-completion-index)"
    r"|app\.kubernetes\.io/version|helm\.sh/chart|topology\.kubernetes\.io/.*"
)
RANDOM = "[bcdfghjklmnpqrstvwxz2456789]"
"""Source: k8s.io/apimachinery, pkg/util/rand"""
POD_SUFFIXES = {
    DEPLOYMENTS: rf"-{RANDOM}{{1,10}}-{RANDOM}{{5}}",
    CRON_JOBS: rf"-\d+-{RANDOM}{{5}}",
    STATEFUL_SETS: r"-\d+",
    DAEMON_SETS: rf"-{RANDOM}{{5}}",
}
"""What each kind appends to its own name to name a pod"""


@dataclass(frozen=True, slots=True, order=True)
class Workload:
    """A controller's pods, or a single pod. It has no labels if none lasts."""

    key: Key
    labels: tuple[tuple[str, str], ...]

    def selects(self, labels: Mapping[str, str]) -> bool:
        """Whether its selector matches a pod of its namespace."""
        return all(labels.get(name) == value for name, value in self.labels)


@dataclass(slots=True)
class Workloads:
    """The pods and controllers of the namespaces that have been read."""

    pods: dict[Key, Object] = field(default_factory=dict)
    readable: set[str] = field(default_factory=set)
    _pod_names: dict[Workload, re.Pattern[str]] = field(default_factory=dict)
    _by_pod: dict[Key, Workload | None] = field(default_factory=dict)

    async def read(self, client: Client, namespace: str) -> None:
        """Add a namespace; pods of an earlier call stay known. Raises ApiError, OSError."""
        self.pods |= {key_of(pod): pod for pod in await all_of(client, PODS, namespace)}
        self.readable.add(namespace)
        self._by_pod.clear()
        for resource, suffix in POD_SUFFIXES.items():
            with suppress(Forbidden):  # the pods' own labels serve then
                for controller in await all_of(client, resource, namespace):
                    workload = Workload(key_of(controller), tuple(sorted(_selector_labels(controller).items())))
                    self._pod_names[workload] = re.compile(re.escape(name_of(controller)) + suffix)

    def of(self, pod: Key) -> Workload | None:
        """Return a pod's workload. Only its name tells that of a pod that is gone."""
        if pod not in self._by_pod:
            self._by_pod[pod] = self._find(pod)
        return self._by_pod[pod]

    def running(self, namespace: str) -> Iterable[Key]:
        """Return the pods that policies can select."""
        return (key for key, pod in self.pods.items() if key.namespace == namespace and pod_of(pod))

    def also_selected(self, workload: Workload) -> set[Workload]:
        """Return the other workloads that a workload's selector matches."""
        selected = (key for key in self.running(workload.key.namespace) if workload.selects(labels_of(self.pods[key])))
        return {other for key in selected if (other := self.of(key)) and other != workload}

    def _find(self, key: Key) -> Workload | None:
        pod = self.pods.get(key)
        for workload, pod_name in self._pod_names.items():
            is_named_so = workload.key.namespace == key.namespace and pod_name.fullmatch(key.name)
            if is_named_so and (pod is None or workload.selects(labels_of(pod))):
                return workload
        if pod is None:
            return None
        owners = (owner["name"] for owner in owner_references_of(pod) if owner.get("controller"))
        return Workload(Key(key.namespace, next(owners, key.name)), tuple(sorted(_lasting(labels_of(pod)).items())))


def _selector_labels(controller: Object) -> Mapping[str, str]:
    """A controller's selector is immutable, so it outlasts every rollout. A CronJob has only its template."""
    spec = controller["spec"].get("jobTemplate", controller)["spec"]
    selector = spec.get("selector") or {}
    if selector.get("matchLabels") and not selector.get("matchExpressions"):
        return dict(selector["matchLabels"])
    return _lasting(spec["template"].get("metadata", {}).get("labels") or {})


def _lasting(labels: Mapping[str, str]) -> dict[str, str]:
    return {name: value for name, value in labels.items() if not CHANGING_LABEL.fullmatch(name)}
