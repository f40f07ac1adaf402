"""The backend nfs as `moorings csi`, with the kernel's client and server."""

import asyncio
import os

import pytest

from moorings_core.kernel import remote_mounts
from tests.e2e.storage.driver_process import Mode, mount_capability
from tests.vm import nfs_server
from tests.vm.packages import run

from .host import refused, volume

SERVER = {"server": "127.0.0.1", "path": "/"}
SQUASHED = {"server": "127.0.0.1", "path": "/squashed/"}


def shared(driver, name="data", **parameters):
    made = volume(driver, name, **parameters)
    made.capability = mount_capability(mode=Mode.MULTI_NODE_MULTI_WRITER)
    return made


def as_user(user, directory, script):
    run("setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups", "sh", "-ec", script, cwd=directory)


async def test_nodes_share_a_volume_under_root_squash_and_deletion_removes_all_of_it_and_nothing_else(export, drivers):
    one = shared(await drivers("nfs"), **SQUASHED)
    other = shared(await drivers("nfs"), **SQUASHED)
    outside = nfs_server.SQUASHED / "outside"
    outside.mkdir()
    (outside / "file").write_text("kept")
    as_user(1000, await one.up(), "echo hello > file; mkdir -p private/closed; touch private/closed/file; chmod 0 private/closed")
    await other.create()
    await other.stage()
    assert (await other.publish(readonly=True) / "file").read_text() == "hello\n"
    with pytest.raises(OSError, match="Read-only"):
        (other.target / "file").write_text("no")
    as_user(1001, one.target, f"ln -s ../../outside relative; ln -s {outside} absolute; mkdir -m 700 own; ln -s ../../../outside own/link")
    assert (await one.stats()).usage[0].total > 0
    await other.unpublish()
    await other.unstage()
    await one.down()
    assert (sorted(os.listdir(nfs_server.SQUASHED)), (outside / "file").read_text()) == ([".moorings", "outside"], "kept")
    (outside / "file").unlink()
    outside.rmdir()


async def test_refusals_name_their_cause_and_foreign_directories_stay(export, drivers):
    driver = await drivers("nfs")
    (nfs_server.SQUASHED / "roots").mkdir()
    async with refused("FAILED_PRECONDITION", "root_squash"):
        await shared(driver, server="127.0.0.1", path="/squashed/roots").create()
    (nfs_server.SQUASHED / "roots").rmdir()
    async with refused("FAILED_PRECONDITION", "No such file or directory"):
        await shared(driver, server="127.0.0.1", path="/absent").create()
    foreign = export / f"vol-{'0' * 32}"
    (foreign / "data").mkdir(parents=True)
    async with refused("FAILED_PRECONDITION", "moorings did not create it"):
        await driver.call("DeleteVolume", volume_id=f"127.0.0.1:/{foreign.name}")
    (foreign / "data").rmdir()
    foreign.rmdir()


async def test_an_unreachable_server_holds_up_only_its_own_volumes(export, drivers):
    driver = await drivers("nfs")
    mounted = shared(driver, **SERVER)

    async def create_in_vain():
        async with refused("UNAVAILABLE", "NFS export 127.0.0.2:/"):
            await shared(driver, "waiting", server="127.0.0.2", path="/").create()

    with nfs_server.unreachable("127.0.0.2"):  # before any mount: the client would know both addresses as one server
        waiting = asyncio.create_task(create_in_vain())
        (await mounted.up() / "file").write_text("works")
        await waiting
    with nfs_server.unreachable("127.0.0.1"):
        condition = (await mounted.stats()).volume_condition
        assert (condition.abnormal, "no answer" in condition.message) == (True, True)
        await mounted.unpublish()
        await mounted.unstage()
        assert not remote_mounts.below(driver.root)
