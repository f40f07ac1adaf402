"""Print the memory and the CPU time that the watch cache takes to load running replicas: python -m tests.bench.restart_memory PODS."""

from __future__ import annotations

import argparse
import asyncio
import gc
import resource
import time
import uuid

import orjson

from moorings_core.client.resources import PODS
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.simulated_nodes.pod_status import started
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.ports.store import PutRecord
from moorings_testing import in_memory_api, pod

THEN = "2030-01-01T00:00:00Z"
A_SECOND = 1000
"""Pods that start in one second, and so have equal times"""


async def _sample() -> bytes:
    """Return a running replica as the API has stored it."""
    async with in_memory_api() as api:
        given = pod("name-of-pod", node="name-of-node")
        given["metadata"]["labels"] = {"app": "hello", "pod-template-hash": "5d9c7b6f4"}
        given["metadata"]["ownerReferences"] = [{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "hello", "uid": "u"}]
        made = await api.client.create(PODS, given)
        made = await api.client.update(PODS, {**made, "status": started(made, THEN, ["192.0.2.1"], ["192.0.2.2"])}, subresource="status")
        return orjson.dumps({**made, "metadata": made["metadata"] | {"uid": "uid-of-pod", "creationTimestamp": THEN}})


def _replica(sample: bytes, number: int) -> PutRecord:
    name, node, second = f"hello-{uuid.uuid4().hex[:8]}{number}", number % 5000, number // A_SECOND
    own = {
        "name-of-pod": name,
        "uid-of-pod": str(uuid.uuid4()),
        "name-of-node": f"n{node}",
        "192.0.2.1": f"172.16.{node >> 8}.{node & 255}",
    }
    own |= {
        "192.0.2.2": f"10.{number >> 16}.{number >> 8 & 255}.{number & 255}",
        THEN: f"2030-01-01T00:{second // 60:02}:{second % 60:02}Z",
    }
    for word, value in own.items():
        sample = sample.replace(word.encode(), value.encode())
    return PutRecord(f"core/pods/default/{name}", sample, 0)


async def measure(pods: int) -> None:
    """Print the figures."""
    sample, store = await _sample(), MemoryStore()
    for number in range(pods):
        await store.commit([_replica(sample, number)])
    gc.disable()
    before, began = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss, time.process_time()
    await (cache := WatchCache(store)).load()
    seconds, kib = time.process_time() - began, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss - before
    print(
        f"{len(cache.collection('', 'pods').items)} pods, each {len(sample)} B of JSON, {kib / pods:.1f} KiB, {seconds / pods * 1e6:.0f} us"
    )


if __name__ == "__main__":
    parser = argparse.ArgumentParser("python -m tests.bench.restart_memory", description=__doc__)
    parser.add_argument("pods", type=int, choices=range(1, 200_001), metavar="PODS")
    asyncio.run(measure(parser.parse_args().pods))
