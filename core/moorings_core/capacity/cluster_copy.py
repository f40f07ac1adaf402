"""A copy of a cluster in which pods are scheduled, preempted and replaced by their controllers, without time passing. Pure."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from moorings_core.base.component_helpers.pod_group import min_count, pod_group_name
from moorings_core.base.component_helpers.storage_class import class_of
from moorings_core.client import resources as r
from moorings_core.kubernetes.controllers.controller_ref import controller_of
from moorings_core.kubernetes.controllers.pods import is_active
from moorings_core.kubernetes.scheduler.cycles.scheduling_cycle import Decision
from moorings_core.kubernetes.scheduler.framework import Rejected
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_core.kubernetes.scheduler.volumes.find_matching_volumes import NO_PROVISIONER, SELECTED_NODE
from moorings_core.kubernetes.scheduler.volumes.volume_binding import BOUND, is_bound
from moorings_core.ports.objects import Key, Object, Resource, annotations_of, key_of, name_of, namespace_of

from . import workloads
from .snapshot import Snapshot

GATED = "it has scheduling gates"


@dataclass(slots=True)
class Fate:
    """What becomes of a pod. cause: why it needs a node, or leaves `source`. outcome: placed, waits, ends, refused or blocked."""

    pod: Object
    cause: str
    outcome: str
    source: str = ""
    node: str = ""
    reason: str = ""


class ShortGang(NamedTuple):
    """A gang that has fewer pods on nodes than its minCount, and is therefore decided as a whole.

    missing: how many of the pending pods have to fit together. problem: why it can't be tried.
    """

    name: str
    pending: Sequence[Object]
    missing: int
    problem: str = ""


def group_of(pod: Object) -> Key:
    """Return the key of a pod's PodGroup; its name is "" for none."""
    return Key(namespace_of(pod), pod_group_name(pod))


def short_gangs(waiting: Iterable[Object], every: Iterable[Object], groups: Mapping[Key, Object]) -> dict[Key, ShortGang]:
    """every: all pods, the waiting ones included. Those with scheduling gates are not tried."""
    members = defaultdict[Key, list[Object]](list)
    for pod in filter(pod_group_name, waiting):
        members[group_of(pod)].append(pod)
    sizes = Counter(map(group_of, filter(pod_group_name, every)) if members else ())
    found = {}
    for key, pods in members.items():
        pending = [pod for pod in pods if not pod["spec"].get("schedulingGates")]
        if key not in groups:
            found[key] = ShortGang(key.name, pending, 0, f'PodGroup "{key.name}" does not exist')
        elif (missing := min_count(groups[key]) - (sizes[key] - len(pods))) > 0:
            few = f'PodGroup "{key.name}" needs {min_count(groups[key])} pods and has fewer' if len(pending) < missing else ""
            found[key] = ShortGang(key.name, pending, missing, few)
    return found


