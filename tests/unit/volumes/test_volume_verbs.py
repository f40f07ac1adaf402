"""`moorings volume` and `swap storage` stay in their scope, keep what users have set, and report only what they have read back."""

from datetime import UTC, datetime
from itertools import count

import pytest
from click.testing import CliRunner
from moorings_labs.swap import SwapTimeout

from moorings_core.client.resources import CONFIG_MAPS, NODES, PERSISTENT_VOLUMES, STORAGE_CLASSES, VOLUME_MOVES
from moorings_core.component_helpers.volume_moves import is_former
from moorings_core.config import load_text
from moorings_core.config.storage_choice import kept_drivers
from moorings_core.controllers.volumes.moves.preflight import Refused
from moorings_core.controllers.volumes.stranded_volumes import StrandedVolumeController
from moorings_core.operations.status.volume_findings import stranded_volumes
from moorings_labs.cli.volume import volume as command
from moorings_labs.storage import following, verbs
from moorings_labs.storage.class_swap import StorageSwap
from moorings_labs.storage.cluster_view import read_view

from .move_scenes import DATA, Scene, on_node
from .move_world import storage_class


@pytest.fixture
async def scene(api):
    return await Scene(api).create()


async def kept(scene):
    return {volume["metadata"]["name"] for volume in (await scene.client.list(PERSISTENT_VOLUMES)).items if is_former(volume)}


async def test_forget_stays_with_its_claim_or_namespace_and_a_dry_run_changes_nothing(scene):
    data = await scene.bound("data")
    await scene.former("own", data)
    await scene.former("namesake", {"metadata": data["metadata"] | {"uid": "earlier"}})
    await scene.former("elsewhere", await scene.bound("data", "other"))
    await verbs.forget(scene.client, None, 1, dry_run=True)
    assert await kept(scene) == {"own", "namesake", "elsewhere"}
    await verbs.forget(scene.client, DATA, 1)
    assert await kept(scene) == {"namesake", "elsewhere"}
    await verbs.forget(scene.client, None, 1, namespace="default")
    assert await kept(scene) == {"elsewhere"}


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["forget", "--all", "-n", ""], "-n is empty"),
        (["forget", "--all", "-A", "-n", "default"], "-A needs --all"),
        (["forget", "data", "-A"], "-A needs --all"),
        (["move", "data", "--read-all", "--trust-tracking"], "give either"),
    ],
)
def test_contradictory_options_are_refused(words, message):
    assert message in CliRunner().invoke(command, words).output


async def test_a_volume_of_a_deleted_node_is_reported_and_does_not_stop_forget(scene):
    data = await scene.bound("data")
    await scene.former("gone", data, "Delete", **on_node("n2"))
    await scene.former("here", data, **on_node("n1"))
    assert await stranded_volumes(scene.client) == []
    await scene.client.delete(NODES, "n2")
    assert [finding.text for finding in await stranded_volumes(scene.client)] == ["Released on a node that no longer exists: gone"]
    result = StrandedVolumeController().reconcile(("", "gone"), await read_view(scene.client), datetime.now(UTC))
    assert [event.reason for event in result.events] == ["VolumeNodeGone"]
    with pytest.raises(Refused, match="its node no longer exists"):
        await verbs.forget(scene.client, None, 60)
    assert await kept(scene) == {"gone"}


async def test_moves_ask_older_agents_for_the_full_comparison(scene):
    await scene.bound("data")
    await verbs.move(scene.client, DATA, {}, dry_run=False, wait=False)
    assert (await scene.client.list(VOLUME_MOVES)).items[0]["spec"]["readAll"] is True


async def test_completed_is_not_believed_unless_the_claim_has_the_new_volume(scene):
    move = await scene.move(await scene.bound("data"), {}, phase="Completed", target={"volume": "new"})
    await scene.client.patch(VOLUME_MOVES, "move", "default", {"metadata": {"finalizers": None}})
    with pytest.raises(following.MoveFailed, match="has the volume default-data instead of new"):
        await following.follow(scene.client, [move])


async def test_cancel_has_a_dry_run_and_fails_if_the_move_does_not_end(scene):
    await scene.copying(await scene.bound("data"))
    await verbs.cancel(scene.client, DATA, dry_run=True)
    assert "deletionTimestamp" not in (await scene.client.get(VOLUME_MOVES, "move", "default"))["metadata"]
    with pytest.raises(SwapTimeout, match="has not ended"):
        await verbs.cancel(scene.client, DATA, timeout=0.05)


