"""Workloads in the shapes of upstream's test/integration/scheduler_perf. No controller runs, so claims are created, and bound, here."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import NamedTuple

from moorings_core.client.resources import (
    CSI_NODES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    PRIORITY_CLASSES,
    SERVICES,
)
from moorings_core.ports.client import Create
from moorings_core.ports.objects import Object, Resource
from moorings_testing import builders

NAMESPACE, MEASURED, DRIVER = "perf", {"perf": "measured"}, "perf.example.org"
ZONE, HOSTNAME, REQUIRED = "topology.kubernetes.io/zone", "kubernetes.io/hostname", "requiredDuringSchedulingIgnoredDuringExecution"
OWN = {"labelSelector": {"matchLabels": MEASURED}}
DEVICE_CLASSES, SLICES, CLAIMS = (
    Resource("resource.k8s.io", "v1", plural, kind, kind == "ResourceClaim")
    for plural, kind in (("deviceclasses", "DeviceClass"), ("resourceslices", "ResourceSlice"), ("resourceclaims", "ResourceClaim"))
)


def create(resource: Resource, name: str, labels: Object | None = None, annotations: Object | None = None, **fields: object) -> Create:
    """Return the creation of an object."""
    metadata = {"name": name, "labels": labels or {}, "annotations": annotations or {}}
    metadata |= {"namespace": NAMESPACE} if resource.namespaced else {}
    return Create(resource, {"apiVersion": resource.api_version, "kind": resource.kind, "metadata": metadata, **fields})


def node(index: int, zones: int = 3, cpu: str = "4") -> Create:
    """A node in one of the zones."""
    room = {"cpu": cpu, "memory": "32Gi", "pods": "110"}
    return create(NODES, f"n{index}", {HOSTNAME: f"n{index}", ZONE: f"z{index % zones}"}, status={"capacity": room, "allocatable": room})


def pod(name: str, labels: Object | None = None, cpu: str = "100m", **spec: object) -> Create:
    """A pod; it tolerates the taint of new nodes, which no controller takes off here."""
    container = {"name": "pause", "image": "pause:3", "resources": {"requests": {"cpu": cpu, "memory": "500Mi"}}}
    tolerations = [{"key": "node.kubernetes.io/not-ready", "operator": "Exists"}]
    defaults = {"tolerations": tolerations, "terminationGracePeriodSeconds": 0}
    return Create(PODS, builders.pod(name, NAMESPACE, labels=labels, container=container, **defaults | spec))


def _few_pods(nodes: int, _pods: int) -> Iterator[Create]:
    return (pod(f"there{index}", nodeName=f"n{index}") for index in range(nodes // 5))


def _service(nodes: int, pods: int) -> Iterator[Create]:
    yield create(SERVICES, "all", spec={"selector": MEASURED, "ports": [{"port": 80}]})
    yield from _few_pods(nodes, pods)


def _full_nodes(_nodes: int, pods: int) -> Iterator[Create]:
    return (pod(f"low{index}", cpu="900m", nodeName=f"n{index // 4}") for index in range(4 * pods))


def _gated(_nodes: int, pods: int) -> Iterator[Create]:
    return (pod(f"gated{index}", schedulingGates=[{"name": f"{DRIVER}/hold"}]) for index in range(pods))


def _volumes(nodes: int, pods: int) -> Iterator[Create]:
    for name in (f"n{index}" for index in range(nodes)):
        yield create(CSI_NODES, name, spec={"drivers": [{"name": DRIVER, "nodeID": name, "allocatable": {"count": 39}}]})
    for name in (f"v{index}" for index in range(pods)):
        both, size = {"accessModes": ["ReadWriteOnce"], "storageClassName": ""}, {"storage": "1Gi"}
        source = {"csi": {"driver": DRIVER, "volumeHandle": name}, "claimRef": {"namespace": NAMESPACE, "name": name}}
        yield create(PERSISTENT_VOLUMES, name, spec={**both, "capacity": size, **source})
        bound = {"pv.kubernetes.io/bind-completed": "yes"}
        yield create(PERSISTENT_VOLUME_CLAIMS, name, None, bound, spec={**both, "volumeName": name, "resources": {"requests": size}})


def _devices(nodes: int, pods: int) -> Iterator[Create]:
    yield create(DEVICE_CLASSES, "any", spec={"selectors": [{"cel": {"expression": f'device.driver == "{DRIVER}"'}}]})
    for name in (f"n{index}" for index in range(nodes)):
        pool, devices = {"name": name, "generation": 1, "resourceSliceCount": 1}, [{"name": f"d{index}"} for index in range(10)]
        yield create(SLICES, name, spec={"driver": DRIVER, "nodeName": name, "pool": pool, "devices": devices})
    for index in range(pods):
        yield create(CLAIMS, f"c{index}", spec={"devices": {"requests": [{"name": "one", "exactly": {"deviceClassName": "any"}}]}})


class Shape(NamedTuple):
    """share: measured pods for each node; spec: of the pod with that number; before: what is there first, by (nodes, pods)."""

    share: float
    spec: Callable[[int], Object] = lambda _: {}
    before: Callable[[int, int], Iterator[Create]] = _few_pods
    zones: int = 3
    churns: bool = False
    preempts: bool = False
    """There is one full node for each measured pod; the others are too small, which spares upstream minutes of creating victims"""

    def nodes(self, nodes: int, pods: int) -> Iterator[Create]:
        """Yield the nodes."""
        return (node(index, self.zones, "2" if self.preempts and index >= pods else "4") for index in range(nodes))


HIGH = create(PRIORITY_CLASSES, "high", value=10)
IN_ZONES = {"nodeSelectorTerms": [{"matchExpressions": [{"key": ZONE, "operator": "In", "values": ["z0", "z1"]}]}]}
SHAPES = {
    "basic": Shape(2),
    "anti-affinity": Shape(0.4, lambda _: {"affinity": {"podAntiAffinity": {REQUIRED: [{"topologyKey": HOSTNAME, **OWN}]}}}),
    "affinity": Shape(1, lambda _: {"affinity": {"podAffinity": {REQUIRED: [{"topologyKey": ZONE, **OWN}]}}}, zones=1),
    "node-affinity": Shape(2, lambda _: {"affinity": {"nodeAffinity": {REQUIRED: IN_ZONES}}}, zones=1),
    "spreading": Shape(
        1, lambda _: {"topologySpreadConstraints": [{"maxSkew": 5, "topologyKey": ZONE, "whenUnsatisfiable": "DoNotSchedule", **OWN}]}
    ),
    "default-spreading": Shape(2, before=_service),
    "preemption": Shape(0.05, lambda _: {"cpu": "3", "priorityClassName": "high"}, _full_nodes, preempts=True),
    "churn": Shape(2, churns=True),
    "gated": Shape(2, before=_gated),
    "volumes": Shape(1, lambda index: {"volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": f"v{index}"}}]}, _volumes),
    "devices": Shape(0.5, lambda index: {"resourceClaims": [{"name": "one", "resourceClaimName": f"c{index}"}]}, _devices),
}


def churn(number: int) -> list[Create]:
    """Return what comes, and goes a second later: a node, a Service, and a pod of high priority that fits nowhere."""
    service = create(SERVICES, f"churn{number}", spec={"selector": {"churn": "yes"}, "ports": [{"port": 80}]})
    return [create(NODES, f"churn{number}"), service, pod(f"churn{number}", cpu="9", priorityClassName="high")]
