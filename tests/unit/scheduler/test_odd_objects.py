"""Scheduling among malformed but accepted objects: pods that fit still get their node."""

from __future__ import annotations

import asyncio

import pytest

from moorings_core.base import patience
from moorings_core.client.resources import NODES, PODS
from moorings_core.kubernetes.scheduler.scheduler import Scheduler
from moorings_testing import builders
from tests.support.odd_objects import OddObjects

SEED = 1
HUGE = ("100E", "9E", "8Ei", "1e30")
"""Quantities that the API takes and 64 bits don't"""


@pytest.mark.slow
async def test_malformed_objects_do_not_keep_other_pods_from_being_scheduled(caplog):
    odd = OddObjects(SEED)
    await odd.core.cache.load()
    tasks = [asyncio.create_task(odd.core.cache.follow())]
    await odd.fill()
    for number, amount in enumerate(HUGE):
        await node(odd.client, f"huge-{number}", {"cpu": amount, "memory": amount, "pods": "0"})
        await pod(odd.client, f"huge-{number}", {"cpu": amount, "memory": amount, "example.org/device": amount})
    tasks.append(asyncio.create_task(Scheduler(odd.client).run()))
    await node(odd.client, "sound", {"cpu": "4", "memory": "8Gi", "pods": "110"})
    await pod(odd.client, "sound", {"cpu": "1", "memory": "1Gi"}, nodeSelector={"sound": "yes"})
    async with patience.timeout(10):
        while not (await odd.client.get(PODS, "sound", "default"))["spec"].get("nodeName"):
            await asyncio.sleep(0.02)
    assert not tasks[1].done()
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)
    failed = {caplog.handler.format(record)[-900:] for record in caplog.records if record.exc_info}
    assert not failed, "\n\n".join(sorted(failed))


async def node(client, name, allocatable):
    await client.create(NODES, {"metadata": {"name": name, "labels": {name: "yes"}}})
    status = {"allocatable": allocatable, "capacity": allocatable, "conditions": [{"type": "Ready", "status": "True"}]}
    await client.patch(NODES, name, "", {"status": status}, subresource="status")
    await client.patch(NODES, name, "", {"spec": {"taints": None}})


async def pod(client, name, requests, **more):
    await client.create(PODS, builders.pod(name, container={"resources": {"requests": requests, "limits": requests}}, **more))
