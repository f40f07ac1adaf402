"""What a picture shows: a topology, its faults, and the objects of the API."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from functools import cached_property

from moorings_core.client.resources import BACKEND_SWAPS, NODES, PODS
from moorings_core.kubernetes.apis.core.pod.columns import pod_status
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.conditions import is_ready
from moorings_core.ports.objects import Object, Resource, name_of
from moorings_core.swaps.backend_swap import phase_of, status_of
from moorings_labs.faults import records
from moorings_labs.faults.records import FaultRecord
from moorings_labs.lab import Lab
from moorings_labs.node import node_processes
from moorings_labs.topology import derivation
from moorings_labs.topology.model import Topology

Objects = Mapping[str, Sequence[Object]]
"""By `collection_name`"""
TRANSIENT_STATUSES = ("Pending", "ContainerCreating", "PodInitializing", "Running", "Terminating", "SchedulingGated")


class Tone(StrEnum):
    """How something is doing, the worst first; also its class in the style sheets."""

    BAD = "bad"
    BUSY = "busy"
    GOOD = "good"
    INFO = "info"
    MUTED = "muted"


@dataclass(frozen=True, slots=True)
class PodView:
    """A pod. status: as kubectl prints it, and the faults that select it."""

    name: str
    node: str
    address: str
    status: str
    tone: Tone


@dataclass(frozen=True)
class Scene:
    """A lab at one moment. has_addresses: false for a file, since `up` chooses the range."""

    name: str
    config: ClusterConfig
    topology: Topology
    has_addresses: bool = True
    powered_off: frozenset[str] = frozenset()
    faults: Sequence[FaultRecord] = ()
    objects: Objects = field(default_factory=dict)

    def all(self, resource: Resource) -> Sequence[Object]:
        """Return the objects of a kind."""
        return self.objects.get(collection_name(resource), ())

    @cached_property
    def nodes(self) -> dict[str, Object]:
        """The Nodes by name."""
        return {name_of(node): node for node in self.all(NODES)}

    @cached_property
    def pods(self) -> list[PodView]:
        """All pods, those in trouble first."""
        faults = defaultdict(list)
        for fault in self.faults:
            targets = {pod.uid for pod in fault.pods if fault.target_type == "pods"}
            for uid in targets | {pod.uid for pod in fault.peer_pods}:
                faults[uid].append(f"{fault.id} {fault.kind} {other_side(fault, is_target=uid in targets)}".strip())
        views = [_pod_view(pod, faults[pod["metadata"].get("uid")]) for pod in self.all(PODS)]
        order = list(Tone)
        return sorted(views, key=lambda pod: (order.index(pod.tone), "/" in pod.name, pod.name))

    @cached_property
    def pods_by_node(self) -> Mapping[str, list[PodView]]:
        """The same by the name of their node."""
        pods = defaultdict(list)
        for pod in self.pods:
            pods[pod.node].append(pod)
        return pods

    @cached_property
    def swaps(self) -> list[Object]:
        """The swaps that change something, newest first."""
        swaps = [swap for swap in self.all(BACKEND_SWAPS) if not swap["spec"].get("dryRun")]
        return sorted(swaps, key=lambda swap: (swap["metadata"]["creationTimestamp"], status_of(swap).get("position", 0)), reverse=True)

    @cached_property
    def running_swaps(self) -> list[Object]:
        """Those that have not ended."""
        return [swap for swap in self.swaps if not phase_of(swap).is_final]


def of_lab(lab: Lab, objects: Objects | None = None) -> Scene:
    """Return the present scene of a lab. Raises LabError."""
    powered_off = frozenset(node.name for node in lab.config.lab.nodes if not node_processes.pid_of(lab.layout, node.name))
    return Scene(lab.state.name, lab.config, lab.topology, powered_off=powered_off, faults=records.active(lab), objects=objects or {})


def of_file(config: ClusterConfig) -> Scene:
    """Return the scene of a cluster file."""
    return Scene(config.name, config, derivation.preview(config), has_addresses=False)


def collection_name(resource: Resource) -> str:
    """Return a name such as "pods" or "deployments.apps"."""
    return f"{resource.plural}.{resource.group}".rstrip(".")


def display_name(obj: Object) -> str:
    """Return NAMESPACE/NAME, without the default namespace."""
    metadata = obj["metadata"]
    return f"{metadata.get('namespace') or 'default'}/{metadata['name']}".removeprefix("default/")


def swap_title(swap: Object) -> str:
    """Return a line such as "network: vxlan → routed"."""
    status = status_of(swap)
    section = f"{swap['spec']['port']} {swap['spec'].get('name', '')}".strip()
    backends = [status.get("source", {}).get("backend"), status.get("target", swap["spec"]).get("backend")]
    return f"{section}: {' → '.join(str(backend) for backend in backends if backend)}"


def other_side(fault: FaultRecord, *, is_target: bool) -> str:
    """Return an arrow and the far end of a fault, as seen from its target or its peer. Without a peer the text is empty."""
    if not fault.options.peer:
        return ""
    arrow = "→" if is_target else "←"
    far_end = fault.options.peer if is_target else fault.target
    return f"{arrow if fault.options.one_way else '↔'} {far_end}"


def _pod_view(pod: Object, faults: Sequence[str]) -> PodView:
    status = pod_status(pod)
    if faults:
        status = ", ".join([status, *faults])
        tone = Tone.BAD
    elif status in ("Completed", "Succeeded"):
        tone = Tone.MUTED
    elif status == "Running" and is_ready(pod):
        tone = Tone.GOOD
    else:
        is_transient = status in TRANSIENT_STATUSES or status.removeprefix("Init:")[:1].isdigit()
        tone = Tone.BUSY if is_transient else Tone.BAD
        status = "Running, not ready" if status == "Running" else status
    return PodView(display_name(pod), pod["spec"].get("nodeName", ""), pod.get("status", {}).get("podIP", ""), status, tone)
