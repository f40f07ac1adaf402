"""`python -m tests.bench.gangs [NODES [PODS]]`: CPU time of gang scheduling, with the API server in this process.

Times are of the scheduling loop's task, which runs its commits, too. The garbage collector is off: its pauses are not the scheduler's.
"""

from __future__ import annotations

import asyncio
import gc
import sys
import time
from collections.abc import Callable
from typing import Any
from unittest.mock import patch

from moorings_core.client.resources import NODES, POD_GROUPS, PODS, PRIORITY_CLASSES
from moorings_core.kubernetes.api.local_client import LocalClient
from moorings_core.kubernetes.scheduler.scheduler import Scheduler
from moorings_core.ports.client import Create, Delete, Patch
from moorings_core.ports.cluster import ClusterConfig, ServerConfig
from moorings_testing import in_memory_api, until
from moorings_testing.api import ADMINISTRATOR

GATED = ClusterConfig(server=ServerConfig(feature_gates={"GenericWorkload": True}))
STEPS: list[float] = []
RUN = asyncio.Handle._run


def timed(handle: Any) -> None:
    """Run a step of the event loop, and note its CPU seconds if it is the scheduling loop's."""
    task, start = getattr(handle._callback, "__self__", None), time.thread_time()
    RUN(handle)
    if isinstance(task, asyncio.Task) and getattr(task.get_coro(), "__qualname__", "") == "Scheduler._schedule":
        STEPS.append(time.thread_time() - start)


def pods(name: str, count: int, **spec: Any) -> list[Create]:
    """Return the creations of pods of one CPU."""
    spec["containers"] = [{"name": "c", "image": "i", "resources": {"requests": {"cpu": "1"}}}]
    return [Create(PODS, {"metadata": {"generateName": name, "namespace": "default"}, "spec": spec})] * count


async def add_nodes(client: LocalClient, count: int, with_cpu: int) -> None:
    """Add ready nodes, of which some have room for one pod and the others for none."""
    sizes = ({"allocatable": {"cpu": "1" if i < with_cpu else "500m", "pods": "9"}} for i in range(count))
    await client.commit([Create(NODES, {"metadata": {"name": f"n{i}"}, "status": size}) for i, size in enumerate(sizes)])
    await client.commit([Patch(NODES, "", f"n{i}", {"spec": {"taints": None}}) for i in range(count)])


async def measure(nodes: int, count: int) -> None:
    """Print a line for each case."""
    async with in_memory_api(GATED) as api:
        client, stored = LocalClient(api.core, ADMINISTRATOR), api.core.cache.collection("", "pods")
        await add_nodes(client, nodes, count)
        await client.create(PRIORITY_CLASSES, {"metadata": {"name": "high"}, "value": 9})

        async def case(name: str, shows: Callable[[Any], object], wanted: int, *, gangs: bool = True) -> None:
            STEPS.clear()
            task = asyncio.create_task(Scheduler(client, gangs=gangs).run())
            await until(lambda: sum(bool(shows(each.object)) for each in stored.select()) >= wanted, name, timeout=300)
            task.cancel()
            await asyncio.wait([task])
            slow = sum(step > 0.005 for step in STEPS)
            print(f"{name}: {sum(STEPS) * 1e3:.0f} ms; longest of {len(STEPS)} slices {max(STEPS) * 1e3:.1f} ms, {slow} over 5 ms")

        async def clear() -> None:
            await client.commit([Delete(PODS, "default", each.object["metadata"]["name"], grace=0) for each in stored.select()])

        async def gang(name: str, size: int, priority: str = "") -> None:
            spec = {"schedulingPolicy": {"gang": {"minCount": size}}, "priorityClassName": priority}
            await client.create(POD_GROUPS, {"metadata": {"name": name, "namespace": "default"}, "spec": spec})
            await client.commit(pods(name, size, schedulingGroup={"podGroupName": name}, priorityClassName=priority))

        for name, gangs in (("warm-up", False), ("pods without a group, gate off", False), ("pods without a group, gate on", True)):
            await client.commit(pods("p", count))
            await case(name, lambda pod: "nodeName" in pod["spec"], count, gangs=gangs)
            await clear()
        await gang("large", count + 1)
        await case("a gang with one pod too many", lambda pod: pod["status"].get("conditions"), count + 1)
        await clear()
        await gang("fits", count)
        await case("a gang that fits", lambda pod: "nodeName" in pod["spec"], count)
        await gang("urgent", count, "high")
        await case("a gang that preempts on every node", lambda pod: pod["status"].get("nominatedNodeName"), count)


def main(nodes: int = 5000, count: int = 500) -> None:
    """Measure."""
    gc.disable()
    with patch.object(asyncio.Handle, "_run", timed):
        asyncio.run(measure(nodes, count))


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
