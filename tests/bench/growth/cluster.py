"""A cluster at rest, as objects that share their parts. All pods are in one namespace, under one Service, one budget and one quota.

A DaemonSet has a pod on every node. Of the other pods a ReplicaSet, an Indexed Job and a StatefulSet have a quarter each; the rest are of
small ReplicaSets, each with a Service and a budget, so that these kinds grow, too.
"""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from typing import NamedTuple

from moorings_core.base.component_helpers.csi_names import CAPACITY_DRIVER, CAPACITY_MANAGER
from moorings_core.client import resources as r
from moorings_core.kubernetes.controllers.controller_ref import reference_to
from moorings_core.kubernetes.controllers.deployment_revisions import template_hash
from moorings_core.kubernetes.controllers.job_pod_counts import INDEX, TRACKING
from moorings_core.ports.objects import Object, Resource

NAMESPACE, THEN, NOW = "d", "2029-12-31T00:00:00Z", "2030-01-01T00:00:00Z"
SMALL = 50
ZONE = "topology.kubernetes.io/zone"
CONTAINERS = [{"name": "c", "image": "i", "resources": {"requests": {"cpu": "100m", "memory": "64Mi"}}}]
READY = [{"type": "Ready", "status": "True", "lastTransitionTime": THEN, "lastHeartbeatTime": NOW}]
UNREADY = [{"type": "Ready", "status": "False", "lastTransitionTime": NOW, "lastHeartbeatTime": NOW}]
ROOM = {"cpu": "32", "memory": "256Gi", "pods": "110"}
DRIVER = "disks.example.com"
WORKLOADS = {"ReplicaSet": "web", "Job": "batch", "StatefulSet": "db", "DaemonSet": "logs"}
Placed = tuple[Resource, Object]


class Size(NamedTuple):
    """How large a cluster is."""

    nodes: int
    pods: int

    def __str__(self) -> str:
        return f"{self.nodes:,} / {self.pods:,}"


def made(resource: Resource, name: str, *, namespace: str = NAMESPACE, meta: Object | None = None, **fields: object) -> Object:
    """Return an object as stored."""
    metadata = {"name": name, "uid": f"{resource.plural}-{name}", "resourceVersion": "1", "generation": 1, "creationTimestamp": THEN}
    metadata |= ({"namespace": namespace} if resource.namespaced else {}) | (meta or {})
    return {"apiVersion": resource.api_version, "kind": resource.kind, "metadata": metadata, **fields}


def address(first: int, number: int) -> str:
    """Return an address of a /8."""
    return f"{first}.{number >> 16}.{number >> 8 & 255}.{number & 255}"


def node(number: int) -> Object:
    """Return a ready node in one of three zones."""
    labels = {"kubernetes.io/hostname": f"n{number}", ZONE: f"z{number % 3}"}
    cidr, addresses = f"{address(10, number << 8)}/24", [{"type": "InternalIP", "address": address(127, number + 2)}]
    status = {"conditions": READY, "allocatable": ROOM, "capacity": ROOM, "addresses": addresses}
    return made(r.NODES, f"n{number}", meta={"labels": labels}, spec={"podCIDR": cidr, "podCIDRs": [cidr]}, status=status)


def of_node(number: int) -> Iterator[Placed]:
    """Yield what a node's agent writes beside the Node."""
    name, labels = f"n{number}", {**CAPACITY_MANAGER, CAPACITY_DRIVER: DRIVER}
    spec = {"holderIdentity": name, "leaseDurationSeconds": 40, "renewTime": NOW}
    yield r.LEASES, made(r.LEASES, name, namespace="kube-node-lease", spec=spec)
    yield r.CSI_NODES, made(r.CSI_NODES, name, spec={"drivers": [{"name": DRIVER, "nodeID": name}]})
    place = {"nodeTopology": {"matchLabels": {"kubernetes.io/hostname": name}}, "storageClassName": "disks", "capacity": "1Ti"}
    yield r.CSI_STORAGE_CAPACITIES, made(r.CSI_STORAGE_CAPACITIES, name, namespace="kube-system", meta={"labels": labels}, **place)


def running(number: int) -> Object:
    """Return the status of a ready pod."""
    return {"phase": "Running", "conditions": READY, "podIP": address(10, number + 1), "startTime": THEN}


