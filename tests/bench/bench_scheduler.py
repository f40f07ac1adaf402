"""The scheduler's own processor time for a pod, without an API server: `python -m tests.bench.bench_scheduler [NODES [PODS]]`.

It runs with its informers on a client that only echoes: each pod is seen created, bound, started and ready, and gets its Scheduled event.
`bench_scheduler_perf` measures through the API.
"""

from __future__ import annotations

import asyncio
import sys
import time
from collections import defaultdict
from random import Random
from unittest.mock import patch

from moorings_core.client.resources import EVENTS, NODES, PODS, REPLICA_SETS
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_core.kubernetes.scheduler.scheduler import Scheduler
from moorings_core.ports.client import Create, ObjectList, WatchEvent
from moorings_core.ports.objects import Object
from moorings_core.processes.server.main import tune_interpreter
from moorings_testing import builders

from .report import figure

ZONE, HOSTNAME, APP = "topology.kubernetes.io/zone", "kubernetes.io/hostname", {"matchLabels": {"app": "a"}}
REQUIRED, PREFERRED = "requiredDuringSchedulingIgnoredDuringExecution", "preferredDuringSchedulingIgnoredDuringExecution"
SHAPES = {
    "of a Deployment": {},
    "hard zone spread": {"topologySpreadConstraints": [{"maxSkew": 1, "topologyKey": ZONE, "labelSelector": APP}]},
    "node selector": {"nodeSelector": {ZONE: "z1"}},
    "zone affinity": {"affinity": {"podAffinity": {REQUIRED: [{"topologyKey": ZONE, "labelSelector": APP}]}}},
    "apart, preferred": {
        "affinity": {"podAntiAffinity": {PREFERRED: [{"weight": 100, "podAffinityTerm": {"topologyKey": HOSTNAME, "labelSelector": APP}}]}}
    },
}
OWNER = {"metadata": {"name": "a", "namespace": "d", "resourceVersion": "1"}, "spec": {"selector": APP}}


def node(index: int, cpu: str = "32") -> Object:
    """A node in one of three zones."""
    metadata = {"name": f"n{index}", "resourceVersion": "1", "labels": {HOSTNAME: f"n{index}", ZONE: f"z{index % 3}"}}
    return {"metadata": metadata, "spec": {}, "status": {"allocatable": {"cpu": cpu, "memory": "256Gi", "pods": "110"}}}


def pod(name: str, spec: Object) -> Object:
    """A small pod of a ReplicaSet, as admission leaves it."""
    mounts = [{"name": f"token-{name}", "mountPath": "/token"}]
    container = {"name": "c", "image": "i", "resources": {"requests": {"cpu": "100m", "memory": "200Mi"}}, "volumeMounts": mounts}
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "a", "controller": True}
    metadata = {"uid": name, "resourceVersion": "1", "labels": {"app": "a"}, "ownerReferences": [owner]}
    tolerations = [{"key": key, "operator": "Exists", "effect": "NoExecute"} for key in ("not-ready", "unreachable")]
    rest = {"volumes": [{"name": f"token-{name}", "projected": {}}], "tolerations": tolerations, "schedulerName": "default-scheduler"}
    return builders.pod(name, "d", container=container, phase="Pending", metadata=metadata, **rest | spec)


