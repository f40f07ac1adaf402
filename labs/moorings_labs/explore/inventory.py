"""What a lab has that steps can aim at. Names are written as faults take them, and sorted, so that a seed means the same in each lab."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from moorings_core.base.component_helpers.workload_health import is_expected_to_run, owner_of
from moorings_core.client import resources
from moorings_core.ports.objects import Object, key_of, uid_of
from moorings_labs import endpoints
from moorings_labs.access import api_objects
from moorings_labs.ceph import defaults as ceph
from moorings_labs.endpoints import Endpoint
from moorings_labs.faults import pod_volumes
from moorings_labs.lab import Lab
from moorings_labs.name_grammar import Reference

from . import canaries
from .verdicts import BadSearch

WORKLOADS = {"deploy": resources.DEPLOYMENTS, "sts": resources.STATEFUL_SETS, "ds": resources.DAEMON_SETS}
SYSTEM_NAMESPACES = ("kube-system", "moorings-gateway")


@dataclass(frozen=True, slots=True)
class Inventory:
    """The targets of a lab."""

    nodes: tuple[str, ...] = ()
    """those that run pods"""
    servers: tuple[str, ...] = ()
    with_disks: tuple[str, ...] = ()
    devices: tuple[str, ...] = ()
    """hosts, routers and racks"""
    has_ceph: bool = False
    workloads: tuple[str, ...] = ()
    """the user's"""
    replicas: Mapping[str, int] = field(default_factory=dict)
    """of those of them that have several"""
    with_volumes: tuple[str, ...] = ()
    """the nodes whose disk holds a volume of the user's"""
    canaries: tuple[str, ...] = ()
    """the judges' workloads that may be replaced"""
    recreated: tuple[str, ...] = ()
    """the Deployments whose rollout stops all pods first"""
    unowned_pods: tuple[str, ...] = ()
    drainable: tuple[str, ...] = ()
    """the nodes without such pods"""
    claims: tuple[str, ...] = ()
    has_short_timers: bool = False
    """whether a node that is silent for the length of a step loses its pods"""
    with_leaders: tuple[str, ...] = ()
    """the workloads whose leader the check file names"""
    on_disks: tuple[str, ...] = ()
    """the workloads whose nodes all have a disk"""
    containers: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """the names, for the workloads whose pods have several"""
    volumes: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """where the workloads mount volumes that have a file system of their own"""
    server_programs: tuple[str, ...] = ("server",)
    node_programs: tuple[str, ...] = ("agent", "containerd")
    shifts_clocks: bool = True
    """whether the clocks of machines can be shifted"""
    moves_volumes: bool = True
    keeps_pods_ready: bool = True
    """whether pods stay Ready while the server misses all nodes"""

    @property
    def machines(self) -> tuple[str, ...]:
        """Servers and nodes."""
        return tuple(dict.fromkeys((*self.servers, *self.nodes)))


