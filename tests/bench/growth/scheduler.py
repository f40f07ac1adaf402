"""Rows of the scheduler, through its client alone: its event handlers, and one pod of each kind from its creation to its binding."""

from __future__ import annotations

from functools import partial

from moorings_core.client.resources import (
    CSI_DRIVERS,
    CSI_STORAGE_CAPACITIES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    REPLICA_SETS,
    STORAGE_CLASSES,
)
from moorings_core.controllers.controller_ref import reference_to
from moorings_core.ports.objects import Object
from moorings_core.scheduler.scheduler import Scheduler

from . import changes, cluster
from .fake_api import FakeApi
from .meter import Meter
from .running import rest, running, see_through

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
    "preemption": {"priority": 1000, "containers": [{"name": "c", "image": "i", "resources": {"requests": {"cpu": "31900m"}}}]},
    "local-volume": {},
    "storage-capacity": {},
}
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
    for key in api.objects[NODES]:
        api.put(PERSISTENT_VOLUMES, _local_volume(key.name, key.name))


async def _claim(api: FakeApi, meter: Meter, kind: str, number: int) -> Object:
    """Return the volumes of a pod whose claim has a size of its own, after a volume has come and a capacity has changed."""
    name, wanted = f"{kind}-{number}", {"requests": {"storage": f"{number + 1}Gi"}}
    api.put(PERSISTENT_VOLUMES, _local_volume(name, f"n{number}"))
    api.change(CSI_STORAGE_CAPACITIES, f"n{number}", {"capacity": "900Gi"}, "kube-system")
    spec = {"storageClassName": CLASSES[kind][0], "resources": wanted}
    api.put(PERSISTENT_VOLUME_CLAIMS, cluster.made(PERSISTENT_VOLUME_CLAIMS, name, spec=spec))
    with meter.section(f"scheduler: {kind} pod"):
        await rest()
    return {"volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": name}}]}


async def _schedule(api: FakeApi, meter: Meter, kind: str, number: int) -> None:
    """A decision is a write to the pod: its node, its nomination or why it has none."""
    owned = {"labels": {"app": "web"}, "ownerReferences": [reference_to(api.read(REPLICA_SETS, "web"))]}
    meta, spec = owned if kind == "replica" else {"labels": {"app": kind}}, {"containers": cluster.CONTAINERS, **SPECS[kind]}
    spec |= await _claim(api, meter, kind, number) if kind in CLASSES else {}
    pod = api.put(PODS, cluster.made(PODS, f"new-{kind}-{number}", meta=meta, spec=spec, status={"phase": "Pending"}))
    stored = partial(api.read, PODS, pod["metadata"]["name"])
    with meter.section(f"scheduler: {kind} pod"):
        await rest(lambda: stored() is not pod)
    await rest()
    assert bool(stored()["spec"].get("nodeName") or stored()["status"].get("nominatedNodeName")) == (kind != "unschedulable"), stored()
    if kind == "unschedulable":
        api.remove(PODS, pod["metadata"]["name"])


async def measure(size: cluster.Size, chosen: list[str], meter: Meter) -> None:
    """Measure the chosen rows."""
    api = FakeApi(size)
    _add_storage(api)
    async with running(Scheduler(api).run()):
        await rest(lambda: api.is_watched(PODS))
        for name, change in changes.ALL.items() if EVENTS in chosen else ():
            await meter.measure(name, [EVENTS], partial(see_through, meter, EVENTS, api, change))
        for kind in (kind for kind in SPECS if f"scheduler: {kind} pod" in chosen):
            await meter.measure("pod is created", [f"scheduler: {kind} pod"], partial(_schedule, api, meter, kind))
