"""What is lost when nodes leave a cluster: their data, pods without an owner, Jobs, and workloads that no other node can take. Pure.

Room and affinity between pods are not predicted. The health check after the drain finds those, while the node can still be kept.
"""

import json
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence

from moorings_core.base.scheme.selectors import from_label_selector
from moorings_core.base.values.lenient import json_object
from moorings_core.ports.conditions import is_ready
from moorings_core.ports.losses import Loss, LossKind, NodeNeed, ObjectName, Waiver, enumeration
from moorings_core.ports.objects import Key, Object, annotation_of, annotations_of, is_deleting, key_of, labels_of, name_of, status_of

from . import pod_references
from .csi_names import SNAPSHOT_TOPOLOGY
from .idle_workloads import idle_pods
from .job_evictions import evicted_jobs, is_fatal
from .node_affinity import is_selected
from .tolerations import Tolerations
from .volume_nodes import is_node_path, is_released, reaches
from .workload_health import owner_of

MIRROR = "kubernetes.io/config.mirror"
ZONE = "topology.kubernetes.io/zone"
HOSTNAME = "kubernetes.io/hostname"
DATA_ADVICE = {
    "PersistentVolumeClaim": "`moorings volume move --node` moves a claim",
    "PersistentVolume": "`moorings volume forget` deletes the old volumes of moves",
    "VolumeSnapshot": "a snapshot can't move, so restore or delete it",
}
IDLE_ADVICE = "their pods can start again once you have deleted or restored those claims"
COMMON_LABELS = ("kubernetes.io/os", "kubernetes.io/arch", "topology.kubernetes.io/region")


