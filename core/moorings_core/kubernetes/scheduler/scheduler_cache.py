"""The scheduler's cache: nodes, and the pods that count on them: assigned by the API's word, or assumed until the API shows them there.

Source: AssumePod and ForgetPod of kube-scheduler's pkg/scheduler/backend/cache. After a restart it is filled from the API's lists.
"""

from moorings_core.client.large_objects import is_large
from moorings_core.ports.objects import Key, Object, labels_of, name_of

from .framework import States
from .placement.equivalence_class import EquivalenceClass
from .placement.topology_spread import HOSTNAME, ZONE
from .state.affinity_terms import LabelsOf, affinity_terms
from .state.node_info import NodeInfoTable
from .state.pod_info import PodInfo
from .state.pod_resources import allocated_resources, pod_resources
from .volumes.volume_binding import claim_names
from .volumes.waiting_for_claims import PodsWaitingForBinding


class SchedulerCache:
    """The node table, and which of its pods are assumed."""

    def __init__(self, labels_of: LabelsOf, *, is_live: bool = True) -> None:
        """is_live: decisions share an event loop with other work."""
        self.nodes, self._is_live = NodeInfoTable(), is_live
        self.nodes.affinity_index.labels_of = labels_of
        self.waiting_for_binding = PodsWaitingForBinding()
        """Assumed pods whose claims are not bound yet"""
        self._assumed: dict[Key, tuple[States, Object | None]] = {}
        self._large_nodes: set[str] = set()
        self.large_node_changes = 0
        """How often a node came or changed that is large"""

    @property
    def has_large_nodes(self) -> bool:
        """Whether a Node object is so large that filters would hold up the event loop."""
        return bool(self._large_nodes)

    def update_node(self, node: Object) -> None:
        """Add or update a node."""
        self.nodes.set_node(node)
        if not self._is_live:
            return
        if is_large(node):
            self._large_nodes.add(name_of(node))
            self.large_node_changes += 1
        else:
            self._large_nodes.discard(name_of(node))
        if not self._large_nodes:  # most pods need these columns: built for all nodes at once, they would hold up the event loop
            self.nodes.kinds()
            self.nodes.topology(HOSTNAME)
            self.nodes.topology(ZONE)

    def remove_node(self, name: str) -> None:
        """Remove a node."""
        self._large_nodes.discard(name)
        self.nodes.remove_node(name)

    def assume_pod(self, pod: PodInfo, states: States = (), source: Object | None = None) -> None:
        """Count a pod on its node before the API shows it there, so that the next decision sees it; plugins reserve what it takes.

        If one of them raises, the pod is forgotten again. source: the object that it was made from.
        """
        self.nodes.add_pod(pod)
        self._assumed[pod.key] = (), source
        try:
            for count, (_, state) in enumerate(states, 1):
                self._assumed[pod.key] = states[:count], source
                state.reserve(pod.node)
        except Exception:
            self.forget_pod(pod.key)
            raise

    def is_assumed_pod(self, key: Key) -> bool:
        """Whether a pod is assumed on a node."""
        return key in self._assumed

    def finish_binding(self, key: Key, pod: Object) -> bool:
        """End the assumption: the API shows the pod on a node. Return whether it counts there as it is, so that nothing is left to do."""
        if key not in self._assumed:
            return False
        spec = pod["spec"]
        if self.nodes.node_of(key) != spec["nodeName"]:
            self.forget_pod(key)
            return False
        source = self._assumed.pop(key)[1]
        if source is None or {**source["spec"], "nodeName": spec["nodeName"]} != spec or "deletionTimestamp" in pod["metadata"]:
            return False
        if labels_of(source) != labels_of(pod):
            self.nodes.relabel_pod(key, labels_of(pod))
        return not allocated_resources(pod)

    def forget_pod(self, key: Key) -> PodInfo | None:
        """Remove a pod from its node, assumed or assigned, and return it; None if it was on none."""
        self.waiting_for_binding.drop(key)
        for _, state in reversed(self._assumed.pop(key, ((), None))[0]):
            state.unreserve()
        return self.nodes.remove_pod(key)


def assigned_pod(key: Key, pod: Object) -> PodInfo:
    """Return what counts of a pod on the node of its spec."""
    spec, terminating = pod["spec"], "deletionTimestamp" in pod["metadata"]
    priority, claims = spec.get("priority") or 0, claim_names(pod)
    return PodInfo(key, spec["nodeName"], pod_resources(pod), labels_of(pod), terminating, priority, claims, terms=affinity_terms(pod))


def unassigned_pod(key: Key, pod: Object, pods: EquivalenceClass, node: str, *, nominated: bool = False) -> PodInfo:
    """Return what counts of a pod of a class on the node where it is assumed or nominated."""
    return PodInfo(key, node, pods.resources, labels_of(pod), False, pods.priority, claim_names(pod), nominated, pods.terms)
