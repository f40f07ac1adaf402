"""Moves that create the claim again: ended or cancelled after every write, and when something takes what they need."""

import itertools
from contextlib import suppress

import pytest

from moorings_core.base.supervise import until as unless
from moorings_core.client.resources import (
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    PODS,
    SERVICE_ACCOUNTS,
    VALIDATING_ADMISSION_POLICIES,
    VOLUME_MOVES,
)
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import name_of
from moorings_core.volumes.controllers.moves.start import is_over
from moorings_core.volumes.volume_moves import is_former, is_kept_for
from moorings_testing import in_memory_api, until

from .recreating_world import RecreatingWorld


@pytest.fixture
async def world(api):
    return await RecreatingWorld(api).create()


async def has_ended(world, name):
    with suppress(NotFound):
        return is_over(await world.get(VOLUME_MOVES, name))
    return True


async def settled(world, name="move"):
    """Wait until a move has ended and the pod writes; return the claim's volume and its former ones."""

    async def volumes():
        if await has_ended(world, name) and await world.names(PERSISTENT_VOLUME_CLAIMS) == ["data"]:
            claim = await world.get(PERSISTENT_VOLUME_CLAIMS, "data")
            others = {name_of(each): each for each in (await world.client.list(PERSISTENT_VOLUMES)).items}
            own = others.pop(claim["spec"].get("volumeName"), None)
            return own and all(is_kept_for(each, claim) for each in others.values()) and (own, sorted(others))

    own, others = await until(volumes, "the move has ended")
    before = world.acknowledged
    await until(lambda: world.acknowledged > before, "the pod writes")
    assert own["spec"]["persistentVolumeReclaimPolicy"] == "Delete"
    assert [await world.names(kind) for kind in (PODS, VALIDATING_ADMISSION_POLICIES)] == [["db-0"], []]
    assert not [name for name in await world.names(SERVICE_ACCOUNTS) if name.startswith("move-")]
    return name_of(own), others


async def run_until_decided(world):
    """Stop the controllers after the write that records the claim."""
    await world.move(storageClassName="fast")
    while "claim" not in await world.status():
        async with world.running(1) as ended:
            await ended.wait()


async def test_the_claim_is_created_again_with_the_new_class_and_returns(world):
    async with world.running():
        await world.move("first", storageClassName="fast")
        new, kept = await settled(world, "first")
        assert ((await world.get(PERSISTENT_VOLUME_CLAIMS, "data"))["spec"]["storageClassName"], kept) == ("fast", ["old"])
        await world.move(volumeName="old")
        assert await settled(world) == ("old", [new])


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize("returns", [False, True], ids=["move", "back"])
@pytest.mark.parametrize("cancels", [False, True], ids=["restarted", "cancelled"])
async def test_ended_after_any_write_a_move_completes_or_is_undone_and_a_safe_volume_has_all_data(returns, cancels):
    outcomes = set()
    for writes in itertools.count():
        async with in_memory_api() as api:
            world = await RecreatingWorld(api).create()
            async with world.running():
                if returns:
                    await world.move("first", storageClassName="fast")
                before, _ = await settled(world, "first")
            await world.move(**({"volumeName": "old"} if returns else {"storageClassName": "fast"}))
            async with world.running(writes) as ended:
                is_complete = await unless(ended, settled(world))
            if cancels:
                await world.client.delete(VOLUME_MOVES, "move", "default")
            async with world.running():
                after, kept = await settled(world)
        assert kept == ([before] if after != before else ["old"] * returns)
        outcomes.add(after != before)
        if is_complete:
            break
    assert writes > 30
    assert outcomes == {True, not cancels}


@pytest.mark.slow
@pytest.mark.parametrize("is_claim_gone", [False, True])
async def test_without_the_new_volume_the_claim_keeps_or_gets_the_old_one(world, is_claim_gone):
    await run_until_decided(world)
    if is_claim_gone:
        await world.client.delete(PERSISTENT_VOLUME_CLAIMS, "data", "default")
    await world.client.delete(PERSISTENT_VOLUMES, (await world.status())["target"]["volume"])
    async with world.running():
        await world.says("the new volume was deleted")
        await world.client.patch(PERSISTENT_VOLUMES, (await world.status())["target"]["volume"], "", {"metadata": {"finalizers": None}})
        assert await settled(world) == ("old", [])


@pytest.mark.slow
async def test_a_foreign_claim_is_never_taken_or_deleted_and_a_cancelled_move_keeps_the_data(world):
    await run_until_decided(world)
    world.fights = False
    old = await world.get(PERSISTENT_VOLUME_CLAIMS, "data")
    await world.client.delete(VALIDATING_ADMISSION_POLICIES, *await world.names(VALIDATING_ADMISSION_POLICIES))
    await world.client.patch(PERSISTENT_VOLUME_CLAIMS, "data", "default", {"metadata": {"finalizers": None}})
    await world.client.delete(PERSISTENT_VOLUME_CLAIMS, "data", "default")
    spec = {field: value for field, value in old["spec"].items() if field != "volumeName"}
    await world.client.create(PERSISTENT_VOLUME_CLAIMS, {"metadata": {"name": "data", "namespace": "default"}, "spec": spec})
    async with world.running():
        await world.says("another program has created the claim")
        await world.client.delete(VOLUME_MOVES, "move", "default")
        await until(lambda: has_ended(world, "move"), "the move has ended")
    kept = await world.get(PERSISTENT_VOLUMES, "old")
    assert (is_former(kept), kept["spec"]["persistentVolumeReclaimPolicy"]) == (True, "Retain")
    assert "volumeName" not in (await world.get(PERSISTENT_VOLUME_CLAIMS, "data"))["spec"]


@pytest.mark.slow
async def test_a_successor_that_is_deleted_gets_the_new_volume_again(world):
    await run_until_decided(world)
    world.fights = False
    target = (await world.status())["target"]["volume"]
    while (await world.get(PERSISTENT_VOLUMES, target))["spec"]["claimRef"]["uid"] != (await world.status()).get("successorUID"):
        async with world.running(1) as ended:
            await ended.wait()
    await world.client.patch(PERSISTENT_VOLUME_CLAIMS, "data", "default", {"metadata": {"finalizers": None}})
    await world.client.delete(PERSISTENT_VOLUME_CLAIMS, "data", "default")
    async with world.running():
        assert await settled(world) == (target, ["old"])