class Placement:
    """Where a cluster's pods and volumes are."""

    def __init__(
        self,
        nodes: Iterable[Object],
        pods: Iterable[Object],
        volumes: Iterable[Object],
        snapshot_contents: Iterable[Object] = (),
        budgets: Iterable[Object] = (),
        workloads: Mapping[str, Sequence[Object]] | None = None,
    ) -> None:
        """workloads: those with a pod template, by kind."""
        self._jobs = (workloads or {}).get("Job", ())
        self._idle = list(idle_pods(workloads or {}))
        self._spent_budgets = [budget for budget in budgets if not budget.get("status", {}).get("disruptionsAllowed")]
        self.nodes = {name_of(node): node for node in nodes}
        self.needs: list[NodeNeed] = []
        self._arrivals: list[Object] = []
        self._relabelled: dict[str, Object] = {}
        self._pods: dict[str, list[Object]] = defaultdict(list)
        self._local: dict[str, list[ObjectName]] = defaultdict(list)
        self._by_affinity: dict[str, list[Object]] = defaultdict(list)
        self._by_claim: dict[Key, Object] = {}
        self._selecting: list[Object] = []
        """the pods with a controller that ask for labels of a node"""
        self._ready = Counter[str]()
        self._ailing: set[str] = set()
        for pod in filter(is_evictable, pods):
            self._add_pod(pod)
        hosts = {host: name for name, node in self.nodes.items() for host in (name, labels_of(node).get(HOSTNAME, name))}
        for volume in volumes:
            claim = _claim_of(volume)
            if homes := pinned_values(volume) & hosts.keys():
                home = hosts[min(homes)]
                self._local[home].append(_volume_name(volume, f"on {home}"))
            elif claim and volume["spec"].get("nodeAffinity"):
                self._by_affinity[json.dumps(volume["spec"]["nodeAffinity"])].append(volume)
            if claim:
                self._by_claim[claim] = volume
        for content in snapshot_contents:
            snapshot = content["spec"]["volumeSnapshotRef"]
            for home in {hosts[value] for value in _topology_values(content) & hosts.keys()}:
                self._local[home].append(ObjectName("VolumeSnapshot", snapshot["namespace"], snapshot["name"], f"a snapshot on {home}"))

    def expect(self, name: str, labels: Mapping[str, str], taints: Sequence[Object] = (), zone: str = "") -> None:
        """Count on a node that the same change adds. Of the labels that it will get by itself, the present nodes tell."""
        known = {key: value for node in self.nodes.values() for key, value in labels_of(node).items() if key in COMMON_LABELS}
        if zone:
            known |= {key: value for node in self.nodes.values() for key, value in labels_of(node).items() if value == zone}
        self._arrivals.append({"metadata": {"name": name, "labels": {**known, HOSTNAME: name, **labels}}, "spec": {"taints": taints}})

    def expect_labels(self, name: str, labels: Mapping[str, str | None]) -> None:
        """Count on the labels that the same change gives a present node. None removes one."""
        if name in self.nodes:
            self._relabelled[name] = with_labels(self.nodes[name], labels)

    def pods_on(self, names: Iterable[str]) -> list[Object]:
        """Return the pods that a drain of some nodes evicts."""
        return [pod for name in names for pod in self._pods.get(name, ())]

    def pods_evicted_by(self, name: str, taints: Sequence[Object]) -> list[Object]:
        """Return the pods that have to leave a node when it gets some taints."""
        evicting = [taint for taint in taints if taint["effect"] == "NoExecute"]
        pods = filter(_is_live, self.pods_on([name]))
        return [pod for pod in pods if not all(map(Tolerations(pod["spec"].get("tolerations") or ()).cover, evicting))]

    def data_on(self, names: Iterable[str]) -> list[ObjectName]:
        """Return the claims, volumes and snapshots whose data is on the disks of some nodes."""
        return [stored for name in names for stored in self._local.get(name, ())]

    def budget_notes(self, leaving: Iterable[str]) -> list[str]:
        """Name the PodDisruptionBudgets that would hold up a drain now. That is no refusal, because they may recover meanwhile."""
        labels_by_namespace = defaultdict(list)
        for pod in filter(is_ready, self.pods_on(leaving)):
            labels_by_namespace[key_of(pod).namespace].append(labels_of(pod))
        names = []
        for budget in self._spent_budgets:
            selector = from_label_selector(budget["spec"].get("selector"))
            if any(map(selector.matches, labels_by_namespace[key_of(budget).namespace])):
                names.append(str(key_of(budget)))
        return [f"the drain waits for PodDisruptionBudgets that allow no eviction now: {enumeration(names)}"] if names else []

    def relabelling_losses(self, name: str, labels: Mapping[str, str | None], taints: Sequence[Object] = ()) -> list[Loss]:
        """Return the pods that a node no longer admits with other labels, where None removes one, and with further taints."""
        if name not in self.nodes:
            return []
        changed = with_labels(self.nodes[name], labels) | {"spec": {"taints": taints}}
        pods = [pod for pod in self.pods_on([name]) if _is_live(pod) and not _admits(changed, pod, ())]
        evicted = self.pods_evicted_by(name, taints)
        remaining = [changed, *self._remaining([name])]
        stranded = self._stranded_by_labels(name, labels)
        unfit = [ObjectName.of("Pod", pod) for pod in pods] + self._stranded_idle([self.nodes[name]], remaining)
        unfit = [each for each in unfit if each not in stranded]
        advice = "a NoExecute taint also evicts the running ones that don't tolerate it" if evicted else ""
        losses = [
            Loss(LossKind.NODE, "the last node for future pods of", stranded, f"they need the labels of {name}", Waiver.ALLOW_STRANDING),
            Loss(LossKind.NODE, f"{name} as a node for new pods like", unfit, advice),
            *self._of_evictions(evicted, self._staying([name])),
            *self._unmet_needs([self.nodes[name]], remaining),
        ]
        return [loss for loss in losses if loss.objects]

    def losses(self, leaving: Collection[str], also_leaving: Collection[str] = (), *, for_good: bool = True) -> list[Loss]:
        """Return what goes with some nodes, if the others that leave can't take anything. for_good: the nodes don't come back."""
        staying = self._staying({*leaving, *also_leaving})
        pods = [pod for pod in self.pods_on(leaving) if _is_live(pod)]
        local = self.data_on(leaving)
        disks = []
        for volumes in self._by_affinity.values():
            homes = [name for name in leaving if name in self.nodes and reaches(self.nodes[name], volumes[0])]
            if homes and not any(reaches(node, volumes[0]) for node in staying):
                place = self._last_place(homes[0])
                local += [_volume_name(volume, place) for volume in volumes if is_node_path(volume)]
                disks += [_volume_name(volume, place) for volume in volumes if not is_node_path(volume)]
        nodes = [self.nodes[name] for name in leaving if name in self.nodes and for_good]
        remaining = self._remaining({*leaving, *also_leaving})
        lost_claims = {Key(name.namespace, name.name) for name in local}
        stranded = self._stranded_idle(nodes, remaining, lost_claims)
        without_data = [name for name in self._stranded_idle(nodes, remaining) if name not in stranded]
        losses = [
            Loss(
                LossKind.DATA, "the data of", local, "; ".join(sorted({DATA_ADVICE[name.kind] for name in local})), Waiver.ALLOW_DATA_LOSS
            ),
            Loss(LossKind.NODE, "the last node for the volumes of", disks, waiver=Waiver.ALLOW_STRANDING),
            Loss(LossKind.NODE, "the last node for future pods of", stranded, waiver=Waiver.ALLOW_STRANDING),
            Loss(LossKind.NODE, "the node with the claims of", without_data, IDLE_ADVICE, Waiver.ALLOW_DATA_LOSS),
            *self._of_evictions(pods, staying),
            *self._unmet_needs(nodes, remaining),
        ]
        return [loss for loss in losses if loss.objects]

    def restart_losses(self, pods: Iterable[Object]) -> list[Loss]:
        """Return what evictions cost even if a node admits the new pods. An emptyDir is scratch space, so it needs no flag."""
        evicted = [pod for pod in pods if owner_of(pod) and _is_live(pod)]
        scratch = [ObjectName.of("Pod", pod) for pod in evicted if any("emptyDir" in volume for volume in pod["spec"].get("volumes") or ())]
        serving = [pod for pod in evicted if is_ready(pod) and _owner_uid(pod) in self._ailing]
        counts = Counter(map(_owner_uid, serving))
        last = [ObjectName.of("Pod", pod) for pod in serving if counts[_owner_uid(pod)] == self._ready[_owner_uid(pod)]]
        advice = "their other replicas are not Ready, so new ones may not start either"
        return [
            Loss(LossKind.POD, "the last Ready replicas", last, advice, Waiver.ALLOW_STRANDING),
            Loss(LossKind.DATA, "the emptyDir volumes of", scratch),
            *self.job_losses(evicted),
        ]

    def job_losses(self, pods: Iterable[Object]) -> list[Loss]:
        """Return what the end of some pods costs their Jobs."""
        failing: list[ObjectName] = []
        repeating: list[ObjectName] = []
        for job, own in evicted_jobs(self._jobs, filter(_is_live, pods)):
            (failing if is_fatal(job, own) else repeating).append(ObjectName.of("Job", job))
        return [
            Loss(LossKind.POD, "the Jobs", failing, "an eviction fails them for good, so let them finish first", Waiver.ALLOW_STRANDING),
            Loss(LossKind.POD, "the progress of the Jobs", repeating, "their pods start again"),
        ]

    def _stranded_idle(self, before: Sequence[Object], after: Sequence[Object], ignored_claims: Collection[Key] = ()) -> list[ObjectName]:
        """Return the workloads without pods that one of some nodes admits, and none of the others."""

        def is_admitted(pod: Object, nodes: Iterable[Object]) -> bool:
            volumes = [volume for volume in self._volumes_of(pod) if _claim_of(volume) not in ignored_claims]
            named = (node for node in nodes if pod["spec"].get("nodeName") in (None, "", name_of(node)))
            return any(_admits(node, pod, volumes) for node in named)

        return [name for name, pod in self._idle if is_admitted(pod, before) and not is_admitted(pod, after)]

    def _stranded_by_labels(self, name: str, labels: Mapping[str, str | None]) -> list[ObjectName]:
        """A pod may run elsewhere than its successor could, because labels were moved before."""
        node = self.nodes[name]
        changed = with_labels(node, labels)
        if labels_of(changed) == labels_of(node):
            return []
        after = [changed, *self._remaining([name])]
        stranded = []
        for pod in self._selecting:
            volumes = self._volumes_of(pod)
            if _admits(node, pod, volumes) and not any(_admits(other, pod, volumes) for other in after):
                stranded.append(ObjectName.of("Pod", pod))
        return stranded + self._stranded_idle([node], after)

    def _unmet_needs(self, before: Sequence[Object], after: Sequence[Object]) -> list[Loss]:
        """Return the losses of the needs that one of some nodes meets, and none of the others that are Ready or new."""
        working = [node for node in after if is_ready(node) or "status" not in node]
        return [need.loss for need in self.needs if any(map(need.is_met_by, before)) and not any(map(need.is_met_by, working))]

    def _remaining(self, gone: Collection[str]) -> list[Object]:
        """A node that is cordoned or not Ready may be back when a pod needs it."""
        present = self.nodes | self._relabelled
        return [node for node in (*present.values(), *self._arrivals) if name_of(node) not in gone]

    def _volumes_of(self, pod: Object) -> list[Object]:
        claims = (Key(key_of(pod).namespace, name) for name in sorted(pod_references.claims(pod)))
        return [self._by_claim[claim] for claim in claims if claim in self._by_claim]

    def _add_pod(self, pod: Object) -> None:
        node = pod["spec"].get("nodeName", "")
        self._pods[node].append(pod)
        if not _is_live(pod) or owner_of(pod).get("kind") in (None, "Job"):
            return
        if pod["spec"].get("nodeSelector") or _node_affinity(pod):
            self._selecting.append(pod)
        if is_ready(pod):
            self._ready[_owner_uid(pod)] += 1
        elif is_ready(self.nodes.get(node, {})):  # a pod without a working node tells nothing about its successors
            self._ailing.add(_owner_uid(pod))

    def _staying(self, gone: Collection[str]) -> list[Object]:
        nodes = [*filter(_is_open, self.nodes.values()), *self._arrivals]
        return [node for node in nodes if name_of(node) not in gone]

    def _of_evictions(self, pods: Sequence[Object], staying: Sequence[Object]) -> list[Loss]:
        homeless = [ObjectName.of("Pod", pod) for pod in self._homeless([pod for pod in pods if owner_of(pod)], staying)]
        unowned = [ObjectName.of("Pod", pod) for pod in pods if not owner_of(pod)]
        return [
            Loss(LossKind.NODE, "the last node that can run", homeless, waiver=Waiver.ALLOW_STRANDING),
            Loss(LossKind.POD, "the pods", unowned, "no controller would recreate them", Waiver.ALLOW_UNOWNED_PODS),
            *self.restart_losses(pods),
        ]

    def _last_place(self, name: str) -> str:
        zone = labels_of(self.nodes[name]).get(ZONE)
        return f"{name} in zone {zone}" if zone else name

    def _homeless(self, pods: Iterable[Object], nodes: Sequence[Object]) -> Iterable[Object]:
        verdicts: dict[str, bool] = {}
        for pod in pods:
            spec = pod["spec"]
            volumes = self._volumes_of(pod)
            affinities = [volume["spec"].get("nodeAffinity") for volume in volumes]
            needs = json.dumps([spec.get("nodeSelector"), _node_affinity(pod), spec.get("tolerations"), affinities])
            if needs not in verdicts:
                is_pinned = any(spec["nodeName"] in pinned_values(volume) for volume in volumes)
                verdicts[needs] = not is_pinned and any(_admits(node, pod, volumes) for node in nodes)
            if not verdicts[needs]:
                yield pod


