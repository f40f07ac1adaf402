"""Rows of the scheduler, through its client alone: its event handlers, and one pod of each kind from its creation to its binding.

Unless a row says otherwise, the class has had pods before, and since the last one other pods and a Node have changed.
"""

from __future__ import annotations

from functools import partial

from moorings_core.client.resources import (
    CSI_DRIVERS,
    CSI_NODES,
    CSI_STORAGE_CAPACITIES,
    DEVICE_CLASSES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    REPLICA_SETS,
    RESOURCE_CLAIMS,
    RESOURCE_SLICES,
    STORAGE_CLASSES,
)
from moorings_core.kubernetes.controllers.controller_ref import reference_to
from moorings_core.kubernetes.scheduler.scheduler import Scheduler
from moorings_core.kubernetes.scheduler.volumes.volume_binding import BOUND
from moorings_core.ports.objects import Object
from tests.unit.scheduler.dynamic_resources import objects as devices

from . import changes, cluster
from .fake_api import FakeApi
from .meter import Meter
from .running import rest, running, see_through


def _requesting(cpu: str) -> Object:
    return {"containers": [{"name": "c", "image": "i", "resources": {"requests": {"cpu": cpu}}}]}


EVENTS = "scheduler: event handlers"
WEB = {"labelSelector": {"matchLabels": {"app": "web"}}}
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
APART = {"labelSelector": {"matchLabels": {"app": "anti-affinity"}}, "topologyKey": "kubernetes.io/hostname"}
ON_N1 = {"nodeSelectorTerms": [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["n1"]}]}]}
SPECS: dict[str, Object] = {
    "plain": {},
    "replica": {},
    "daemon": {"affinity": {"nodeAffinity": {REQUIRED: ON_N1}}},
    "node-selector": {"nodeSelector": {cluster.ZONE: "z1"}},
    "spread": {"topologySpreadConstraints": [{**WEB, "maxSkew": 5, "topologyKey": cluster.ZONE, "whenUnsatisfiable": "DoNotSchedule"}]},
    "affinity": {"affinity": {"podAffinity": {REQUIRED: [{**WEB, "topologyKey": cluster.ZONE}]}}},
    "anti-affinity": {"affinity": {"podAntiAffinity": {REQUIRED: [APART]}}},
    "unschedulable": {"nodeSelector": {"is": "nowhere"}},
    "too-large": _requesting("32"),
    "bound-local-volume": {},
    "bound-zonal-volume": {},
    "attach-limit": {},
    "seldom": {},
    "new-class": {},
    "new-requests": {},
    "device": {},
    "preemption": {"priority": 1000, **_requesting("31900m")},
    "local-volume": {},
    "storage-capacity": {},
}
REPLICAS, NOWHERE = ("replica", "seldom", "new-class", "new-requests"), ("unschedulable", "too-large")
EARLIER_PODS, CHANGED_PODS, CHANGED_PODS_IF_SELDOM = 5, 16, 100
LIMITED = "limited.example.com"
"""A driver whose attach limit is reached on every second node"""
CLASSES = {"local-volume": ("local", "kubernetes.io/no-provisioner"), "storage-capacity": ("disks", cluster.DRIVER)}
"""The pods that have an unbound claim, with its class and provisioner"""


def rows() -> list[str]:
    """Return the names of the rows."""
    return [EVENTS, *(f"scheduler: {name} pod" for name in SPECS)]


def _local_volume(name: str, node: str) -> Object:
    terms = [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}]}]
    spec = {"storageClassName": "local", "capacity": {"storage": "1Ti"}, "nodeAffinity": {"required": {"nodeSelectorTerms": terms}}}
    return cluster.made(PERSISTENT_VOLUMES, name, spec=spec, status={"phase": "Available"})


def _add_storage(api: FakeApi) -> None:
    """Each node has an available volume; its storage capacity is part of the cluster."""
    api.put(CSI_DRIVERS, cluster.made(CSI_DRIVERS, cluster.DRIVER, spec={"storageCapacity": True}))
    for name, provisioner in CLASSES.values():
        api.put(STORAGE_CLASSES, cluster.made(STORAGE_CLASSES, name, provisioner=provisioner, volumeBindingMode="WaitForFirstConsumer"))
    for number, key in enumerate(api.objects[NODES]):
        api.put(PERSISTENT_VOLUMES, _local_volume(key.name, key.name))
        drivers = [{"name": cluster.DRIVER}, {"name": LIMITED, "allocatable": {"count": number % 2 * 25}}]
        api.change(CSI_NODES, key.name, {"spec": {"drivers": drivers}})


def _add_devices(api: FakeApi) -> None:
    api.put(DEVICE_CLASSES, cluster.made(DEVICE_CLASSES, "gpu", spec=devices.device_class()["spec"]))
    for key in api.objects[NODES]:
        api.put(RESOURCE_SLICES, cluster.made(RESOURCE_SLICES, key.name, spec=devices.resource_slice(key.name, 2)["spec"]))


