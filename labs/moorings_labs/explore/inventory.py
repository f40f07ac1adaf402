"""What a lab has that steps can aim at. Names are written as faults take them, and sorted, so that a seed means the same in each lab."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from moorings_core.base.component_helpers.workload_health import is_expected_to_run, owner_of
from moorings_core.client import resources
from moorings_core.ports.objects import Object, key_of
from moorings_labs.access import api_objects
from moorings_labs.ceph import defaults as ceph
from moorings_labs.lab import Lab

from . import canaries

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

    @property
    def machines(self) -> tuple[str, ...]:
        """Servers and nodes."""
        return tuple(dict.fromkeys((*self.servers, *self.nodes)))


def read(lab: Lab) -> Inventory:
    """Return the inventory of a healthy lab. Raises LabError."""
    nodes = nodes_of(lab)
    topology = lab.topology
    devices = (*(device.name for device in topology.of_kind("host", "router")), *topology.racks)
    workloads = dict(_workloads(lab))
    own = f"{canaries.NAMESPACE}/"
    pods = list(filter(is_expected_to_run, api_objects.list_of(lab, resources.PODS)))
    unowned = [pod for pod in pods if not owner_of(pod)]
    with_disks = tuple(node.name for node in lab.config.lab.nodes if node.disk)
    stateful = {pod["spec"].get("nodeName") for pod in pods if key_of(pod).namespace != canaries.NAMESPACE and _has_claim(pod)}
    replicas = {name: item["spec"].get("replicas", 1) for name, item in sorted(workloads.items()) if not name.startswith(own)}
    claims = [claim for claim in api_objects.list_of(lab, resources.PERSISTENT_VOLUME_CLAIMS) if claim["status"].get("phase") == "Bound"]
    return Inventory(
        nodes=nodes,
        servers=lab.servers,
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
    )


def nodes_of(lab: Lab) -> tuple[str, ...]:
    """Return the machines that run pods."""
    return tuple(node.name for node in lab.config.lab.nodes if "node" in node.roles)


def split(target: str) -> tuple[str, str, str]:
    """Return the namespace, kind and name of a workload or claim."""
    *namespace, kind, name = target.split("/")
    return "".join(namespace) or "default", kind, name


def _workloads(lab: Lab) -> Iterator[tuple[str, Object]]:
    for kind, resource in WORKLOADS.items():
        for item in api_objects.list_of(lab, resource):
            if key_of(item).namespace not in SYSTEM_NAMESPACES and item["spec"].get("replicas", 1):
                yield _name(kind, item), item


def _has_claim(pod: Object) -> bool:
    return any("persistentVolumeClaim" in volume for volume in pod["spec"].get("volumes", ()))


def _name(kind: str, item: Object) -> str:
    key = key_of(item)
    return f"{key.namespace}/{kind}/{key.name}".removeprefix("default/")
