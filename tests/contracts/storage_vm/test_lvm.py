"""The backend lvm as `moorings csi`, with the real lvm2 and udev."""

import asyncio
import os
import shutil

import pytest

from moorings_core.base import problems
from moorings_core.kernel import loop_devices
from moorings_csi.lvm import monitor
from moorings_csi.lvm.pool import LvmPool
from moorings_testing.waiting import until
from tests.e2e.storage.volume import from_snapshot, from_volume
from tests.vm.packages import run

from .host import MIB, THIN, content_of, killed_at, refused, volume, write


async def capacity(driver, **parameters):
    return (await driver.call("GetCapacity", parameters=parameters)).available_capacity


async def test_only_blank_devices_are_initialized(host, drivers, tmp_path):
    blank, second, filesystem, table, start, middle, foreign, busy = (host.disk(64 * MIB) for _ in range(8))
    run("mkfs.ext4", "-q", filesystem)
    write(table, bytes.fromhex("00202100830000000008000000080000").ljust(64, b"\0") + b"\x55\xaa", 446)
    write(start, b"x", 3 * MIB)
    write(middle, b"x" * 2 * MIB, 30 * MIB)
    run("pvcreate", foreign)
    used = [filesystem, table, start, middle, foreign, busy]
    before = [content_of(device) for device in used]
    holder = os.open(busy, os.O_RDONLY | os.O_EXCL)
    with pytest.raises(AssertionError, match="ended with -9"):
        await drivers("lvm", f"volumeGroup={host.group}", f"devices={blank}", crash_at="lvm.initialized")
    groups = LvmPool(tmp_path, {"volumeGroup": host.group, "devices": [*map(str, (*used, blank, second)), "/dev/absent"]})._groups
    refusals = groups.add_devices()
    groups.close()
    os.close(holder)
    causes = ["holds ext4", "holds dos", "unknown kind", "unknown kind", "holds LVM2_member", "in use", "no such block device"]
    assert all(cause in refusal for cause, refusal in zip(causes, refusals, strict=True)), refusals
    assert [content_of(device) for device in used] == before
    assert sorted(run("vgs", "--noheadings", "--options", "pv_name", host.group).split()) == sorted(map(str, (blank, second)))


