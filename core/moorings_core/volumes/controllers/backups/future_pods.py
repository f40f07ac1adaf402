"""Where the pods of a restored claim could run. Its volume is placed before the scheduler sees them, and often before they exist."""

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from moorings_core.base.component_helpers.pod_references import claims
from moorings_core.base.component_helpers.volume_marks import is_mover
from moorings_core.base.component_helpers.volume_nodes import reaches
from moorings_core.base.scheme.selectors import from_label_selector
from moorings_core.client import resources
from moorings_core.client.resources import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, VOLUME_RESTORES
from moorings_core.kubernetes.controllers.pods import is_active, node_of
from moorings_core.ports.objects import Object, Resource, labels_of, name_of, status_of
from moorings_core.volumes.backup_sets import claims_of_pod
from moorings_core.volumes.controllers.moves.placement import takes
from moorings_core.volumes.volume_backups import is_finished

from .state import TaskState

WORKLOADS = (resources.STATEFUL_SETS, resources.DEPLOYMENTS, resources.CRON_JOBS)


class Repulsion(NamedTuple):
    """A term of anti-affinity or a spread constraint. domains: the value of its node label, once for each pod that it counts."""

    is_required: bool
    label: str
    domains: Sequence[str]


class FuturePods:
    """pods: those that name the claim. Without any, the templates of workloads stand for them."""

    def __init__(self, state: TaskState, pods: Sequence[Object]) -> None:
        self._state = state
        self._pods = pods or [pod for pod in self._from_templates() if state.claim_name in claims_of_pod(pod)]
        self._running = [pod for pod in self._all(PODS) if node_of(pod) and is_active(pod) and not is_mover(pod)]
        unfinished = [task for task in self._all(VOLUME_RESTORES) if not is_finished(task)]
        self._restoring = {task["spec"]["claimName"]: status_of(task).get("node") for task in unfinished}
        self._other_places = [self._place_of(name) for pod in self._pods for name in claims(pod)]
        self._repulsions = [self._repulsion(pod, *term) for pod in self._pods for term in _terms(pod["spec"])]

    def fit(self, node: Object) -> bool:
        """Whether a node would take the pods, and reaches their other volumes."""
        return takes(node, self._pods) and all(name_of(node) in place for place in self._other_places if place)

    def rivals(self, node: Object, *, are_required: bool) -> int:
        """Return how many pods at or near a node they must, or else should, keep away from."""
        repulsions = [repulsion for repulsion in self._repulsions if repulsion.is_required == are_required]
        return sum(repulsion.domains.count(labels_of(node).get(repulsion.label, "")) for repulsion in repulsions)

    def _all(self, resource: Resource) -> Iterable[Object]:
        return self._state.view.within(resource, self._state.namespace)

    def _from_templates(self) -> Iterator[Object]:
        """Of a StatefulSet, yield the replica whose ordinal the claim has."""
        ordinal = self._state.claim_name.rpartition("-")[2]
        for workload in (workload for resource in WORKLOADS for workload in self._all(resource)):
            spec = workload["spec"].get("jobTemplate", workload)["spec"]
            template = spec["template"]
            name = f"{name_of(workload)}-{ordinal}"
            volumes = list(template["spec"].get("volumes") or ())
            for claim in spec.get("volumeClaimTemplates") or ():
                volumes.append({"persistentVolumeClaim": {"claimName": f"{name_of(claim)}-{name}"}})
            yield {"metadata": {**(template.get("metadata") or {}), "name": name}, "spec": template["spec"] | {"volumes": volumes}}

    def _repulsion(self, pod: Object, term: Object, is_required: bool) -> Repulsion:
        selector = from_label_selector(term.get("labelSelector"))
        places = [[node_of(other)] for other in self._running if selector.matches(labels_of(other))]
        if selector.matches(labels_of(pod)):
            places += map(self._place_of, self._claims_of_idle_replicas())
        label = term["topologyKey"]
        domains: list[str] = []
        for place in places:
            values = {labels_of(node).get(label, "") for name in place if (node := self._state.view.get(NODES, name))}
            if len(values) == 1:
                domains += values - {""}
        return Repulsion(is_required, label, domains)

    def _claims_of_idle_replicas(self) -> list[str]:
        own = self._state.claim_name
        mounted = {name for pod in self._running for name in claims(pod)}
        others = {*self._restoring, *map(name_of, self._all(PERSISTENT_VOLUME_CLAIMS))} - mounted - {own}
        return [name for name in others if _stem(name) == _stem(own)]

    def _place_of(self, name: str) -> list[str]:
        """Return the nodes that reach a claim's volume or are about to create it; none if that is open."""
        view = self._state.view
        claim = view.get(PERSISTENT_VOLUME_CLAIMS, name, self._state.namespace)
        if claim and (volume := view.get(PERSISTENT_VOLUMES, claim["spec"].get("volumeName") or "")):
            return [name_of(node) for node in view.all(NODES) if reaches(node, volume)]
        writer = self._restoring.get(name)
        is_shared = claim is not None and "ReadWriteMany" in claim["spec"]["accessModes"]
        return [writer] if writer and not is_shared else []


def _terms(spec: Object) -> Iterator[tuple[Object, bool]]:
    anti_affinity = (spec.get("affinity") or {}).get("podAntiAffinity") or {}
    for term in anti_affinity.get("requiredDuringSchedulingIgnoredDuringExecution") or ():
        yield term, True
    for preference in anti_affinity.get("preferredDuringSchedulingIgnoredDuringExecution") or ():
        yield preference["podAffinityTerm"], False
    for constraint in spec.get("topologySpreadConstraints") or ():
        yield constraint, constraint["whenUnsatisfiable"] == "DoNotSchedule"


def _stem(claim: str) -> str:
    """Return the name of a replica's claim without its ordinal."""
    stem, _, ordinal = claim.rpartition("-")
    return stem if ordinal.isdigit() else claim
