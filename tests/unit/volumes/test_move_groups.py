"""Moves of claims that share pods pause each pod once, whatever becomes of the controller or of one of the moves."""

import itertools
from collections import Counter

import pytest

from moorings_core.base.component_helpers.volume_marks import HOLD, MOVED_FROM
from moorings_core.base.supervise import until as unless
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, POD_DISRUPTION_BUDGETS, VOLUME_MOVES
from moorings_core.ports.objects import Key, annotation_of, name_of
from moorings_core.volumes.controllers.moves import groups
from moorings_core.volumes.controllers.moves.start import is_over
from moorings_core.volumes.planning.claim_groups import claim_groups
from moorings_core.volumes.volume_moves import GROUP, MAX_GROUP, phase_of
from moorings_testing import claim, in_memory_api, pod, until

from .move_world import OWNER, World

PODS = {"db-0": {"data"}, "both": {"data", "wal"}, "archiver": {"wal"}}


def user(name, claims):
    volumes = [{"name": used, "persistentVolumeClaim": {"claimName": used}} for used in sorted(claims)]
    return pod(name, node="n1", ready=True, owner=OWNER, volumes=volumes)


class GroupWorld(World):
    """The pods of PODS, which start as soon as none of their claims is held. `reports` overrides what a claim's copier says."""

    def __init__(self, api):
        super().__init__(api)
        self.pauses = Counter()
        self.stopped = set()
        self.reports = {}
        self._attempts = set()

    async def create(self):
        await super().create()
        wal = await self.api.create(claim("wal", storage_class="slow"))
        await self.api.create(self._provisioned("old-wal", wal), user("both", PODS["both"]), user("archiver", PODS["archiver"]))
        return self

    async def start(self, *claims):
        for name in claims:
            metadata = {"name": name, "namespace": "default", "annotations": {GROUP: "db/2"}}
            await self.client.create(VOLUME_MOVES, {"metadata": metadata, "spec": {"claimName": name, "storageClassName": "fast"}})

    async def claims_with(self, key):
        return {name_of(item) for item in (await self.client.list(PERSISTENT_VOLUME_CLAIMS)).items if annotation_of(item, key)}

    async def moved(self):
        async def all_over():
            return all(map(is_over, (await self.client.list(VOLUME_MOVES)).items))

        await until(all_over, "the moves have ended")
        assert not self.stopped
        return await self.claims_with(MOVED_FROM)

    async def check(self):
        held = await self.claims_with(HOLD)
        self.stopped = {name for name in self.stopped if PODS[name] & held}

    async def _write(self):
        """The data is the subject of test_moves.py."""

    async def _send(self):
        for move in (await self.client.list(VOLUME_MOVES)).items:
            if phase_of(move) not in ("Copying", "Holding"):
                continue
            sender = {"session": "one", "round": 1, "converged": True} | self.reports.get((name_of(move), phase_of(move)), {})
            attempt = (name_of(move), move["status"]["attempt"])
            if phase_of(move) == "Holding" and attempt not in self._attempts:
                self._attempts.add(attempt)
                running = {name for name, claims in PODS.items() if name_of(move) in claims} - self.stopped
                self.pauses.update(running)
                self.stopped |= running
            if phase_of(move) == "Holding":
                sender.setdefault("verifiedAttempt", move["status"]["attempt"])
            if sender != move["status"].get("sender"):
                await self.client.update(VOLUME_MOVES, move | {"status": move["status"] | {"sender": sender}}, subresource="status")
                return


@pytest.fixture
async def world(api):
    return await GroupWorld(api).create()


async def test_no_pod_is_paused_before_all_moves_exist_and_have_copied(world):
    world.reports["wal", "Copying"] = {"converged": False}
    async with world.running():
        await world.start("data")
        await world.says("other claims are created", "data")
        await world.start("wal")
        await world.says("waits for the copy of wal", "data")
        assert not world.pauses
        world.reports.clear()
        assert await world.moved() == {"data", "wal"}
    assert world.pauses == dict.fromkeys(PODS, 1)


@pytest.mark.parametrize("phase", ["Copying", "Holding"])
@pytest.mark.parametrize("end", ["fails", "is cancelled"])
async def test_a_move_completes_in_one_pause_if_its_partner_ends(world, phase, end):
    world.reports["wal", phase] = {"converged": False, "verifiedAttempt": 0}
    async with world.running():
        await world.start("data", "wal")
        await world.says("waits for the copy of wal" if phase == "Copying" else "is kept", "data")
        if end == "fails":
            world.reports["wal", phase] |= {"failed": True, "error": "full"}
        else:
            await world.client.delete(VOLUME_MOVES, "wal", "default")
        assert await world.moved() == {"data"}
    assert set(world.pauses.values()) == {1}


async def test_a_partner_that_cannot_copy_until_this_move_has_ended_is_not_awaited_for_ever(world, monkeypatch):
    world.reports["wal", "Copying"] = {"converged": False, "error": "the node can't attach another volume"}
    async with world.running():
        await world.start("data", "wal")
        await world.says("waits for the copy of wal", "data")
        monkeypatch.setattr(groups, "PATIENCE_SECONDS", 0)
        await world.says("is kept", "data")
        world.reports.clear()
        assert await world.moved() == {"data", "wal"}


async def test_a_budget_has_to_allow_all_pods_of_the_group(world):
    async def allow(count):
        status = {"status": {"observedGeneration": 1, "disruptionsAllowed": count}}
        await world.client.patch(POD_DISRUPTION_BUDGETS, "all", "default", status, subresource="status")

    await world.client.create(POD_DISRUPTION_BUDGETS, {"metadata": {"name": "all", "namespace": "default"}, "spec": {"selector": {}}})
    await allow(2)
    async with world.running():
        await world.start("data", "wal")
        await world.says("waits for PodDisruptionBudget all", "data")
        assert not world.pauses
        await allow(3)
        assert await world.moved() == {"data", "wal"}
    assert world.pauses == dict.fromkeys(PODS, 1)
    assert not (await world.get(POD_DISRUPTION_BUDGETS, "all"))["status"].get("disruptedPods")


@pytest.mark.slow
@pytest.mark.long
@pytest.mark.timeout(300)
async def test_a_crash_of_the_controller_after_any_write_causes_no_second_pause():
    for writes in itertools.count():
        async with in_memory_api() as api:
            world = await GroupWorld(api).create()
            await world.start("data", "wal")
            async with world.running(writes) as ended:
                is_complete = await unless(ended, world.moved())
            async with world.running():
                assert await world.moved() == {"data", "wal"}
        assert world.pauses == dict.fromkeys(PODS, 1), f"after {writes} writes"
        if is_complete:
            break
    assert writes > 30


def test_pods_connect_claims_into_groups_of_limited_size():
    many = [f"x{number}" for number in range(MAX_GROUP + 1)]
    pods = [user("one", "ac"), user("two", "cez"), user("three", "bz"), user("large", many)]
    found = [[key.name for key in group] for group in claim_groups([Key("default", name) for name in [*"abcde", *many]], pods)]
    assert found[:3] == [["a", "c", "e"], ["b"], ["d"]]
    assert list(map(len, found[3:])) == [MAX_GROUP, 1]