def service(name: str, selector: dict[str, str], number: int, meta: Object | None = None) -> Object:
    """Return a Service with one port."""
    ip, ports = address(172, (16 << 16) + number + 10), [{"port": 80, "protocol": "TCP", "targetPort": 80}]
    spec = {"type": "ClusterIP", "selector": selector, "ports": ports, "clusterIP": ip, "clusterIPs": [ip], "ipFamilies": ["IPv4"]}
    return made(r.SERVICES, name, meta=meta, spec=spec, status={})


def objects(size: Size) -> Iterator[Placed]:
    """Yield all objects but those that controllers make."""
    for name in (NAMESPACE, "kube-node-lease", "kube-system"):
        yield r.NAMESPACES, made(r.NAMESPACES, name, spec={"finalizers": ["kubernetes"]}, status={"phase": "Active"})
        yield r.SERVICE_ACCOUNTS, made(r.SERVICE_ACCOUNTS, "default", namespace=name)
    for number in range(size.nodes):
        yield r.NODES, node(number)
        yield from of_node(number)
    yield from _workloads(size)
    yield r.SERVICES, service("all", {"tier": "all"}, 0)
    yield r.SERVICES, service("hinted", {"app": "web"}, 1, {"annotations": {"service.kubernetes.io/topology-mode": "Auto"}})
    yield _budget("all", {"tier": "all"}, minAvailable=1)
    yield _budget("web", {"app": "web"}, maxUnavailable="10%")
    hard = {"pods": "1M", "requests.cpu": "1M"}
    used = {"pods": str(size.pods), "requests.cpu": f"{size.pods * 100}m"}
    yield r.RESOURCE_QUOTAS, made(r.RESOURCE_QUOTAS, "all", spec={"hard": hard}, status={"hard": hard, "used": used})


def _budget(name: str, labels: dict[str, str], **spec: object) -> Placed:
    return r.POD_DISRUPTION_BUDGETS, made(r.POD_DISRUPTION_BUDGETS, name, spec={"selector": {"matchLabels": labels}, **spec}, status={})


def _workloads(size: Size) -> Iterator[Placed]:
    share, numbers = (size.pods - size.nodes) // 4, itertools.count()
    indexed = {"parallelism": share, "completions": 2 * share, "completionMode": "Indexed", "backoffLimit": 1000}
    yield from _workload(size, numbers, r.DAEMON_SETS, "logs", size.nodes)
    yield from _workload(size, numbers, r.REPLICA_SETS, "web", share, replicas=share)
    yield from _workload(size, numbers, r.JOBS, "batch", share, **indexed)
    yield from _workload(size, numbers, r.STATEFUL_SETS, "db", share, replicas=share, podManagementPolicy="Parallel")
    rest = size.pods - size.nodes - 3 * share
    for number, first in enumerate(range(0, rest, SMALL)):
        name, count = f"small{number}", min(SMALL, rest - first)
        yield from _workload(size, numbers, r.REPLICA_SETS, name, count, replicas=count)
        yield r.SERVICES, service(name, {"tier": "all", "app": name}, number + 2)
        yield _budget(name, {"app": name}, minAvailable=1)


def _workload(size: Size, numbers: Iterator[int], resource: Resource, name: str, count: int, **spec: object) -> Iterator[Placed]:
    labels = {"app": name, "tier": "all"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": CONTAINERS}}
    owner = made(resource, name, spec={"selector": {"matchLabels": {"app": name}}, "template": template, **spec}, status={})
    yield resource, owner
    shared, digest = {"labels": labels, "ownerReferences": [reference_to(owner)]}, template_hash(template, 0)
    specs = [{"containers": CONTAINERS, "nodeName": f"n{number}"} for number in range(min(count, size.nodes))] if count > SMALL else []
    for ordinal, number in zip(range(count), numbers, strict=False):
        meta = shared | _own_metadata(resource, name, ordinal, labels, digest)
        placed = specs[ordinal % size.nodes] if specs else {"containers": CONTAINERS, "nodeName": f"n{number % size.nodes}"}
        yield r.PODS, made(r.PODS, f"{name}-{ordinal}", meta=meta, spec=placed, status=running(number))


def _own_metadata(resource: Resource, name: str, ordinal: int, labels: dict[str, str], digest: str) -> Object:
    if resource == r.JOBS:
        return {"finalizers": [TRACKING], "annotations": {INDEX: str(ordinal)}}
    if resource == r.STATEFUL_SETS:
        own = {"controller-revision-hash": f"{name}-{digest}", "statefulset.kubernetes.io/pod-name": f"{name}-{ordinal}"}
        return {"labels": labels | own}
    return {"labels": labels | {"controller-revision-hash": digest}} if resource == r.DAEMON_SETS else {}
