"""Where the pods of a claim could run. Moves and restores place a volume before the scheduler sees them, often before they exist."""

import json
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from moorings_core.base.component_helpers.pod_templates import claim_stem, claim_templates, makes_pods, pod_of
from moorings_core.base.component_helpers.volume_marks import is_mover
from moorings_core.base.component_helpers.volume_nodes import reaches
from moorings_core.client import resources
from moorings_core.client.resources import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS
from moorings_core.kubernetes.controllers.framework import View
from moorings_core.kubernetes.controllers.pods import is_active, node_of
from moorings_core.ports.losses import ObjectName
from moorings_core.ports.objects import Key, Object, labels_of, name_of
from moorings_core.volumes.backup_sets import claims_of_pod

from .pod_rules import Place, Residents, Term, admits, required_terms, spreading_terms

WORKLOADS = (
    resources.STATEFUL_SETS,
    resources.DEPLOYMENTS,
    resources.CRON_JOBS,
    resources.JOBS,
    resources.DAEMON_SETS,
    resources.REPLICA_SETS,
    resources.REPLICATION_CONTROLLERS,
)


class FuturePod(NamedTuple):
    """A pod that exists, or that a workload would create. owner: that workload, or else the pod itself."""

    owner: ObjectName
    pod: Object

    @property
    def claims(self) -> list[Key]:
        """Its claims, without those of ephemeral volumes."""
        return [Key(self.owner.namespace, name) for name in claims_of_pod(self.pod)]

    @property
    def exists(self) -> bool:
        """Whether it is no mere template."""
        return self.owner.kind == PODS.kind

    @property
    def is_running(self) -> bool:
        """Whether it has its node."""
        return self.exists and bool(node_of(self.pod))

    @property
    def identity(self) -> str:
        """The same for a StatefulSet's replica and its present pod."""
        return name_of(self.pod) if self.exists or self.owner.kind == "StatefulSet" else f"{self.owner.kind}/{self.owner.name}"


