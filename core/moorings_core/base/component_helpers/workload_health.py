"""How healthy a cluster's workloads, Services and claims are, and which have become worse. Pure.

Ready pods are counted from the pods themselves: the status of a Deployment may not show an eviction yet.
Source: core/v1 Probe, for its timers; discovery/v1 EndpointConditions, where an absent `ready` means true.
"""

from __future__ import annotations

import hashlib
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import NamedTuple

from moorings_core.ports.conditions import is_ready
from moorings_core.ports.losses import ObjectName
from moorings_core.ports.objects import Object, condition_of, is_deleting, key_of, labels_of, owner_references_of, status_of, uid_of

from .container_restarts import MAX_PROBE_SECONDS, Restart, probes_of, restarts_of, seconds_to_fail

READY_PODS = "has {healthy} of {wanted} pods Ready"
READINESS = "is not Ready"
ENDPOINTS = "has no ready endpoint"
ADDRESS = "has no load balancer address"
BINDING = "is not Bound"
NOT_SPREAD = "didn't match pod topology spread constraints"
SERVICE_NAME = "kubernetes.io/service-name"


class Level(NamedTuple):
    """How many of an object's parts are healthy, and how many it should have."""

    healthy: int
    wanted: int


@dataclass(frozen=True, slots=True)
class Reading:
    """One aspect of an object's health. The symptom says what is wrong if the level is too low."""

    name: ObjectName
    uid: str
    symptom: str
    level: Level
    started: float = 0.0
    """The timestamp of the latest start of a container that is Ready without a probe, and so has proved nothing yet"""
    restarts: Sequence[Restart] = ()
    """Those of the Ready pods' containers"""

    @property
    def id(self) -> str:
        """Short, because a BackendSwap stores one for each reading."""
        return hashlib.blake2s(f"{self.uid} {self.symptom == ADDRESS}".encode(), digest_size=5).hexdigest()

    def __str__(self) -> str:
        return f"{self.name.kind} {self.name} {self.symptom.format(**self.level._asdict())}"


@dataclass(frozen=True, slots=True)
class Baseline:
    """The levels before a change, by the ids of their readings."""

    levels: Mapping[str, Level]

    @classmethod
    def of(cls, readings: Iterable[Reading]) -> Baseline:
        """Record what is at least partly healthy."""
        return cls({reading.id: reading.level for reading in readings if reading.level.healthy})

    @classmethod
    def from_text(cls, text: str) -> Baseline:
        """Read what `to_text` has written."""
        entries = (entry.split(":") for entry in text.split())
        return cls({name: Level(int(healthy), int(wanted)) for name, healthy, wanted in entries})

    def to_text(self) -> str:
        """Return about 15 bytes for each level."""
        return " ".join(f"{name}:{level.healthy}:{level.wanted}" for name, level in self.levels.items())

    def merged(self, other: Baseline) -> Baseline:
        """Return the higher level of each object."""
        higher = {name: max(level, self.levels.get(name, level)) for name, level in other.levels.items()}
        return Baseline({**self.levels, **higher})

    def missed_by(self, readings: Iterable[Reading]) -> Baseline:
        """Return the levels that some readings fall short of."""
        return Baseline({reading.id: self.levels[reading.id] for reading in readings if self.is_missed_by(reading)})

    def is_missed_by(self, reading: Reading) -> bool:
        """Whether an object has fewer healthy parts than before, and scaling it down does not explain that."""
        before = self.levels.get(reading.id)
        if before is None:
            return False
        return reading.level.healthy < min(before.healthy, reading.level.wanted)