def is_evictable(pod: Object) -> bool:
    """Whether a drain evicts a pod. Source: k8s.io/kubectl, pkg/drain/filters.go."""
    return MIRROR not in annotations_of(pod) and owner_of(pod).get("kind") != "DaemonSet"


def pinned_values(volume: Object) -> set[str]:
    """Return the label values that all nodes of a volume must have. A node's name among them means that the data is on that node."""
    terms = ((volume["spec"].get("nodeAffinity") or {}).get("required") or {}).get("nodeSelectorTerms") or ()
    pinned = []
    for term in terms:
        rules = (*term.get("matchExpressions", ()), *term.get("matchFields", ()))
        pinned.append({rule["values"][0] for rule in rules if rule["operator"] == "In" and len(rule.get("values", ())) == 1})
    return set.intersection(*pinned) if pinned else set()


def _admits(node: Object, pod: Object, volumes: Iterable[Object]) -> bool:
    if not is_selected(pod["spec"].get("nodeSelector") or {}, _node_affinity(pod), node):
        return False
    tolerations = Tolerations(pod["spec"].get("tolerations") or ())
    # The taints of node.kubernetes.io follow conditions, and pass.
    taints = [taint for taint in node["spec"].get("taints") or () if not taint["key"].startswith("node.kubernetes.io/")]
    is_tolerated = all(taint["effect"] == "PreferNoSchedule" or tolerations.cover(taint) for taint in taints)
    return is_tolerated and all(reaches(node, volume) for volume in volumes)