class FuturePods:
    """The pods and templates of a cluster by their claims. planned: the places of volumes that don't exist yet.

    A namespace is read when it is first asked about.
    """

    def __init__(self, view: View, planned: Mapping[Key, Place] | None = None) -> None:
        self._view = view
        self.nodes = {name_of(node): node for node in view.all(NODES)}
        self.everywhere = Place(self.nodes)
        self._planned = dict(planned or {})
        self._users: dict[Key, list[FuturePod]] = defaultdict(list)
        self._residents: dict[str, Residents] = {}
        self._domains: dict[str, dict[str, list[str]]] = {}
        self._places: dict[str, Place] = {}
        """By the JSON of the node affinity or the pod's rules that they follow from"""

    def of_claim(self, claim: Key) -> Sequence[FuturePod]:
        """Return the pods and templates that name a claim."""
        self._residents_of(claim.namespace)
        return self._users[claim]

    def place_of(self, claim: Key) -> Place:
        """Return the nodes that reach a claim's volume; all of them if it has none."""
        if claim in self._planned:
            return self._planned[claim]
        found = self._view.get(PERSISTENT_VOLUME_CLAIMS, claim.name, claim.namespace)
        volume = self._view.get(PERSISTENT_VOLUMES, found["spec"].get("volumeName") or "") if found else None
        return self.reach_of(volume) if volume else self.everywhere

    def reach_of(self, volume: Object) -> Place:
        """Return the nodes that reach a volume."""
        return self._nodes_with(volume["spec"].get("nodeAffinity"), lambda node: reaches(node, volume))

    def settle(self, claim: Key, place: Place) -> None:
        """Note where a claim's volume will be."""
        self._planned[claim] = place
        if claim.namespace in self._residents:
            self._house(self._residents[claim.namespace], self._users[claim])

    def admitting(self, future: FuturePod) -> Place:
        """Return the nodes whose labels and taints admit a pod."""
        spec = future.pod["spec"]
        rules = [spec.get(field) for field in ("nodeName", "nodeSelector", "tolerations")]
        return self._nodes_with([*rules, (spec.get("affinity") or {}).get("nodeAffinity")], lambda node: admits(node, spec))

    def beside_volumes(self, future: FuturePod, without: Key | None = None) -> Place:
        """Return the nodes that reach all volumes of a pod, but for one."""
        return self.everywhere.intersection(*(self.place_of(claim) for claim in future.claims if claim != without))

    def nodes_for(self, future: FuturePod) -> Place:
        """Return the nodes on which a pod could run, if its volumes were everywhere."""
        if future.is_running:
            return Place([node_of(future.pod)])
        self._residents_of(future.owner.namespace)
        nodes = self.admitting(future)
        for term, counts in self._repulsions(future):
            nodes = nodes.difference(*(self._domain(term.label, value) for value in counts))
        for term in required_terms(future.pod, "podAffinity"):
            if followed := Place().union(*(self._domain(term.label, value) for value in self._matching(term, future))):
                nodes &= followed  # without any, the pods that it follows can still come to it
        return nodes

    def rivals(self, pods: Iterable[FuturePod], *, are_required: bool) -> Counter[str]:
        """Return for each node how many pods at or near it some pods must, or else should, keep away from."""
        rivals = Counter[str]()
        for future in pods:
            for term in spreading_terms(future.pod, are_required=are_required):
                for value, count in self._matching(term, future).items():
                    rivals.update(dict.fromkeys(self._domain(term.label, value), count))
        return rivals

    def _repulsions(self, future: FuturePod) -> Iterator[tuple[Term, Counter[str]]]:
        """Yield its own anti-affinities, and those of other pods that are about it."""
        yield from ((term, self._matching(term, future)) for term in required_terms(future.pod, "podAntiAffinity"))
        residents = self._residents[future.owner.namespace]
        for term, counts in residents.repelling(future.pod):
            twins = [place for pod, place in self._twins(future) if term in required_terms(pod, "podAntiAffinity")]
            yield term, counts - Counter(residents.domain(place, term.label) for place in twins)

    def _matching(self, term: Term, future: FuturePod) -> Counter[str]:
        counts = sum((self._residents_of(namespace).matching(term) for namespace in term.namespaces), Counter[str]())
        if future.owner.namespace not in term.namespaces:
            return counts
        residents = self._residents[future.owner.namespace]
        return counts - Counter(residents.domain(place, term.label) for pod, place in self._twins(future) if term.matches(pod))

    def _twins(self, future: FuturePod) -> list[tuple[Object, Place]]:
        """Return the pod itself, and the pods that it would replace or that would replace it."""
        labels = labels_of(future.pod).items()
        sharing = {other.identity: labels_of(other.pod).items() for claim in future.claims for other in self._users[claim]}
        found = (self._residents[future.owner.namespace].get(name) for name, its in sharing.items() if labels <= its or its <= labels)
        return list(filter(None, found))

    def _domain(self, label: str, value: str) -> Sequence[str]:
        """Return the nodes that have a label; none for the value ""."""
        if label not in self._domains:
            self._domains[label] = defaultdict(list)
            for name, node in self.nodes.items():
                self._domains[label][labels_of(node).get(label, "")].append(name)
        return self._domains[label][value] if value else ()

    def _nodes_with(self, rules: object, test: Callable[[Object], bool]) -> Place:
        key = json.dumps(rules, sort_keys=True)
        if key not in self._places:
            self._places[key] = Place(name for name, node in self.nodes.items() if test(node))
        return self._places[key]

    def _residents_of(self, namespace: str) -> Residents:
        if namespace not in self._residents:
            self._residents[namespace] = Residents(self.nodes)
            present = [pod for pod in self._view.within(PODS, namespace) if is_active(pod) and not is_mover(pod)]
            pods = [*self._templates(namespace), *(FuturePod(ObjectName.of(PODS.kind, pod), pod) for pod in present)]
            for future in pods:
                for claim in future.claims:
                    self._users[claim].append(future)
            self._house(self._residents[namespace], pods)
        return self._residents[namespace]

    def _house(self, residents: Residents, pods: Sequence[FuturePod]) -> None:
        """Present pods come last, and so replace their templates."""
        for future in pods:
            if future.is_running:
                residents.put(future.identity, future.pod, Place([node_of(future.pod)]))
            elif future.claims:
                residents.put(future.identity, future.pod, self.beside_volumes(future))

    def _templates(self, namespace: str) -> Iterator[FuturePod]:
        """Of a StatefulSet with claim templates, yield each replica that has a claim."""
        ordinals = defaultdict(set)
        planned = (claim.name for claim in self._planned if claim.namespace == namespace)
        for name in (*planned, *map(name_of, self._view.within(PERSISTENT_VOLUME_CLAIMS, namespace))):
            stem, _, ordinal = name.rpartition("-")
            if ordinal.isdecimal():
                ordinals[stem].add(ordinal)
        for kind, workload in workloads(self._view, namespace):
            replicas = {ordinal for template in claim_templates(workload) for ordinal in ordinals[claim_stem(workload, template)]}
            yield from (FuturePod(ObjectName.of(kind, workload), pod_of(workload, ordinal)) for ordinal in sorted(replicas) or [""])


def workloads(view: View, namespace: str = "") -> Iterator[tuple[str, Object]]:
    """Yield the kind and object of all that may create pods, in one namespace or in all."""
    for resource in WORKLOADS:
        for workload in view.within(resource, namespace) if namespace else view.all(resource):
            if makes_pods(resource.kind, workload):
                yield resource.kind, workload
