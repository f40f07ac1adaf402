"""Calls to a cloud are made in the order in which they were asked for, and none undoes what was asked for later."""

from __future__ import annotations

import asyncio
import threading

import pytest

from moorings_core.ports.disks import DiskError, DiskInUse, DiskNotFound, DiskQuota, DiskRefused
from moorings_csi import errors
from moorings_csi.disks.operations import Operations, storage_call
from moorings_testing.waiting import until


class Cloud:
    """Notes what it is asked for, and answers when it is told to."""

    def __init__(self):
        self.begun, self.done, self.answers = [], [], threading.Event()

    def call(self, name):
        def work():
            self.begun.append(name)
            assert self.answers.wait(30)
            self.done.append(name)
            return name

        return work


@pytest.fixture
def cloud():
    cloud = Cloud()
    yield cloud
    cloud.answers.set()


class Attachments:
    def __init__(self, cloud):
        self.cloud, self.operations = cloud, Operations()

    def change(self, wanted, disk, machine):
        """Ask for a change, as a call of its own."""
        work = self.cloud.call(f"{wanted} {disk} {machine}")
        return asyncio.create_task(self.operations.run(f"{disk} at {machine}", wanted, work, disk))


@pytest.fixture
def attachments(cloud):
    return Attachments(cloud)


async def given_up(task):
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task


async def test_attach_times_out_the_retry_wins_and_the_old_call_does_not_land_after_a_detach(cloud, attachments):
    first = attachments.change("attach", "d", "m")
    await until(lambda: cloud.begun)
    await given_up(first)
    retry, detach = attachments.change("attach", "d", "m"), attachments.change("detach", "d", "m")
    await asyncio.sleep(0)
    cloud.answers.set()
    assert [await retry, await detach] == ["attach d m", "detach d m"]
    assert cloud.done == ["attach d m", "detach d m"], "the retry has joined the call that was under way"


async def test_detach_in_progress_and_attach_to_another_node(cloud, attachments):
    detach = attachments.change("detach", "d", "m1")
    await until(lambda: cloud.begun)
    attach = attachments.change("attach", "d", "m2")
    for _ in range(10):
        await asyncio.sleep(0)
    assert cloud.begun == ["detach d m1"], "the disk is not free yet"
    cloud.answers.set()
    await asyncio.gather(detach, attach)
    assert cloud.done == ["detach d m1", "attach d m2"]


async def test_fifty_calls_for_one_machine_run_at_once_to_their_end_though_their_callers_have_gone(cloud, attachments):
    waiting = [attachments.change("attach", f"d{n}", "m") for n in range(50)]
    await until(lambda: len(cloud.begun) == 50)
    for task in waiting:
        await given_up(task)
    again = [attachments.change("attach", f"d{n}", "m") for n in range(50)]
    await asyncio.sleep(0)
    cloud.answers.set()
    assert await asyncio.gather(*again) == [f"attach d{n} m" for n in range(50)]
    assert len(cloud.begun) == 50, "every retry has joined its first call"
    assert not attachments.operations._latest
    assert not attachments.operations._locks


async def test_what_has_not_begun_gives_way_to_what_was_asked_for_later(cloud, attachments):
    busy = attachments.change("detach", "d", "m1")
    await until(lambda: cloud.begun)
    attach = attachments.change("attach", "d", "m2")
    await asyncio.sleep(0)
    detach = attachments.change("detach", "d", "m2")
    await asyncio.sleep(0)
    cloud.answers.set()
    with pytest.raises(errors.OperationPending):
        await attach
    await asyncio.gather(busy, detach)
    assert cloud.done == ["detach d m1", "detach d m2"]


async def test_a_disk_may_grow_and_change_at_the_same_time(cloud):
    """EBS allows few modifications a day: what comes together is one."""
    operations = Operations()
    tasks = [asyncio.create_task(operations.run(f"{what} of d", 1, cloud.call(what))) for what in ("size", "parameters")]
    await until(lambda: len(cloud.begun) == 2)
    cloud.answers.set()
    await asyncio.gather(*tasks)


@pytest.mark.parametrize(
    ("raised", "told"),
    [
        (DiskNotFound, errors.NoSuchVolume),
        (DiskInUse, errors.FailedPrecondition),
        (DiskRefused, errors.InvalidRequest),
        (DiskQuota, errors.PoolFull),
        (type("Throttled", (DiskError,), {}), errors.Unavailable),
    ],
)
async def test_errors_of_the_cloud_are_those_of_the_specification(raised, told):
    def work():
        raise raised("as asked")

    with pytest.raises(told, match="as asked"):
        await storage_call(work)