class Echo:
    """A client that shows what it is sent."""

    def __init__(self, nodes: list[Object], pods: list[Object]) -> None:
        self._lists, self._pods = {NODES: nodes, REPLICA_SETS: [OWNER]}, {each["metadata"]["name"]: each for each in pods}
        self.queues, self._events, self.done = defaultdict(asyncio.Queue), 0, asyncio.Event()

    async def list(self, resource, *_arguments, **_options):
        return ObjectList(self._lists.get(resource, []), "1", "")

    async def watch(self, resource, *_arguments, **_options):
        while True:
            for each in await self.queues[resource].get():
                yield WatchEvent("MODIFIED", each, 0)

    async def commit(self, writes):
        if writes[0].resource == EVENTS:
            self._events += len(writes)
            if self._events == len(self._pods):
                self.done.set()
            return [write.object for write in writes]
        bound = [self._bound(self._pods[write.name], write.object["target"]["name"]) for write in writes]
        statuses = [{"phase": "Running", "startTime": "1", "containerStatuses": [{"name": "c", "ready": ready}]} for ready in (False, True)]
        self.queues[PODS].put_nowait(bound + [{**each, "status": status} for status in statuses for each in bound])
        await asyncio.sleep(0)
        return bound

    async def create(self, resource, obj):
        return (await self.commit([Create(resource, obj)]))[0]

    @staticmethod
    def _bound(one: Object, where: str) -> Object:
        metadata = {**one["metadata"], "labels": {**one["metadata"]["labels"], ZONE: "z"}}
        return {**one, "metadata": metadata, "spec": {**one["spec"], "nodeName": where}}


async def microseconds(nodes: list[Object], pods: list[Object]) -> float:
    """Return the processor time for each pod, from its creation to its last event."""
    client = Echo(nodes, pods)
    running = asyncio.create_task(Scheduler(client).run())
    while PODS not in client.queues:
        await asyncio.sleep(0)
    tune_interpreter()
    begun = time.process_time()
    client.queues[PODS].put_nowait(pods)
    await asyncio.wait([running, asyncio.create_task(client.done.wait())], timeout=300, return_when=asyncio.FIRST_COMPLETED)
    assert client.done.is_set(), running.done() and running.result()
    spent = time.process_time() - begun
    running.cancel()
    return spent / len(pods) * 1e6


def preemption(nodes: int, pods: int) -> float:
    """Return the processor time to clear a place on full nodes and to take it, in microseconds."""
    scheduler = OfflineScheduler()
    scheduler.add(NODES, [node(index, "400m") for index in range(nodes)])
    scheduler.add(PODS, [pod(f"low{index}", {"nodeName": f"n{index // 4}"}) for index in range(4 * nodes)])
    begun = time.process_time()
    for high in [pod(f"high{index}", {"priority": 1000}) for index in range(pods)]:
        scheduler.nominate(decision := scheduler.schedule(high))
        scheduler.remove_pod(decision.preemption.victims[0].key)
        scheduler.assume(scheduler.schedule(high))
    return (time.process_time() - begun) / pods * 1e6


@patch("moorings_core.client.events.MAX_RATE", 1e9)  # the last event ends a measurement
def main(nodes: int = 5000, count: int = 10_000) -> None:
    """Print the figures."""

    def measure(name: str, cluster: list[Object], pods: list[Object], budget: str = "") -> None:
        figure(f"scheduler's time for a pod, {len(cluster)} nodes, {name}", asyncio.run(microseconds(cluster, pods)), "us", budget)

    equal, draw = [node(index) for index in range(nodes)], Random(0)
    for size in (nodes // 50, nodes // 5):
        measure("of a Deployment", equal[:size], [pod(f"p{index}", {}) for index in range(count)])
    for name, spec in SHAPES.items():
        measure(name, equal, [pod(f"p{index}", spec) for index in range(count)], "" if spec else "<= 100")
    measure(
        "no two alike", [node(index, f"{draw.randrange(4000, 64000)}m") for index in range(nodes)], [pod(f"p{i}", {}) for i in range(count)]
    )
    terms = [[{"matchFields": [{"key": "metadata.name", "operator": "In", "values": [f"n{index}"]}]}] for index in range(nodes)]
    daemons = [pod(f"p{i}", {"affinity": {"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": each}}}}) for i, each in enumerate(terms)]
    measure("of a DaemonSet", equal, daemons)
    figure(f"scheduler's time for a preemption, {nodes} nodes", preemption(nodes, count // 5), "us")


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