class ClusterCopy:
    """Pods that are being deleted count as gone."""

    def __init__(self, scheduler: OfflineScheduler, cluster: Snapshot) -> None:
        self.scheduler, self.fates = scheduler, list[Fate]()
        self._pods = {key_of(pod): pod for pod in cluster[r.PODS] if is_active(pod)}
        self._placed: dict[Key, Fate] = {}
        self._queue: dict[Key, Fate] = {}
        self._classes = {name_of(each): each for each in cluster[r.STORAGE_CLASSES]}
        self._claims = {key_of(each): each for each in cluster[r.PERSISTENT_VOLUME_CLAIMS]}
        self._groups = {key_of(each): each for each in cluster.get(r.POD_GROUPS, ())}
        self._read = set(scheduler.resources)
        for resource in scheduler.resources:
            self.add(resource, cluster[resource] if resource != r.PODS else ())
        scheduler.add(r.PODS, self._pods.values())

    def add(self, resource: Resource, objects: Iterable[Object]) -> None:
        """Add or replace objects other than pods."""
        if resource == r.POD_GROUPS:
            self._groups |= {key_of(each): each for each in objects}
        for each in objects if resource in self._read else ():
            if resource == r.STORAGE_CLASSES:
                self._classes[name_of(each)] = each
            self.scheduler.add(resource, [each])

    def add_claim(self, claim: Object) -> None:
        """Add a new claim; one whose class provisions at once gets a volume that all nodes reach."""
        found = self._classes.get(class_of(claim), {"provisioner": NO_PROVISIONER})
        if not is_bound(claim) and found["provisioner"] != NO_PROVISIONER and found.get("volumeBindingMode") != "WaitForFirstConsumer":
            namespace, name = key_of(claim)
            source = {"csi": {"driver": found["provisioner"], "volumeHandle": (volume := f"new-{namespace}-{name}")}}
            self.add(
                r.PERSISTENT_VOLUMES,
                [{"metadata": {"name": volume}, "spec": source | {"claimRef": {"namespace": namespace, "name": name}}}],
            )
            claim = _annotated(claim, BOUND, "yes") | {"spec": claim["spec"] | {"volumeName": volume}}
        self.add(r.PERSISTENT_VOLUME_CLAIMS, [claim])

    def pods_on(self, node: str) -> list[Object]:
        """Return the pods that run on a node."""
        table = self.scheduler.nodes
        return [self._pods[each.key] for each in table.pods_at(table.index[node]) if not each.nominated]

    def enqueue(self, pod: Object, cause: str, source: str = "") -> Fate:
        """Have a pod scheduled by the next `schedule`."""
        fate = self._queue[key_of(pod)] = Fate(pod, cause, "waits", source)
        self._pods[key_of(pod)] = pod
        self.fates.append(fate)
        return fate

    def end(self, pod: Object, cause: str, reason: str) -> None:
        """Remove a pod for good."""
        self.scheduler.remove_pod(key_of(pod))
        self._pods.pop(key_of(pod))
        self.fates.append(Fate(pod, cause, "ends", pod["spec"].get("nodeName", ""), reason=reason))

    def displace(self, pod: Object, cause: str) -> Fate | None:
        """Remove a pod from its node; return the fate of the one that its controller makes in its place, which has the same name here."""
        if (earlier := self._placed.pop(key := key_of(pod), None)) is not None:
            self.scheduler.remove_pod(key)
            earlier.outcome, earlier.node, self._queue[key] = "waits", "", earlier
            return earlier
        if controller_of(pod) is None:
            self.end(pod, cause, "no controller would replace it")
            return None
        self.scheduler.remove_pod(key)
        self._renew_ephemeral_claims(pod)
        spec = {name: value for name, value in pod["spec"].items() if name != "nodeName"}
        return self.enqueue({"metadata": pod["metadata"], "spec": spec}, cause, pod["spec"]["nodeName"])

    def schedule(self) -> None:
        """Schedule by priority, then in the order of the queue; again as long as that places pods, as one may wait for another."""
        placed = True
        while placed or not all(fate.reason for fate in self._queue.values()):
            gangs, placed = short_gangs([each.pod for each in self._queue.values()], self._pods.values(), self._groups), False
            for fate in sorted(self._queue.values(), key=_turn):
                if (gang := gangs.get(group_of(fate.pod))) is None or fate.pod["spec"].get("schedulingGates"):
                    placed |= self._place(fate)
                elif gang.pending[0] is fate.pod:
                    placed |= self._place_gang(gang)

    def _renew_ephemeral_claims(self, pod: Object) -> None:
        """They go with their pod; its replacement gets unbound ones."""
        namespace = key_of(pod).namespace
        for name, _ in workloads.claims_of(pod):
            if (claim := self._claims.get(Key(namespace, name))) is not None:
                metadata = {"name": name, "namespace": namespace, "uid": f"new-{name}", "resourceVersion": "new"}
                self.add_claim({"metadata": metadata, "spec": {key: value for key, value in claim["spec"].items() if key != "volumeName"}})

    def _place(self, fate: Fate) -> bool:
        if fate.pod["spec"].get("schedulingGates"):
            fate.reason = GATED
            return False
        decision = self._decide(fate.pod)
        if not decision.result.node:
            fate.reason = decision.message()
            return False
        try:
            self.scheduler.assume(decision)
        except Rejected as rejected:
            fate.reason = str(rejected)
            return False
        self._note_placed(decision)
        return True

    def _note_placed(self, decision: Decision) -> None:
        self._select_node_of_claims(decision)
        fate = self._placed[decision.waiting.key] = self._queue.pop(decision.waiting.key)
        fate.outcome, fate.node, fate.reason = "placed", decision.result.node, ""

    def _place_gang(self, gang: ShortGang) -> bool:
        """Place as many members as the gang lacks, or none; the others follow in the next round."""
        reason = gang.problem
        if not reason:
            decision = self.scheduler.schedule_gang(gang.pending, gang.missing)
            if decision.victims:
                for victim in decision.victims:
                    self.displace(self._pods[victim.key], "preempted")
                decision = self.scheduler.schedule_gang(gang.pending, gang.missing)
            if decision.fits:
                for placement in decision.placements:
                    self._note_placed(placement.decision)
                return True
            reason = f'PodGroup "{gang.name}": only {decision.fitting} of the {gang.missing} pods it lacks fit. {decision.why()}'
        for pod in gang.pending:
            self._queue[key_of(pod)].reason = reason
        return False

    def _decide(self, pod: Object) -> Decision:
        decision = self.scheduler.schedule(pod)
        if decision.preemption is None or not decision.preemption.node:
            return decision
        self.scheduler.nominate(decision)
        for victim in decision.preemption.victims:
            self.displace(self._pods[victim.key], "preempted")
        return self.scheduler.schedule(pod)

    def _select_node_of_claims(self, decision: Decision) -> None:
        """Other pods of the same claims have to follow this one."""
        waiting = decision.claims.waiting if decision.claims else ()
        self.add(r.PERSISTENT_VOLUME_CLAIMS, [_annotated(claim, SELECTED_NODE, decision.result.node) for claim, _ in waiting])


def _turn(fate: Fate) -> tuple[bool, int]:
    """Pods of DaemonSets are made for a new node before it is ready for others."""
    return fate.cause != "daemon", -(fate.pod["spec"].get("priority") or 0)


def _annotated(obj: Object, name: str, value: str) -> Object:
    return obj | {"metadata": obj["metadata"] | {"annotations": {**annotations_of(obj), name: value}}}