def of_workloads(
    controllers: Mapping[str, Sequence[Object]], pods: Iterable[Object], nodes: Collection[str], *, is_draining: bool = False
) -> Iterator[Reading]:
    """Yield a reading for each top-level controller, and for each pod without one.

    controllers: by kind. nodes: those on which a pod counts as Ready. What belongs to any other node is not expected to run.
    is_draining: a cordoned node still counts as a topology domain, so pods that wait for their spread are judged after its deletion.
    """
    known = {uid_of(controller): controller for group in controllers.values() for controller in group}
    ready = Counter[str]()
    present = Counter[str]()
    misplaced = Counter[str]()
    started = defaultdict[str, float](float)
    restarts = defaultdict[str, list[Restart]](list)
    others: dict[str, ObjectName] = {}
    for pod in filter(is_expected_to_run, pods):
        name, uid = _workload_of(pod, known)
        node = pod["spec"].get("nodeName")
        if node in nodes and is_ready(pod):
            ready[uid] += 1
            started[uid] = max([started[uid], *_unprobed_starts(pod)])
            restarts[uid] += restarts_of(pod)
        elif is_draining and NOT_SPREAD in (condition_of(pod, "PodScheduled") or {}).get("message", ""):
            ready[uid] += 1
        if node and node not in nodes:
            misplaced[uid] += 1
        present[uid] += 1
        if uid not in known and name.kind != "Job":
            others[uid] = name
    for kind, group in controllers.items():
        for controller in group:
            uid = uid_of(controller)
            if is_deleting(controller) or owner_of(controller).get("uid") in known:
                continue
            wanted = controller["spec"].get("replicas", 1)
            if kind == "DaemonSet":
                wanted = status_of(controller).get("desiredNumberScheduled", 0) - misplaced[uid]
            level = Level(min(ready[uid], wanted), wanted)
            yield Reading(ObjectName.of(kind, controller), uid, READY_PODS, level, started[uid], restarts[uid])
    for uid, name in others.items():
        wanted = present[uid] - misplaced[uid] if name.kind == "Node" else present[uid]
        yield Reading(name, uid, READINESS if name.kind == "Pod" else READY_PODS, Level(ready[uid], wanted), started[uid], restarts[uid])


def of_services(services: Iterable[Object], slices: Iterable[Object]) -> Iterator[Reading]:
    """Yield each Service's endpoints and address. One without any endpoint wants none: its workload tells whether pods are missing."""
    backed = set()
    served = set()
    for endpoint_slice in slices:
        key = (key_of(endpoint_slice).namespace, labels_of(endpoint_slice).get(SERVICE_NAME))
        for endpoint in endpoint_slice.get("endpoints") or ():
            conditions = endpoint.get("conditions") or {}
            if not conditions.get("terminating"):
                backed.add(key)
            if conditions.get("ready", True):
                served.add(key)
    for service in services:
        if is_deleting(service):
            continue
        name = ObjectName.of("Service", service)
        yield Reading(name, uid_of(service), ENDPOINTS, Level(int(key_of(service) in served), int(key_of(service) in backed)))
        if service["spec"].get("type") == "LoadBalancer":
            balancer = status_of(service).get("loadBalancer") or {}
            yield Reading(name, uid_of(service), ADDRESS, Level(1 if balancer.get("ingress") else 0, 1))


def of_claims(claims: Iterable[Object]) -> Iterator[Reading]:
    """Yield whether each claim has its volume. A Pending one may be waiting for its first pod."""
    for claim in claims:
        phase = status_of(claim).get("phase", "Pending")
        if phase != "Pending" and not is_deleting(claim):
            yield Reading(ObjectName.of("PersistentVolumeClaim", claim), uid_of(claim), BINDING, Level(int(phase == "Bound"), 1))


def probe_seconds(pods: Iterable[Object]) -> float:
    """Return how long probes need to notice that a pod has lost what it depends on. An open port does not show that."""
    probes = (probe for pod in filter(is_ready, pods) for probe in probes_of(pod) if "tcpSocket" not in probe)
    return min(max(map(seconds_to_fail, probes), default=0.0), MAX_PROBE_SECONDS)


def is_expected_to_run(pod: Object) -> bool:
    """Whether a pod has neither ended nor been deleted. A failed one still counts if no controller replaces it."""
    endings = ("Succeeded", "Failed") if owner_of(pod) else ("Succeeded",)
    return not is_deleting(pod) and status_of(pod).get("phase") not in endings


def owner_of(obj: Object) -> Object:
    """Return the reference to an object's controller, which is empty if it has none."""
    return next((owner for owner in owner_references_of(obj) if owner.get("controller")), {})


def _workload_of(pod: Object, known: Mapping[str, Object]) -> tuple[ObjectName, str]:
    owner = owner_of(pod)
    if not owner:
        return ObjectName.of("Pod", pod), uid_of(pod)
    if owner["uid"] in known and (parent := owner_of(known[owner["uid"]])).get("uid") in known:
        owner = parent
    return ObjectName(owner["kind"], key_of(pod).namespace, owner["name"]), owner["uid"]


def _unprobed_starts(pod: Object) -> Iterator[float]:
    unprobed = {container["name"] for container in pod["spec"]["containers"] if not container.get("readinessProbe")}
    for status in pod["status"].get("containerStatuses") or ():
        running = (status.get("state") or {}).get("running") or {}
        if status["name"] in unprobed and running.get("startedAt"):
            yield datetime.fromisoformat(running["startedAt"]).timestamp()
