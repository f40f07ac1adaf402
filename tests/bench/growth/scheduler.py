"""Rows of the scheduler, through its client alone: its event handlers, and one pod of each kind from its creation to its binding."""

from __future__ import annotations

from functools import partial

from moorings_core.client.resources import PODS, REPLICA_SETS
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
}


def rows() -> list[str]:
    """Return the names of the rows."""
    return [EVENTS, *(f"scheduler: {name} pod" for name in SPECS)]


async def _schedule(api: FakeApi, meter: Meter, kind: str, number: int) -> None:
    """A decision is a write to the pod: its node, its nomination or why it has none."""
    owned = {"labels": {"app": "web"}, "ownerReferences": [reference_to(api.read(REPLICA_SETS, "web"))]}
    meta, spec = owned if kind == "replica" else {"labels": {"app": kind}}, {"containers": cluster.CONTAINERS, **SPECS[kind]}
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
    async with running(Scheduler(api).run()):
        await rest(lambda: api.is_watched(PODS))
        for name, change in changes.ALL.items() if EVENTS in chosen else ():
            await meter.measure(name, [EVENTS], partial(see_through, meter, EVENTS, api, change))
        for kind in (kind for kind in SPECS if f"scheduler: {kind} pod" in chosen):
            await meter.measure("pod is created", [f"scheduler: {kind} pod"], partial(_schedule, api, meter, kind))