async def test_a_class_made_with_kubectl_keeps_its_settings_and_stays_out_of_the_cluster_file(scene):
    topologies = [{"matchLabelExpressions": [{"key": "rack", "values": ["a"]}]}]
    settings = {"reclaimPolicy": "Retain", "volumeBindingMode": "Immediate", "mountOptions": ["noatime"], "allowedTopologies": topologies}
    metadata = {"name": "own", "labels": {"team": "db"}, "annotations": {"note": "keep"}}
    await scene.api.create(storage_class("own", metadata=metadata, **settings))
    for _ in range(2):
        await verbs.swap(scene.client, "own", "hostpath", {}, {}, 5)
        live = await scene.client.get(STORAGE_CLASSES, "own")
        assert live == live | settings | {"provisioner": "hostpath.csi.moorings.dev", "metadata": live["metadata"] | metadata}
        stored = await scene.client.get(CONFIG_MAPS, "moorings", "kube-system")
        assert "own" not in {entry.name for entry in load_text(stored["data"]["cluster.yaml"]).storage}
        assert "hostpath" in kept_drivers(stored)
    await verbs.swap(scene.client, "own", "hostpath", {"reclaimPolicy": "Delete"}, {}, 5)
    assert (await scene.client.get(STORAGE_CLASSES, "own"))["reclaimPolicy"] == "Delete"


@pytest.mark.parametrize("name", ["slow-next", "slow-former", "slow-before-swap"])
async def test_a_swap_does_not_replace_a_users_class_that_has_the_name_of_a_helper(scene, name):
    await scene.bound("data")
    own = await scene.api.create(storage_class(name))
    with pytest.raises(Refused, match=f"needs the name {name}"):
        await verbs.swap(scene.client, "slow", "hostpath", {}, {}, 5)
    assert await scene.client.get(STORAGE_CLASSES, name) == own


async def test_a_removed_entry_does_not_delete_another_drivers_class_of_its_name(scene):
    await scene.client.patch(
        CONFIG_MAPS, "moorings", "kube-system", {"data": {"cluster.yaml": "storage: [{name: slow, backend: hostpath}]"}}
    )
    await (await StorageSwap.prepare(scene.client, [], ["slow"], {})).apply(5)
    assert await scene.client.get(STORAGE_CLASSES, "slow")


async def test_a_swap_is_not_confirmed_while_a_volume_has_the_former_driver(scene):
    await scene.bound("data", driver="former.example.com")
    with pytest.raises(following.MoveFailed, match="default/data"):
        await verbs.confirm_swap(scene.client, "slow")


class Killed(BaseException):
    pass


class DyingClient:
    """Makes no call after some writes to StorageClasses, so no handler can clean up."""

    def __init__(self, client, writes):
        self._client = client
        self._writes = writes

    def __getattr__(self, verb):
        async def call(resource, *arguments, **options):
            if not self._writes:
                raise Killed
            self._writes -= resource == STORAGE_CLASSES and verb not in ("get", "list")
            return await getattr(self._client, verb)(resource, *arguments, **options)

        return call


async def test_a_swap_that_is_killed_after_any_write_is_completed_with_the_settings_of_its_class(scene):
    settings = {"reclaimPolicy": "Retain", "mountOptions": ["noatime"]}
    for writes in count(1):
        name = f"own{writes}"
        metadata = {"name": name, "labels": {"team": "db"}, "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}
        await scene.api.create(storage_class(name, metadata=metadata, **settings))
        try:
            await verbs.swap(DyingClient(scene.client, writes), name, "hostpath", {}, {}, 5)
            break
        except Killed:
            classes = (await scene.client.list(STORAGE_CLASSES)).items
        await verbs.swap(scene.client, name, "hostpath", {}, {}, None)
        assert (await scene.client.list(STORAGE_CLASSES)).items == classes
        await verbs.swap(scene.client, name, "hostpath", {}, {}, 5)
        live = await scene.client.get(STORAGE_CLASSES, name)
        await scene.client.delete(STORAGE_CLASSES, name)
        assert live == live | settings | {"provisioner": "hostpath.csi.moorings.dev", "metadata": live["metadata"] | metadata}
        assert {left["metadata"]["name"] for left in (await scene.client.list(STORAGE_CLASSES)).items} == {"slow", "fast"}
    assert writes > 4
