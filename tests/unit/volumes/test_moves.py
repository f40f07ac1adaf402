"""The VolumeMove controller: ended after every write, cancelled after every write, and what it waits for."""

import itertools
from contextlib import suppress

import pytest

from moorings_core.base.component_helpers.volume_marks import HOLD, MOVED_FROM, role_of
from moorings_core.base.supervise import until as unless
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, VOLUME_MOVES
from moorings_core.kubernetes.api.local_client import LocalClient
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.ports.errors import Forbidden, Invalid, NotFound
from moorings_core.volumes.api.node_restriction import move as node_may_write
from moorings_core.volumes.controllers.moves.start import is_over
from moorings_core.volumes.volume_moves import is_former
from moorings_testing import claim, in_memory_api, node, pod, until, volume

from .move_world import OWNER, World, csi_node


@pytest.fixture
async def world(api):
    return await World(api).create()


async def settled(world, name="move"):
    """Wait until a move is over or gone with all that it made; return the claim's volume and the others."""

    async def is_settled():
        with suppress(NotFound):
            if not is_over(await world.get(VOLUME_MOVES, name)):
                return False
        if not (bound := (await world.get(PERSISTENT_VOLUME_CLAIMS, "data"))["spec"].get("volumeName")):
            return False
        volumes = {each["metadata"]["name"]: each for each in (await world.client.list(PERSISTENT_VOLUMES)).items}
        own = volumes.pop(bound)
        return await world.names(PERSISTENT_VOLUME_CLAIMS) == ["data"] and all(map(is_former, volumes.values())) and (own, sorted(volumes))

    own, others = await until(is_settled, "the move has ended")
    assert (role_of(own), own["spec"]["persistentVolumeReclaimPolicy"], await world.names(PODS)) == ("", "Delete", ["db-0"])
    assert HOLD not in (await world.get(PERSISTENT_VOLUME_CLAIMS, "data"))["metadata"]["annotations"]
    return own["metadata"]["name"], others


@pytest.mark.slow
@pytest.mark.parametrize("returns", [False, True], ids=["move", "back"])
@pytest.mark.parametrize("cancels", [False, True], ids=["restarted", "cancelled"])
async def test_ended_after_any_write_a_move_completes_or_is_undone_and_the_claim_always_has_all_data(returns, cancels):
    outcomes = set()
    for writes in itertools.count():
        async with in_memory_api() as api:
            world = await World(api).create()
            async with world.running():
                await world.move("first", **({"storageClassName": "fast"} if returns else {"volumeName": "none"}))
                await (settled(world, "first") if returns else world.says("not a former volume", "first"))
                await world.client.delete(VOLUME_MOVES, "first", "default")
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
    assert writes > 15
    assert outcomes == {True, not cancels}


async def test_the_pod_of_a_job_is_not_stopped_and_the_move_goes_on_when_it_has_ended(world):
    await world.api.create(pod("job", node="n1", ready=True, owner=OWNER, restartPolicy="Never", volumes=world.using("data")))
    async with world.running():
        await world.move(storageClassName="fast")
        await world.says("waits for pod job to end")
        await world.client.delete(PODS, "job", "default", grace=0)
        assert (await settled(world))[1] == ["old"]


async def test_a_claim_with_pods_on_two_nodes_waits_and_says_what_helps(world):
    await world.api.create(node("n2"), csi_node("n2"), pod("db-1", node="n2", ready=True, owner=OWNER, volumes=world.using("data")))
    async with world.running():
        await world.move(storageClassName="fast")
        await world.says("a ReadWriteMany volume can be moved only while pods on at most one node use it")
    assert await world.names(PERSISTENT_VOLUMES) == ["old"]


async def test_a_free_volume_with_other_data_is_never_taken_as_the_new_one(world):
    immediate = {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "now"}, "provisioner": "csi.example.com"}
    await world.api.create(immediate, volume("a-free", storage_class="now"))
    async with world.running():
        await world.move(storageClassName="now")
        await world.says("is kept")
    assert "claimRef" not in (await world.get(PERSISTENT_VOLUMES, "a-free"))["spec"]


async def test_no_user_gives_a_bound_claim_another_volume(api, world):
    async with world.running():
        await settled(world)
    with pytest.raises(Invalid, match="spec is immutable"):
        await world.client.patch(PERSISTENT_VOLUME_CLAIMS, "data", "default", {"spec": {"volumeName": "other"}})
    controllers = LocalClient(api.core, User("system:kube-controller-manager"))
    await controllers.patch(PERSISTENT_VOLUME_CLAIMS, "data", "default", {"metadata": {"annotations": {HOLD: "x"}}})
    switch = {"metadata": {"annotations": {MOVED_FROM: "old"}}, "spec": {"volumeName": "other"}}
    with pytest.raises(Forbidden, match="changed only by a VolumeMove"):
        await world.client.patch(PERSISTENT_VOLUME_CLAIMS, "data", "default", switch)


@pytest.mark.parametrize(
    ("node_name", "field", "allowed"),
    [("a", "sender", True), ("b", "receiver", True), ("b", "sender", False), ("c", "receiver", False), ("a", "target", False)],
)
def test_a_node_reports_only_on_its_own_side_of_a_move(node_name, field, allowed):
    old = {"metadata": {"name": "move"}, "status": {"source": {"node": "a"}, "target": {"node": "b"}}}
    new = old | {"status": old["status"] | {field: {"volume": "x"}}}
    assert (node_may_write(type("View", (), {"node": node_name}), "UPDATE", "status", new, old) == "") is allowed


@pytest.mark.parametrize("name", [HOLD, MOVED_FROM])
async def test_users_may_restore_keep_and_remove_the_annotations_of_a_move_but_not_set_them(api, name):
    async def annotate(annotations):
        await api.client.patch(PERSISTENT_VOLUME_CLAIMS, "restored", "default", {"metadata": {"annotations": annotations}})

    await api.create(claim("restored", metadata={"annotations": {name: "first"}}))
    await annotate({"note": "mine"})
    with pytest.raises(Forbidden, match="set only by a VolumeMove"):
        await annotate({name: "second"})
    await annotate({name: None})
    with pytest.raises(Forbidden, match="set only by a VolumeMove"):
        await annotate({name: "first"})