def read(lab: Lab, with_leaders: Collection[str] = ()) -> Inventory:
    """Return the inventory of a healthy lab. Raises LabError, BadSearch."""
    nodes = nodes_of(lab)
    topology = lab.topology
    bare = lab.platform.machines if lab.platform else ()
    devices = (*(device.name for device in topology.of_kind("host", "router") if device.name not in bare), *topology.racks)
    workloads = dict(_workloads(lab))
    own = f"{canaries.NAMESPACE}/"
    pods = list(filter(is_expected_to_run, api_objects.list_of(lab, resources.PODS)))
    unowned = [pod for pod in pods if not owner_of(pod)]
    with_disks = tuple(node.name for node in lab.config.lab.nodes if node.disk)
    stateful = {pod["spec"].get("nodeName") for pod in pods if key_of(pod).namespace != canaries.NAMESPACE and _has_claim(pod)}
    replicas = {name: item["spec"].get("replicas", 1) for name, item in sorted(workloads.items()) if not name.startswith(own)}
    claims = [claim for claim in api_objects.list_of(lab, resources.PERSISTENT_VOLUME_CLAIMS) if claim["status"].get("phase") == "Bound"]
    if unknown := set(with_leaders) - replicas.keys():
        raise BadSearch(f'@leader("{min(unknown)}") names no workload of the lab, which has {", ".join(replicas) or "none"}')
    members = {name: _members(name, pods) for name in replicas}
    containers = {name: _containers(workloads[name]) for name in replicas}
    cluster = lab.distribution
    return Inventory(
        server_programs=cluster.server_programs,
        node_programs=cluster.node_programs,
        shifts_clocks=cluster.has("fault clock NODE"),
        moves_volumes=cluster.has("built-in moves"),
        keeps_pods_ready=cluster.has("ready pods in an outage"),
        nodes=nodes,
        servers=lab.servers or tuple(node for node in nodes if "server" in cluster.programs(lab.plan(node))),
        with_disks=with_disks,
        with_volumes=tuple(node for node in with_disks if node in stateful),
        devices=devices,
        has_ceph=bool(ceph.on_own_ceph(lab.layout, lab.config.storage)),
        workloads=tuple(replicas),
        replicas={name: count for name, count in replicas.items() if count > 1},
        canaries=tuple(sorted(name for name in workloads if name.startswith(own) and "/ds/" not in name)),
        recreated=tuple(name for name, item in workloads.items() if item["spec"].get("strategy", {}).get("type") == "Recreate"),
        unowned_pods=tuple(_name("pod", pod) for pod in unowned),
        drainable=tuple(node for node in nodes if all(pod["spec"].get("nodeName") != node for pod in unowned)),
        claims=tuple(sorted(_name("pvc", claim) for claim in claims)),
        has_short_timers=lab.config.lab.profile == "fast",
        with_leaders=tuple(sorted(with_leaders)),
        on_disks=tuple(name for name, own in members.items() if own and all(pod["spec"].get("nodeName") in with_disks for pod in own)),
        containers={name: names for name, names in containers.items() if len(names) > 1},
        volumes={name: paths for name, own in members.items() if own and (paths := _volumes(lab, own[0]))},
    )


def application_pods(lab: Lab) -> list[Endpoint]:
    """Return the user's running pods."""
    return [pod for pod in endpoints.pods(lab) if pod.namespace not in (canaries.NAMESPACE, *SYSTEM_NAMESPACES)]


def nodes_of(lab: Lab) -> tuple[str, ...]:
    """Return the machines that run pods."""
    cluster = lab.distribution
    return tuple(node.name for node in lab.config.lab.nodes if cluster.runs_pods(lab.plan(node.name)))


def split(target: str) -> tuple[str, str, str]:
    """Return the namespace, kind and name of a workload or claim."""
    *namespace, kind, name = target.split("/")
    return "".join(namespace) or "default", kind, name


def _workloads(lab: Lab) -> Iterator[tuple[str, Object]]:
    for kind, resource in WORKLOADS.items():
        for item in api_objects.list_of(lab, resource):
            if key_of(item).namespace not in SYSTEM_NAMESPACES and item["spec"].get("replicas", 1):
                yield _name(kind, item), item


def _members(workload: str, pods: Sequence[Object]) -> list[Object]:
    reference = Reference(*split(workload))
    return [pod for pod in pods if key_of(pod).namespace == reference.namespace and endpoints.belongs(pod, reference)]


def _containers(workload: Object) -> tuple[str, ...]:
    return tuple(container["name"] for container in workload["spec"]["template"]["spec"]["containers"])


def _volumes(lab: Lab, pod: Object) -> tuple[str, ...]:
    node = pod["spec"].get("nodeName")
    return tuple(sorted({mount.path for mount in pod_volumes.mounts_of(lab, node, uid_of(pod))})) if node else ()


def _has_claim(pod: Object) -> bool:
    return any("persistentVolumeClaim" in volume for volume in pod["spec"].get("volumes", ()))


def _name(kind: str, item: Object) -> str:
    key = key_of(item)
    return f"{key.namespace}/{kind}/{key.name}".removeprefix("default/")
