"""LVM, LUKS and NFS beside what else happens on hosts: guests with LVM of their own, disks that change names, servers that are restored."""

import pytest

from moorings_core.kernel import loop_devices
from moorings_csi import luks, udev_rule
from moorings_csi.lvm import physical_volumes
from moorings_csi.lvm.volume_group import VolumeGroup
from tests.vm import nfs_server
from tests.vm.packages import run

from .host import MIB, SECRETS, content_of, mappings, refused, volume, write


@pytest.fixture
def group(host, tmp_path):
    with (tmp_path / "lock").open("a+b") as lock_file:
        yield VolumeGroup(host.group, lock_file)


def guest_disk(host, group_name):
    """Return the content of a disk on which a guest has made a volume group, unseen by the host."""
    disk = host.disk(12 * MIB)
    private = ("--devices", disk, "--config", "backup{backup=0 archive=0}")
    run("udevadm", "settle")
    run("udevadm", "control", "--stop-exec-queue")  # udev would activate the group on this disk
    try:
        run("vgcreate", *private, group_name, disk)
        run("lvcreate", *private, "--activate", "n", "--zero", "n", "--size", "4m", "--name", "root", group_name)
        content = content_of(disk)
        write(disk, bytes(len(content)))
    finally:
        run("udevadm", "control", "--start-exec-queue")
    run("udevadm", "settle")
    assert f"{group_name}-root" not in mappings()
    return content


def unlock(disk):
    with luks.unlocked(disk, "raw", SECRETS, "minimal", discard=False) as plaintext:
        run("udevadm", "settle")
        return plaintext


def test_the_host_does_not_activate_a_group_inside_an_encrypted_volume(host, monkeypatch):
    content = guest_disk(host, "guest")
    disk = host.disk(28 * MIB)
    write(unlock(disk), content)
    luks.close("raw")
    unlock(disk)
    assert "guest-root" not in mappings()
    luks.close("raw")
    udev_rule.FILE.unlink()
    run("udevadm", "control", "--reload")
    monkeypatch.setattr(udev_rule, "install", lambda: None)
    unlock(disk)
    assert "guest-root" in mappings(), "without the rule the host activates it"


def test_a_group_of_the_same_name_inside_an_encrypted_volume_blocks_nothing(host, group):
    content = guest_disk(host, host.group)
    host.make_group(65 * MIB)
    write(unlock(host.disk(28 * MIB)), content)
    run("udevadm", "settle")
    with pytest.raises(AssertionError, match="Multiple VGs found"):
        run("lvs", "--nohints", host.group)
    group.run("lvcreate", "--yes", "--size", "4m", "--name", "ours", host.group)
    assert (list(group.volumes()), group.space().free) == (["ours"], 60 * MIB)


def test_a_blank_disk_that_has_taken_a_members_name_is_left_alone(host, group):
    member = host.disk(16 * MIB)
    spare = host.disk(16 * MIB)
    assert physical_volumes.add(group, [member]) == []
    (refusal,) = physical_volumes.add(group, [spare])
    assert f"has {member}, which is not listed" in refusal
    loop_devices.detach(loop_devices.identity(host.files.pop(member)))
    run("udevadm", "settle")
    (refusal,) = physical_volumes.add(group, [spare])
    assert "its disks are missing" in refusal
    assert content_of(spare) == bytes(16 * MIB)


async def test_an_export_that_loses_its_disk_and_is_restored(export, drivers):
    shared = volume(await drivers("nfs"), server="127.0.0.1", path="/squashed")
    await shared.up()
    directory = nfs_server.SQUASHED / shared.id.rpartition("/")[2]
    run("sh", "-ec", "mv data old; mkdir -m 777 data; echo restored > data/file; rm -r old", cwd=directory)
    await shared.stage()
    second = await shared.publish(shared.target.with_name("second"))
    assert (second / "file").read_text() == "restored\n"
    await shared.unpublish(second)
    await shared.unpublish()
    await shared.unstage()
    (export / "unmounted").mkdir()
    async with refused("FAILED_PRECONDITION", "disk is mounted"):
        await shared.driver.call("DeleteVolume", volume_id=f"127.0.0.1:/unmounted/{directory.name}")
    (export / "unmounted").rmdir()
    await shared.delete()
    assert not directory.exists()
