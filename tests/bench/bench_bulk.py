"""Many writes in one commit, as controllers and the scheduler make them in the server. Run with `python -m tests.bench.bench_bulk`."""

from __future__ import annotations

import asyncio
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path

import uvloop

from moorings_core.client.resources import NAMESPACES, PODS, SERVICE_ACCOUNTS
from moorings_core.kubernetes.api.local_client import LocalClient
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.kubernetes.api.rest_storage import RestStorage
from moorings_core.kubernetes.store.sqlite import SqliteStore
from moorings_core.ports.client import Create, Write
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object
from moorings_core.processes.server.main import tune_interpreter
from moorings_testing import builders

from .report import figure

COUNT, ROUNDS = 5000, 3
ACCOUNT: Object = {"metadata": {"name": "default", "namespace": "default"}}


def pod(name: str) -> Object:
    """A pod of a ReplicaSet."""
    container = {"name": "c", "image": "i:1", "resources": {"requests": {"cpu": "100m", "memory": "200Mi"}}}
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "r", "uid": "u", "controller": True}
    return builders.pod(name, labels={"app": "a"}, container=container, metadata={"ownerReferences": [owner]})


def binding(name: str) -> Write:
    """The scheduler's word on a pod."""
    metadata, target = {"name": name, "namespace": "default"}, {"kind": "Node", "name": f"n{hash(name) % 100}"}
    return Create(PODS, {"metadata": metadata, "target": target}, "binding", name)


async def rate(client: LocalClient, writes: Sequence[Write]) -> float:
    """Commit writes; return how many a second were durable and to be read."""
    begun = time.perf_counter()
    answers = await client.commit(writes)
    elapsed = time.perf_counter() - begun
    assert not [answer for answer in answers if isinstance(answer, ApiError)]
    return len(writes) / elapsed


async def measure(directory: Path) -> None:
    """Create pods and bind them; the best of some rounds."""
    core = RestStorage(ClusterConfig(), await SqliteStore.open(directory, {}))
    await core.cache.load()
    follower, client = asyncio.create_task(core.cache.follow()), LocalClient(core, User("system:kube-scheduler", ("system:masters",)))
    await client.create(NAMESPACES, {"metadata": {"name": "default"}})
    await client.create(SERVICE_ACCOUNTS, ACCOUNT)
    tune_interpreter()
    created, bound = [], []
    for number in range(ROUNDS):
        names = [f"p{number}-{index}" for index in range(COUNT)]
        created.append(await rate(client, [Create(PODS, pod(name)) for name in names]))
        bound.append(await rate(client, [binding(name) for name in names]))
    figure(f"pods created, {COUNT} in one commit", max(created), "/s")
    figure(f"pods bound, {COUNT} in one commit", max(bound), "/s", ">= 8000")
    await core.store.close()
    follower.cancel()
    await asyncio.gather(follower, return_exceptions=True)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        uvloop.run(measure(Path(folder)))
