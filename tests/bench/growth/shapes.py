"""Clusters of other shapes than the usual one, each a row of its own: all work of some controllers and of their caches."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import NamedTuple

from moorings_core.base.limits import LARGE_CACHED_BYTES
from moorings_core.client import resources as r
from moorings_core.kubernetes.controllers.controller_ref import reference_to
from moorings_core.ports.objects import Object, Resource
from tests.unit.controllers.fleets import FLEET_RESOURCE, FLEETS

from . import changes, cluster
from .fake_api import FakeApi

PADDING = {"metadata": {"annotations": {"padding": "x" * LARGE_CACHED_BYTES}}}
OF_WORKLOADS = ("replicaset", "statefulset", "daemonset", "job")
OF_SELECTORS = ("endpoint-slice", "endpoint", "controllermanager", "resourcequota")


class Shape(NamedTuple):
    """controllers: their names. prepare: changes the usual cluster before they start. lag: changes of pods that no cache has seen."""

    controllers: tuple[str, ...]
    prepare: Callable[[FakeApi], None]
    changes: Mapping[str, changes.Change]
    lag: int = 0
    custom_kinds: tuple[Resource, ...] = ()


def _large_pods(api: FakeApi) -> None:
    for name in cluster.WORKLOADS.values():
        api.change(r.PODS, f"{name}-1", PADDING)


def _large_owners(api: FakeApi) -> None:
    for resource, name in ((r.REPLICA_SETS, "web"), (r.JOBS, "batch")):
        api.change(resource, name, {"spec": {"template": PADDING}})
    for resource, name in ((r.STATEFUL_SETS, "db"), (r.DAEMON_SETS, "logs"), (r.SERVICES, "all"), (r.POD_DISRUPTION_BUDGETS, "all")):
        api.change(resource, name, PADDING)


def _stream(api: FakeApi, number: int) -> Iterator[None]:
    for step in range(4):
        api.admit(cluster.made(r.PODS, f"new-{number}-{step}", spec={"containers": cluster.CONTAINERS}))
        api.remove(r.PODS, f"web-{4 * number + step}")
        yield


def _budget_in_per_cent(api: FakeApi, owners: Resource = r.REPLICA_SETS) -> None:
    """Each pod of the small ReplicaSets gets an owner of its own."""
    api.change(r.POD_DISRUPTION_BUDGETS, "all", {"spec": {"minAvailable": "50%", "selector": {"matchLabels": {"owners": "many"}}}})
    for key in [key for key in api.objects[r.PODS] if key.name.startswith(("small", "web"))]:
        metadata: Object = {"labels": {"owners": "many"}}
        if key.name.startswith("small"):
            metadata["ownerReferences"] = [reference_to(api.put(owners, cluster.made(owners, key.name, spec={"replicas": 1})))]
        api.change(r.PODS, key.name, {"metadata": metadata})


def _budget_of_custom_owners(api: FakeApi) -> None:
    status = {"acceptedNames": FLEETS["spec"]["names"], "conditions": [{"type": "Established", "status": "True"}]}
    api.put(r.CUSTOM_RESOURCE_DEFINITIONS, FLEETS | {"status": status})
    _budget_in_per_cent(api, FLEET_RESOURCE)


def _owners_in_another_version(api: FakeApi, *, stored_scales: bool = True) -> None:
    _budget_of_custom_owners(api)
    (stored,) = FLEETS["spec"]["versions"]
    versions = [stored if stored_scales else stored | {"subresources": {}}, stored | {"name": "v2", "storage": False}]
    api.change(r.CUSTOM_RESOURCE_DEFINITIONS, FLEETS["metadata"]["name"], {"spec": {"versions": versions}})
    api.objects[Resource("example.com", "v2", "fleets", "Fleet", True)] = api.objects[FLEET_RESOURCE]
    for key, owner in api.objects[FLEET_RESOURCE].items():
        api.change(r.PODS, key.name, {"metadata": {"ownerReferences": [reference_to(owner) | {"apiVersion": "example.com/v2"}]}})


def _owner_is_scaled(api: FakeApi, number: int) -> Iterator[None]:
    before = api.read(r.POD_DISRUPTION_BUDGETS, "all")["status"]["expectedPods"]
    name = next(iter(api.objects[FLEET_RESOURCE])).name
    api.change(FLEET_RESOURCE, name, {"metadata": {"generation": number + 2}, "spec": {"replicas": number + 2}})
    yield
    assert api.read(r.POD_DISRUPTION_BUDGETS, "all")["status"]["expectedPods"] == before + 1


def _indexes_in_back_off(api: FakeApi) -> None:
    """Every other index has just failed, but the first ones, which the changes are about."""
    parallelism = api.read(r.JOBS, "batch")["spec"]["parallelism"]
    api.change(r.JOBS, "batch", {"spec": {"backoffLimitPerIndex": 3, "backoffLimit": 2**31 - 1, "completions": parallelism}})
    for index in range(10, parallelism, 2):
        api.change(r.PODS, f"batch-{index}", {"status": {"phase": "Failed", "conditions": cluster.UNREADY}})


def _shared_volume(api: FakeApi) -> None:
    """The DaemonSet's pods use one volume, which is attached to every node."""
    claim = api.put(r.PERSISTENT_VOLUME_CLAIMS, cluster.made(r.PERSISTENT_VOLUME_CLAIMS, "c", spec={"volumeName": "v"}))
    spec = {"csi": {"driver": cluster.DRIVER, "volumeHandle": "h"}, "claimRef": claim["metadata"], "accessModes": ["ReadWriteMany"]}
    api.put(r.PERSISTENT_VOLUMES, cluster.made(r.PERSISTENT_VOLUMES, "v", spec=spec))
    for number in range(api.size.nodes):
        api.change(r.PODS, f"logs-{number}", {"spec": {"volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "c"}}]}})


SHAPES = {
    "controllers: a large pod among many": Shape((*OF_WORKLOADS, *OF_SELECTORS), _large_pods, changes.REPLACED),
    "controllers: large templates and owners": Shape((*OF_WORKLOADS, *OF_SELECTORS), _large_owners, changes.REPLACED),
    "controllers: a quota ahead of the caches": Shape(("resourcequota",), lambda api: None, {"4 pods come and go": _stream}, lag=2),
    "controllers: a budget in per cent of many owners": Shape(("controllermanager",), _budget_in_per_cent, changes.OF_PODS),
    "controllers: a budget in per cent of many custom owners": Shape(
        ("controllermanager",),
        _budget_of_custom_owners,
        changes.OF_PODS | {"owner is scaled": _owner_is_scaled},
        custom_kinds=(FLEET_RESOURCE,),
    ),
    "controllers: a budget of custom owners in another version": Shape(
        ("controllermanager",), _owners_in_another_version, {"owner is scaled": _owner_is_scaled}, custom_kinds=(FLEET_RESOURCE,)
    ),
    "controllers: a budget of custom owners stored without scale": Shape(
        ("controllermanager",),
        partial(_owners_in_another_version, stored_scales=False),
        {"owner is scaled": _owner_is_scaled},
        custom_kinds=(FLEET_RESOURCE,),
    ),
    "controllers: a volume on every node": Shape(("attachdetach",), _shared_volume, changes.OF_PODS),
    "controllers: a Job with indexes in back-off": Shape(("job",), _indexes_in_back_off, changes.OF_PODS),
}