def _claim(api: FakeApi, name: str, spec: Object, meta: Object | None = None) -> Object:
    api.put(PERSISTENT_VOLUME_CLAIMS, cluster.made(PERSISTENT_VOLUME_CLAIMS, name, meta=meta, spec=spec))
    return {"volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": name}}]}


def _unbound_claim(api: FakeApi, kind: str, number: int) -> Object:
    """The claim has a size of its own; a volume has come and a capacity has changed."""
    name, wanted = f"{kind}-{number}", {"requests": {"storage": f"{number + 1}Gi"}}
    api.put(PERSISTENT_VOLUMES, _local_volume(name, f"n{number}"))
    api.change(CSI_STORAGE_CAPACITIES, f"n{number}", {"capacity": "900Gi"}, "kube-system")
    return _claim(api, name, {"storageClassName": CLASSES[kind][0], "resources": wanted})


def _bound_claim(api: FakeApi, kind: str, number: int) -> Object:
    name, label = f"{kind}-{number}", ("kubernetes.io/hostname", f"n{number}") if "local" in kind else (cluster.ZONE, "z1")
    source = {"driver": LIMITED if kind == "attach-limit" else cluster.DRIVER, "volumeHandle": name}
    spec = {"csi": source, "nodeAffinity": {"required": devices.on_label(*label)}, "claimRef": {"name": name, "namespace": "d"}}
    api.put(PERSISTENT_VOLUMES, cluster.made(PERSISTENT_VOLUMES, name, spec=spec, status={"phase": "Bound"}))
    return _claim(api, name, {"volumeName": name}, {"annotations": {BOUND: "yes"}})


def _device_claim(api: FakeApi, kind: str, number: int) -> Object:
    name = f"{kind}-{number}"
    api.put(RESOURCE_CLAIMS, cluster.made(RESOURCE_CLAIMS, name, spec=devices.claim(name)["spec"]))
    return {"resourceClaims": devices.uses(name)}


OWN_SPECS = {
    **dict.fromkeys(CLASSES, _unbound_claim),
    **dict.fromkeys(("bound-local-volume", "bound-zonal-volume", "attach-limit"), _bound_claim),
    "device": _device_claim,
    "new-class": lambda api, kind, number: {"containers": [{**cluster.CONTAINERS[0], "image": f"i:{number}"}]},
    "new-requests": lambda api, kind, number: _requesting(f"{101 + number}m"),
}
"""Each returns what a pod doesn't share with the others of its row, and creates the objects that it refers to"""


async def _change_others(api: FakeApi, pods: int) -> None:
    """Pods on so many nodes are resized, each to a size of its own, and a node gets a label."""
    api.change(NODES, "n2", {"metadata": {"labels": {"turn": str(api.version)}}})
    for number in range(min(pods, api.size.nodes)):
        spec = {"nodeName": f"n{number}", **_requesting(f"{1 + api.version % 997}m")}
        api.put(PODS, cluster.made(PODS, f"other-{number}", spec=spec, status={"phase": "Running"}))
        await rest()


async def _schedule(api: FakeApi, meter: Meter, kind: str, first: int, lap: int) -> None:
    """A decision is a write to the pod: its node, its nomination or why it has none."""
    await _change_others(api, CHANGED_PODS_IF_SELDOM if kind == "seldom" else CHANGED_PODS)
    number, owned = first + lap, {"labels": {"app": "web"}, "ownerReferences": [reference_to(api.read(REPLICA_SETS, "web"))]}
    meta, spec = owned if kind in REPLICAS else {"labels": {"app": kind}}, {"containers": cluster.CONTAINERS, **SPECS[kind]}
    if kind in OWN_SPECS:
        spec |= OWN_SPECS[kind](api, kind, number)
        with meter.section(f"scheduler: {kind} pod"):
            await rest()
    pod = api.put(PODS, cluster.made(PODS, f"new-{kind}-{number}", meta=meta, spec=spec, status={"phase": "Pending"}))
    stored = partial(api.read, PODS, pod["metadata"]["name"])
    with meter.section(f"scheduler: {kind} pod"):
        await rest(lambda: stored() is not pod)
    await rest()
    assert bool(stored()["spec"].get("nodeName") or stored()["status"].get("nominatedNodeName")) == (kind not in NOWHERE), stored()
    if kind in NOWHERE:
        api.remove(PODS, pod["metadata"]["name"])


async def measure(size: cluster.Size, chosen: list[str], meter: Meter) -> None:
    """Measure the chosen rows."""
    api = FakeApi(size)
    _add_storage(api)
    if "scheduler: device pod" in chosen:
        _add_devices(api)
    async with running(Scheduler(api).run()):
        await rest(lambda: api.is_watched(PODS))
        for name, change in changes.ALL.items() if EVENTS in chosen else ():
            await meter.measure(name, [EVENTS], partial(see_through, meter, EVENTS, api, change))
        for kind in (kind for kind in SPECS if f"scheduler: {kind} pod" in chosen):
            for lap in range(EARLIER_PODS):
                await _schedule(api, Meter(), kind, 0, lap)
            await meter.measure("pod is created", [f"scheduler: {kind} pod"], partial(_schedule, api, meter, kind, EARLIER_PODS))
