"""Scheduling of pods with device claims. Run with `python -m tests.bench.bench_devices [NODES [PODS]]`.

Each node has ten devices with serial numbers of their own.
"""

from __future__ import annotations

import asyncio
import gc
import sys
import time

from moorings_core.client.resources import DEVICE_CLASSES, NODES, PODS, RESOURCE_CLAIMS, RESOURCE_SLICES
from moorings_core.kubernetes.api.local_client import LocalClient
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_core.kubernetes.scheduler.scheduler import Scheduler
from moorings_core.ports.client import Create, Patch
from moorings_core.ports.objects import Object
from moorings_testing import in_memory_api
from tests.unit.scheduler.dynamic_resources.objects import asking, claim, device_class, model, pod_of, resource_slice
from tests.unit.scheduler.objects import node

from .report import figure


def cluster(count: int) -> tuple[list[Object], list[Object]]:
    """Return nodes and their slices."""
    names = [f"n{i}" for i in range(count)]

    def devices(name: str) -> list[Object]:
        return [{"name": f"d{i}", "attributes": {"model": {"string": "a"}, "serial": {"string": f"{name}-{i}"}}} for i in range(10)]

    return [node(name, cpu="32") for name in names], [resource_slice(name, devices(name)) for name in names]


def claims(count: int) -> list[Object]:
    """Return a claim for each pod."""
    return [claim(f"p{i}", asking(expression=model("a"))) for i in range(count)]


def measure_decisions(count: int, pods: int) -> None:
    """Place pods without the API, each decision seeing the one before."""
    scheduler, (nodes, slices) = OfflineScheduler(), cluster(count)
    for resource, objects in (
        (DEVICE_CLASSES, [device_class()]),
        (NODES, nodes),
        (RESOURCE_SLICES, slices),
        (RESOURCE_CLAIMS, claims(pods)),
    ):
        scheduler.add(resource, objects)
    times = [time.process_time()]
    for i in range(pods):
        decision = scheduler.schedule(pod_of(f"p{i}", cpu="100m"))
        assert decision.result.node
        scheduler.assume(decision)
        times.append(time.process_time())
    figure(f"device claims, {count} nodes, the first pod of a shape, CPU", times[1] - times[0], "s")
    figure(f"device claims, {count} nodes, later decisions per CPU second", (pods - 1) / (times[-1] - times[1]), "/s")


async def measure_binding(count: int, pods: int) -> None:
    """Start a scheduler on an API in memory with all pods waiting, and watch them being bound."""
    async with in_memory_api() as api:
        await api.create_namespace("d")
        nodes, slices = cluster(count)
        waiting = [pod_of(f"p{i}", cpu="100m") for i in range(pods)]
        given = {DEVICE_CLASSES: [device_class()], NODES: nodes, RESOURCE_SLICES: slices, RESOURCE_CLAIMS: claims(pods), PODS: waiting}
        await api.client.commit([Create(resource, each) for resource, objects in given.items() for each in objects])
        await api.client.commit([Patch(NODES, "", each["metadata"]["name"], {"spec": {"taints": None}}) for each in nodes])
        client = LocalClient(api.core, User("system:kube-scheduler", ()))  # as in a server: the test kit's copies every object
        since, bound = (await api.client.list(PODS, limit=1)).version, set()
        begun, task = time.process_time(), asyncio.create_task(Scheduler(client).run())
        async with asyncio.timeout(600):
            async for event in client.watch(PODS, since=since):
                if event.object.get("spec", {}).get("nodeName"):
                    bound.add(event.object["metadata"]["name"])
                if len(bound) == pods:
                    break
        figure(f"device claims, {count} nodes, pods bound per CPU second", pods / (time.process_time() - begun), "/s", ">= 500")
        task.cancel()
        await asyncio.wait([task])


def main() -> None:
    """Print the figures."""
    count, pods = (int(each) for each in (*sys.argv[1:], "5000", "5000")[:2])
    gc.set_threshold(10_000, 5, 1_000_000)  # as in a server
    measure_decisions(count, pods)
    asyncio.run(measure_binding(count, pods))


if __name__ == "__main__":
    main()
