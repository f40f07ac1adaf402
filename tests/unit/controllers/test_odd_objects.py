"""Controllers with every object that the API accepts: one that a controller fails on would block others."""

from __future__ import annotations

import asyncio

import pytest

from moorings_core.kubernetes.controllers.framework import ControllerLoop
from moorings_core.kubernetes.controllers.manager import Manager
from moorings_core.kubernetes.controllers.volumes import volume_controllers
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import ApiError
from moorings_core.volumes.controllers.registry import move_and_backup_controllers
from tests.support.odd_objects import OddObjects

from .simulator import Silent

SEED, ROUNDS = 1, 3
MOST_BATCHES = 200


@pytest.mark.slow
async def test_controllers_take_every_object_that_the_api_accepts(caplog):
    odd = OddObjects(SEED)
    await odd.core.cache.load()
    following = asyncio.create_task(odd.core.cache.follow())
    await odd.fill()
    manager = Manager(
        odd.client, ClusterConfig(), ca="ca", sign=lambda *claims: "token", extra=[*volume_controllers(), *move_and_backup_controllers()]
    )
    caches = manager._fresh_caches()
    loops = [ControllerLoop(controller, caches, odd.client, Silent()) for controller in manager.controllers]
    for loop in loops:
        loop.subscribe()
    for _ in range(ROUNDS):
        await take_in(odd.client, caches)
        for loop in loops:
            for _ in range(MOST_BATCHES):
                batch = loop.plan()
                if not batch.keys:
                    break
                await loop.apply(batch)
    following.cancel()
    failed = {f"{record.getMessage()}\n{caplog.handler.format(record)[-600:]}" for record in caplog.records if record.exc_info}
    assert not failed, "\n\n".join(sorted(failed))


async def take_in(client, caches):
    """Let caches see what is stored."""
    for resource, cache in caches.items():
        try:
            listed = await client.list(resource)
        except ApiError:
            continue  # a custom kind that is not served
        for obj in listed.items:
            cache.observe(cache.get(obj["metadata"]["name"], obj["metadata"].get("namespace", "")), obj)
