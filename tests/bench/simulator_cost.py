"""The CPU time that simulated nodes take themselves, for a node, a lease and a pod: `python -m tests.bench.simulator_cost [STAGES...]`.

The client here only echoes each write to the watch, so nothing of an API server is in the figures.
"""

from __future__ import annotations

import asyncio
import gc
import sys
import time
from collections import Counter, defaultdict

from moorings_core.client.resources import PODS
from moorings_core.config import load_text
from moorings_core.kubernetes.simulated_nodes.simulator import simulate
from moorings_core.ports.client import Create, Delete, ObjectList, Patch, WatchEvent
from moorings_testing import pod, until

NODES, COUNT = 5000, 2000
FILE = f"lab: {{nodes: [{{count: {NODES}, runtime: simulated}}], simulation: {{leaseRenew: 2s, stages: {sys.argv[1:]}}}}}"


class Echo:
    """As much of a Client as the simulator uses."""

    def __init__(self):
        self.writes, self._queues, self._pods = Counter(), defaultdict(asyncio.Queue), {}

    async def list(self, *_, **__):
        return ObjectList([], "1")

    async def watch(self, resource, *_, **__):
        while True:
            yield await self._queues[resource.kind].get()

    async def commit(self, writes):
        return [self._write(write) for write in writes]

    def _write(self, write):
        self.writes[write.resource.kind] += 1
        if isinstance(write, Delete):
            return self.show(write.resource, self._pods[write.name], "DELETED")
        obj = self._pods[write.name] | {"status": write.patch["status"]} if isinstance(write, Patch) else write.object
        if isinstance(write, Create):
            obj["metadata"] |= {"uid": obj["metadata"]["name"], "resourceVersion": "1"}
        return obj if write.resource.kind == "Lease" else self.show(write.resource, obj)

    def show(self, resource, obj, change="MODIFIED"):
        if resource == PODS:
            self._pods[obj["metadata"]["name"]] = obj
        self._queues[resource.kind].put_nowait(WatchEvent(change, obj))
        return obj


async def cost(client, what, kind, count, lease=0.0):
    """Print and return the microseconds for each of the next writes of a kind, without those of leases meanwhile."""
    before, began = client.writes.copy(), time.process_time()
    await until(lambda: client.writes[kind] >= before[kind] + count, timeout=120)
    await asyncio.sleep(0.01)
    made = client.writes - before
    each = ((time.process_time() - began) * 1e6 - lease * made["Lease"]) / made[kind]
    print(f"{what}: {each:.0f} us")
    return each


async def main():
    client = Echo()
    pods = [pod(f"p{i}", node=f"sim-{i + 1}", phase="Pending", metadata={"uid": str(i), "resourceVersion": "1"}) for i in range(COUNT)]
    running = asyncio.create_task(simulate(client, load_text(FILE)))
    await cost(client, "a node, registered", "Node", NODES)
    await until(lambda: client.writes["Lease"] >= NODES)
    lease = await cost(client, "a lease, renewed", "Lease", NODES)
    for what, deletion in (("a pod, made Ready", {}), ("a pod, deleted", {"deletionTimestamp": "2026-01-01T00:00:00Z"})):
        for each in pods:
            client.show(PODS, each | {"metadata": each["metadata"] | deletion})
        await cost(client, what, "Pod", COUNT, lease)
    running.cancel()


if __name__ == "__main__":
    gc.set_threshold(10_000, 5, 1_000_000)  # as the server has it
    asyncio.run(main())
