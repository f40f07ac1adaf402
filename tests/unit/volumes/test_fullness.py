"""Data against the room of a new volume: the judgement, the dry run of a VolumeMove that measures, and the progress of several moves."""

import asyncio
from functools import partial

import pytest

from moorings_core.base.component_helpers.volume_matching import size
from moorings_core.client.resources import EVENTS, PERSISTENT_VOLUME_CLAIMS, PODS, VOLUME_MOVES
from moorings_core.ports.volume_traits import Contents
from moorings_core.volumes.commands import following
from moorings_core.volumes.planning import measuring
from moorings_core.volumes.planning.fullness import Fullness, judge
from moorings_csi.room import GIB, MIB, of_file_system
from moorings_testing import until

from .move_scenes import DATA, Scene

EXT4 = partial(of_file_system, "ext4")


def forecast(contents, requested, old=None):
    cramped = judge(DATA, contents, old, EXT4, requested)
    return Fullness([cramped] if cramped else []).forecast("take {size}")


def test_data_that_does_not_fit_is_refused_by_bytes_or_by_inodes():
    assert forecast(Contents(data=50 * MIB, inodes=2), 32 * MIB).refusals == [
        "default/data: its data does not fit: 50.0 MiB of data, and room for 25.3 MiB; take 80Mi"
    ]
    assert forecast(Contents(inodes=70_000), GIB).refusals == [
        "default/data: its data does not fit: 70,000 files, and inodes for 65,526; take 1536Mi"
    ]


def test_above_ninety_percent_is_a_loss_unless_the_volume_is_as_full_today():
    tight = Contents(data=212 * MIB, inodes=2)
    (loss,) = forecast(tight, 256 * MIB).losses
    assert str(loss) == "the free space of default/data (97% full: 212 MiB of data, and room for 219 MiB); take 320Mi"
    assert not forecast(Contents(data=190 * MIB, inodes=2), 256 * MIB).losses
    assert not forecast(tight, 256 * MIB, old=EXT4(256 * MIB)).losses
    assert forecast(tight, 256 * MIB, old=of_file_system("xfs", GIB)).losses


@pytest.mark.parametrize("contents", [Contents(data=GIB), Contents(inodes=120_000), Contents(data=3 << 40, inodes=5_000_000)])
@pytest.mark.parametrize("requested", [1, 100 * MIB, 448 * MIB, 10**9])
def test_the_offered_size_has_room(contents, requested):
    assert judge(DATA, contents, None, EXT4, size(judge(DATA, contents, None, EXT4, requested).larger)) is None


@pytest.fixture
async def scene(api):
    return await Scene(api).create()


async def begun(scene):
    """Return the task that measures the claim `data`, and the name of its dry run."""
    measured = asyncio.create_task(measuring.measure(scene.client, [await scene.bound("data")]))

    async def moves():
        return (await scene.client.list(VOLUME_MOVES)).items

    await until(moves, "the dry run")
    return measured, (await moves())[0]["metadata"]["name"]


@pytest.mark.parametrize(
    ("report", "expected"),
    [
        ({"contents": {"data": 4096, "inodes": 2}}, Contents(data=4096, inodes=2)),
        ({"failed": True, "error": "too many files"}, measuring.Unmeasured("too many files", is_fatal=True)),
    ],
)
async def test_a_dry_run_mounts_only_the_old_volume_and_leaves_nothing(scene, report, expected):
    measured, name = await begun(scene)
    assert (await scene.reconcile(name=name))["source"]["node"] == "n1"
    (mover,) = (await scene.client.list(PODS)).items
    assert [volume["persistentVolumeClaim"]["claimName"] for volume in mover["spec"]["volumes"]] == ["data"]
    await scene.client.patch(VOLUME_MOVES, name, "default", {"status": {"sender": report}}, subresource="status")
    assert (await scene.reconcile(name=name))["phase"] == "Pending"
    await scene.client.delete(PODS, mover["metadata"]["name"], "default", grace=0)
    await scene.step(name)
    assert await measured == {DATA: expected}
    counts = [len((await scene.client.list(kind)).items) for kind in (VOLUME_MOVES, PODS, EVENTS, PERSISTENT_VOLUME_CLAIMS)]
    assert counts == [0, 0, 0, 1]


async def test_the_progress_of_a_move_is_shown_while_an_earlier_one_waits(scene, capsys):
    await scene.move(await scene.bound("first"), {}, "first", phase="Copying", message="waits for pod job to end")
    await scene.move(await scene.bound("second"), {}, "second", phase="Holding", message="holds db-0")
    await scene.move(await scene.bound("third"), {}, "third", phase="Pending", message="waits for the move of default/second")
    lines = []
    async with following.showing_all(scene.client, ""):
        await until(lambda: lines.extend(capsys.readouterr().err.splitlines()) or len(lines) > 1, "both lines")
    assert lines == ["(1/3) default/first: Copying: waits for pod job to end", "(2/3) default/second: Holding: holds db-0"]