@pytest.mark.parametrize("kind", [{}, THIN], ids=["thick", "thin"])
async def test_new_and_added_extents_show_nothing_of_earlier_volumes_and_others_volumes_stay(host, drivers, kind):
    disk = host.make_group(96 * MIB)
    run("lvcreate", "--size", "4m", "--name", "others", host.group)
    write(f"/dev/{host.group}/others", b"not ours")
    write(disk, b"deleted!" * (88 * MIB // 8), 5 * MIB)
    driver = await drivers("lvm", f"volumeGroup={host.group}")
    raw = volume(driver, size=7 * MIB, block=True, **kind)
    assert (await raw.create()).capacity_bytes == 8 * MIB
    device = await raw.up()
    write(device, b"mine", MIB)
    await killed_at(driver, "expand.data" if kind else "lvm.zeroed", lambda: raw.expand(24 * MIB))
    await raw.expand(24 * MIB)
    write(device, b"more", 20 * MIB)
    assert content_of(device) == (bytes(MIB) + b"mine").ljust(20 * MIB, b"\0") + b"more".ljust(4 * MIB, b"\0")
    with device.open("rb"):
        async with refused("FAILED_PRECONDITION", "in use"):
            await raw.delete()
    await raw.down()
    assert set(host.logical_volumes()) - {"moorings_thin"} == {"others"}
    assert content_of(f"/dev/{host.group}/others").startswith(b"not ours")


async def test_copies_outlive_their_source_also_in_another_group_and_kind_when_the_driver_is_killed(host, drivers):
    host.make_group()
    other = f"{host.group}-2"
    host.make_group(name=other)
    driver = await drivers("lvm", f"volumeGroup={host.group}")
    source = volume(driver)
    await killed_at(driver, "lvm.allocated", source.create)
    write(await source.up() / "file", b"old")
    await killed_at(driver, "lvm.temporary", lambda: source.snapshot("taken"))
    taken = await source.snapshot("taken")
    (source.target / "file").write_text("new, and not synced")
    clone = volume(driver, "clone", 32 * MIB, source=from_volume(source.id), volumeGroup=other, **THIN)
    await killed_at(driver, "lvm.temporary", clone.create)
    assert len(host.logical_volumes()) == 2
    assert (await clone.up() / "file").read_text() == "new, and not synced"
    assert shutil.disk_usage(clone.target).total > 20 * MIB
    await source.down()
    restored = volume(driver, "restored", taken.size_bytes, source=from_snapshot(taken.snapshot_id))
    await killed_at(driver, "lvm.filled", restored.create)
    assert (await restored.up() / "file").read_text() == "old"
    await restored.down()
    await clone.down()
    await driver.call("DeleteSnapshot", snapshot_id=taken.snapshot_id)
    assert (host.logical_volumes(), host.logical_volumes(other), driver.stored()) == ([], ["moorings_thin"], [])


async def test_a_full_or_missing_group_refuses_with_the_cause(host, drivers):
    host.make_group(65 * MIB)
    driver = await drivers("lvm", f"volumeGroup={host.group}")
    assert (await capacity(driver), await capacity(driver, volumeGroup="absent")) == (64 * MIB, 0)
    async with refused("RESOURCE_EXHAUSTED", "no volume group absent"):
        await volume(driver, volumeGroup="absent").create()
    async with refused("INVALID_ARGUMENT", "volumeGroup"):
        await volume(driver, volumeGroup="--force").create()
    async with refused("RESOURCE_EXHAUSTED", "insufficient free space"):
        await volume(driver, size=68 * MIB).create()
    fitting = volume(driver, size=8 * MIB, block=True)
    await fitting.create()
    async with refused("RESOURCE_EXHAUSTED", "insufficient free space"):
        await fitting.expand_controller(128 * MIB)
    assert await capacity(driver) == 56 * MIB


async def test_a_thin_pool_that_fills_up_warns_and_then_refuses_until_it_is_extended(host, drivers, tmp_path, monkeypatch):
    host.make_group()
    run("lvcreate", "--thin", "--size", "40m", f"{host.group}/pool")
    kind = {"thinPool": "pool", **THIN}
    driver = await drivers("lvm", f"volumeGroup={host.group}")
    first = volume(driver, size=100 * MIB, block=True, **kind)
    device = await first.up()
    assert await capacity(driver, **kind) == 60 * MIB
    monkeypatch.setattr(monitor, "LONGEST_INTERVAL_SECONDS", 1)
    pool = LvmPool(tmp_path, {"volumeGroup": host.group})
    pool.locate(kind, thin=True)
    write(device, b"x" * 33 * MIB)
    watching = asyncio.create_task(pool.monitor())
    try:
        await until(lambda: "over 80 % of its data space" in problems.current().get("lvm", ""), "the warning", timeout=120)
    finally:
        watching.cancel()
        await asyncio.wait([watching])
        pool.close()
    assert "lvm" not in problems.current()
    write(device, b"x" * 37 * MIB)
    assert await capacity(driver, **kind) == 0
    second = volume(driver, "second", **kind)
    async with refused("RESOURCE_EXHAUSTED", f"lvextend --size +SIZE {host.group}/pool"):
        await second.create()

    async def is_abnormal():
        return "takes no new volumes" in (await first.stats()).volume_condition.message

    await until(is_abnormal, "the volume's condition", timeout=180)
    await volume(driver, "thick", 4 * MIB).create()
    run("lvextend", "--size", "+40m", f"{host.group}/pool")
    await second.create()
    run("lvchange", "--zero", "n", f"{host.group}/pool")
    async with refused("RESOURCE_EXHAUSTED", "does not zero"):
        await volume(driver, "third", **kind).create()


async def test_volumes_are_back_after_a_reboot_or_a_command_that_left_them_suspended(host, drivers):
    host.make_group()
    driver = await drivers("lvm", f"volumeGroup={host.group}")
    kept = volume(driver, **THIN)
    write(await kept.up() / "file", b"kept")
    await driver.stop()
    run("dmsetup", "suspend", f"/dev/{host.group}/{min(host.logical_volumes())}")
    await driver.start()
    run("timeout", "-s", "KILL", "60", "touch", kept.target / "other")
    await kept.unpublish()
    await kept.unstage()
    await driver.stop()
    run("vgchange", "--activate", "n", host.group)
    await driver.start()
    assert (await kept.up() / "file").read_text() == "kept"


async def test_a_labs_node_uses_neither_the_machines_group_nor_its_devices(host, tmp_path, monkeypatch):
    host.make_group()
    blank = host.disk(16 * MIB)
    monkeypatch.setenv("MOORINGS_LAB_NODE", "node-1")
    pool = LvmPool(tmp_path, {"volumeGroup": host.group, "devices": [str(blank)], "poolSize": "1Gi"})
    pool.probe()
    assert pool.available(pool.locate({}, thin=False)) == 1020 * MIB
    pool.close()
    (file,) = (tmp_path / "volumes").iterdir()
    loop_devices.detach(loop_devices.identity(file))
    assert content_of(blank) == bytes(16 * MIB)
