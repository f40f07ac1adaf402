"""`moorings volume` stays in its scope, and reports only what it has read back."""

from datetime import UTC, datetime

import pytest
from click.testing import CliRunner

from moorings_core.base.command_errors import SwapTimeout
from moorings_core.cli.volume import volume as command
from moorings_core.client.resources import NODES, PERSISTENT_VOLUMES, VOLUME_MOVES
from moorings_core.health.snapshot import Snapshot
from moorings_core.health.volume_findings import stranded_volumes
from moorings_core.kubernetes.api.version_skew import TooOld
from moorings_core.kubernetes.controllers.volumes.stranded_volumes import StrandedVolumeController
from moorings_core.swaps.storage import forgetting
from moorings_core.volumes.commands import following, verbs
from moorings_core.volumes.commands.former_volumes import forget, former_volumes
from moorings_core.volumes.controllers.moves.preflight import Refused
from moorings_core.volumes.planning.cluster_view import read_view
from moorings_core.volumes.volume_moves import is_former

from .move_scenes import DATA, Scene, on_node


@pytest.fixture
async def scene(api):
    return await Scene(api).create()


async def kept(scene):
    return {volume["metadata"]["name"] for volume in (await scene.client.list(PERSISTENT_VOLUMES)).items if is_former(volume)}


async def test_forget_stays_with_its_claim_or_namespace_and_a_dry_run_changes_nothing(scene, capsys):
    data = await scene.bound("data")
    await scene.former("own", data)
    await scene.former("namesake", {"metadata": data["metadata"] | {"uid": "earlier"}})
    await scene.former("elsewhere", await scene.bound("data", "other"))
    await forgetting.forget(scene.client, None, 1, dry_run=True)
    assert "forget own" in capsys.readouterr().out
    assert await kept(scene) == {"own", "namesake", "elsewhere"}
    await forgetting.forget(scene.client, DATA, 1)
    assert await kept(scene) == {"namesake", "elsewhere"}
    await forgetting.forget(scene.client, None, 1, namespace="default")
    assert await kept(scene) == {"elsewhere"}


async def test_forget_passes_over_a_volume_that_has_gone_since_it_was_listed(scene):
    await scene.former("expired", await scene.bound("data"))
    (listed,) = await former_volumes(scene.client)
    await scene.client.patch(PERSISTENT_VOLUMES, "expired", "", {"metadata": {"finalizers": None}})
    await scene.client.delete(PERSISTENT_VOLUMES, "expired")
    assert await forget(scene.client, listed, 1) == "expired of default/data no longer exists"


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["forget", "--all", "-n", ""], "-n is empty"),
        (["forget", "--all", "-A", "-n", "default"], "-A can't be combined with -n"),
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
    assert stranded_volumes(await Snapshot.read(scene.client)) == []
    await scene.client.delete(NODES, "n2")
    assert [finding.text for finding in stranded_volumes(await Snapshot.read(scene.client))] == [
        "Released on a node that no longer exists: gone"
    ]
    result = StrandedVolumeController().reconcile(("", "gone"), await read_view(scene.client), datetime.now(UTC))
    assert [event.reason for event in result.events] == ["VolumeNodeGone"]
    with pytest.raises(Refused, match="its node no longer exists"):
        await forgetting.forget(scene.client, None, 60)
    assert await kept(scene) == {"gone"}


async def test_no_move_is_created_while_an_agent_is_too_old(scene):
    await scene.bound("data")
    await scene.client.patch(NODES, "n2", "", {"status": {"nodeInfo": {"kubeletVersion": "v1.37.2+moorings.0.4.0"}}}, subresource="status")
    with pytest.raises(TooOld, match="runs on n2"):
        await verbs.move(scene.client, DATA, {}, dry_run=False, wait=False)
    assert not (await scene.client.list(VOLUME_MOVES)).items


async def test_completed_is_not_believed_unless_the_claim_has_the_new_volume(scene):
    move = await scene.move(await scene.bound("data"), {}, phase="Completed", target={"volume": "new"})
    await scene.client.patch(VOLUME_MOVES, "move", "default", {"metadata": {"finalizers": None}})
    with pytest.raises(following.MoveFailed, match="has the volume default-data instead of new"):
        await following.follow(scene.client, [move])


async def test_cancel_has_a_dry_run_and_fails_if_the_move_does_not_end(scene):
    await scene.copying(await scene.bound("data"))
    await verbs.cancel(scene.client, DATA, dry_run=True)
    assert "deletionTimestamp" not in (await scene.client.get(VOLUME_MOVES, "move", "default"))["metadata"]
    with pytest.raises(SwapTimeout, match="has not stopped"):
        await verbs.cancel(scene.client, DATA, timeout=0.05)
