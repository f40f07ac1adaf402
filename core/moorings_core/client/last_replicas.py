"""Keeps a workload serving while the node that has all of its replicas is drained, even if it has no PodDisruptionBudget."""

from collections import defaultdict
from collections.abc import Iterable

from moorings_core.base.component_helpers.workload_health import owner_of
from moorings_core.ports.client import Client
from moorings_core.ports.conditions import is_ready
from moorings_core.ports.objects import Object, condition_status, is_deleting, key_of, name_of, uid_of

from .paging import all_of
from .resources import PODS

WAITS = "it is the last Ready replica, and waits for another one"


class LastReplicas:
    """Of each workload with several Ready pods in a drain, one goes only when a pod outside the drain is Ready."""

    def __init__(self, client: Client, evicted: Iterable[Object], *, node_returns: bool) -> None:
        """node_returns: the node takes pods again after the drain, so replacements that fit nowhere else are not awaited."""
        self._client = client
        self._node_returns = node_returns
        self._evicted: set[str] = set()
        replicas = defaultdict(list)
        for pod in evicted:
            self._evicted.add(uid_of(pod))
            if is_ready(pod) and not is_deleting(pod) and owner_of(pod).get("kind") not in (None, "Job"):
                replicas[owner_of(pod)["uid"]].append(pod)
        self._spared = {owner: min(pods, key=name_of) for owner, pods in replicas.items() if len(pods) > 1}

    async def waiting(self) -> set[str]:
        """Return the UIDs of the pods that may not go yet. Raises ApiError."""
        for namespace in {key_of(pod).namespace for pod in self._spared.values()}:
            for pod in await all_of(self._client, PODS, namespace):
                if self._releases_last_replica(pod):
                    self._spared.pop(owner_of(pod).get("uid", ""), None)
        return set(map(uid_of, self._spared.values()))

    def _releases_last_replica(self, pod: Object) -> bool:
        if uid_of(pod) in self._evicted or is_deleting(pod):
            return False
        return is_ready(pod) or (self._node_returns and condition_status(pod, "PodScheduled") == "False")