def _node_affinity(pod: Object) -> Object:
    return (pod["spec"].get("affinity") or {}).get("nodeAffinity") or {}


def _topology_values(content: Object) -> set[str]:
    return set(map(str, json_object(annotation_of(content, SNAPSHOT_TOPOLOGY)).values()))


def _owner_uid(pod: Object) -> str:
    return str(owner_of(pod).get("uid", ""))


def _is_open(node: Object) -> bool:
    return is_ready(node) and not node["spec"].get("unschedulable")


def _is_live(pod: Object) -> bool:
    return not is_deleting(pod) and status_of(pod).get("phase") not in ("Succeeded", "Failed")


def _claim_of(volume: Object) -> Key | None:
    claim = volume["spec"].get("claimRef")
    return Key(claim.get("namespace", ""), claim.get("name", "")) if claim and not is_released(volume) else None


def _volume_name(volume: Object, place: str) -> ObjectName:
    claim = _claim_of(volume)
    return ObjectName("PersistentVolumeClaim", *claim, place) if claim else ObjectName.of("PersistentVolume", volume, place)


def with_labels(node: Object, labels: Mapping[str, str | None]) -> Object:
    """Return a Node with changed labels. None removes one."""
    merged = {key: value for key, value in {**labels_of(node), **labels}.items() if value is not None}
    return node | {"metadata": node["metadata"] | {"labels": merged}}
