"""`encrypted: true` on each kind of block device, with the real cryptsetup."""

import os
import shutil
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from moorings_core.clusters.uninstall import devices
from moorings_core.kernel import block_devices, device_mapper, mounts
from moorings_csi import luks
from moorings_csi.disks import disk_filesystem, noise
from moorings_csi.errors import FailedPrecondition
from moorings_csi.failpoints import LUKS_POINTS
from tests.e2e.storage.volume import from_snapshot, from_volume
from tests.vm.packages import run

from .host import ENCRYPTED, MIB, PASSPHRASE, SECRETS, THIN, content_of, killed_at, mappings, refused, volume, write

PLAINTEXT = b"nobody may read this on the disk"


def backing_device():
    (name,) = (name for name in mappings() if name.startswith("moorings-luks-"))
    (number,) = device_mapper.lower_devices(device_mapper.find(name))
    return block_devices.of_number(number)


def is_closed():
    return not any(name.startswith("moorings-luks-") for name in mappings())


async def start(backend, host, drivers):
    if backend == "lvm":
        host.make_group()
        return await drivers("lvm", f"volumeGroup={host.group}")
    return await drivers(backend)


async def up(encrypted):
    await encrypted.create()
    await encrypted.attach()
    await encrypted.stage()
    return await encrypted.publish()


@pytest.mark.parametrize("backend", ["image", "lvm", "files"])
async def test_the_disk_holds_no_plaintext_and_a_wrong_key_changes_nothing(host, drivers, backend):
    driver = await start(backend, host, drivers)
    encrypted = volume(driver, size=32 * MIB, **ENCRYPTED)
    write(await up(encrypted) / "a telling name", PLAINTEXT * 4096)
    device = backing_device()
    with device.open("rb"):  # keeps a loop device attached
        await encrypted.unpublish()
        await encrypted.unstage()
        stored = content_of(device)
    assert is_closed()
    assert stored.startswith(b"LUKS\xba\xbe\0\2")
    assert not any(text in stored for text in (PLAINTEXT, b"a telling name", b"lost+found", PASSPHRASE.encode()))
    assert not any(PASSPHRASE.encode() in file.read_bytes() for file in (driver.root / "pool").rglob("*.json"))
    for secrets, code, cause in (
        ({"encryptionPassphrase": "another"}, "FAILED_PRECONDITION", "wrong key"),
        ({"key": PASSPHRASE}, "INVALID_ARGUMENT", "no key encryptionPassphrase"),
        ({}, "INVALID_ARGUMENT", "node-stage-secret-name"),
    ):
        encrypted.secrets = secrets
        async with refused(code, cause):
            await encrypted.stage()
    assert content_of(device) == stored
    encrypted.secrets = {"encryptionPassphrase": f"{PASSPHRASE}\r\n"}
    assert (await up(encrypted) / "a telling name").read_bytes() == PLAINTEXT * 4096
    await encrypted.expand(96 * MIB)
    assert shutil.disk_usage(encrypted.target).total > 64 * MIB
    await encrypted.unpublish()
    await encrypted.unstage()
    await encrypted.detach()
    await encrypted.delete()
    assert is_closed()


@pytest.mark.parametrize("backend", ["image", "lvm"])
async def test_a_raw_device_has_the_size_of_its_claim_and_grows_in_use(host, drivers, backend):
    raw = volume(await start(backend, host, drivers), size=8 * MIB, block=True, **ENCRYPTED)
    device = await up(raw)
    assert block_devices.size(device) == (await raw.create()).capacity_bytes == 8 * MIB
    write(device, PLAINTEXT)
    with device.open("rb"):
        await raw.expand(12 * MIB)
    assert block_devices.size(device) == 12 * MIB
    assert content_of(device).startswith(PLAINTEXT)
    assert PLAINTEXT not in content_of(backing_device())


@pytest.mark.parametrize("kind", [{}, ENCRYPTED], ids=["plain", "encrypted"])
async def test_deleting_a_mounted_volume_is_refused_at_once(host, drivers, kind):
    """The call holds the volume's lock. If it waited, its retries would keep the node from unmounting the volume."""
    mounted = volume(await start("lvm", host, drivers), size=32 * MIB, **kind)
    await mounted.create()
    await mounted.stage()
    begun = time.monotonic()
    async with refused("FAILED_PRECONDITION", "is in use"):
        await mounted.delete()
    assert time.monotonic() - begun < device_mapper.BUSY_SECONDS
    await mounted.unstage()
    await mounted.delete()


@pytest.mark.parametrize(("backend", "kind"), [("lvm", THIN), ("lvm", {}), ("image-xfs", {})], ids=["thin", "thick", "image"])
async def test_snapshots_and_clones_are_consistent_and_stay_encrypted(host, drivers, backend, kind):
    driver = await start(backend, host, drivers)
    source = volume(driver, fs_type="ext4", **ENCRYPTED, **kind)
    file = await source.up() / "file"
    file.write_text("old, and not synced")
    await killed_at(driver, "snapshot.quiet", lambda: source.snapshot("taken"))
    run("timeout", "-s", "KILL", "60", "touch", source.target / "thawed")
    taken = await source.snapshot("taken")
    assert taken.size_bytes == source.size
    file.write_text("new")
    restored = volume(driver, "restored", taken.size_bytes, source=from_snapshot(taken.snapshot_id), **ENCRYPTED, **kind)
    clone = volume(driver, "clone", 32 * MIB, source=from_volume(source.id), **ENCRYPTED, **kind)
    assert (await restored.up() / "file").read_text() == "old, and not synced"
    assert (await clone.up() / "file").read_text() == "new"
    assert shutil.disk_usage(clone.target).total > 20 * MIB
    async with refused("INVALID_ARGUMENT", "is encrypted and the StorageClass is not"):
        await volume(driver, "plain", source=from_volume(source.id), **kind).create()


async def test_a_format_that_is_interrupted_at_any_step_is_finished_and_never_repeated(lvm_installed, drivers):
    driver = await drivers("image")
    encrypted = volume(driver, **ENCRYPTED)
    await encrypted.create()
    for point in (*LUKS_POINTS, "format.made"):
        await killed_at(driver, point, encrypted.stage)
    write(await encrypted.up() / "file", b"kept")
    await encrypted.unpublish()
    await encrypted.unstage()
    await killed_at(driver, "luks.opened", encrypted.stage)
    assert (await encrypted.up() / "file").read_text() == "kept"
    await encrypted.down()
    assert is_closed()
    assert (driver.root / "pool/meta/format").read_text() == "2\n"


def test_the_default_is_argon2id_and_cryptsetup_opens_the_volume_by_hand(host, monkeypatch):
    device = host.disk(32 * MIB)
    commands = []
    monkeypatch.setattr(luks, "tied", lambda command: commands.append(command) or command)
    with luks.unlocked(device, "by hand", SECRETS, "argon2id", discard=False) as plaintext:
        write(plaintext, PLAINTEXT)
    luks.close("by hand")
    assert commands
    assert PASSPHRASE not in str(commands)
    dump = " ".join(run("cryptsetup", "luksDump", device).split())
    assert all(words in dump for words in ("Version: 2", "PBKDF: argon2id", "Memory: 65536", "aes-xts-plain64", "Key: 512 bits"))
    run("cryptsetup", "open", device, "by-hand", input=f"{PASSPHRASE}\n")
    assert content_of(Path("/dev/mapper/by-hand")).startswith(PLAINTEXT)


@pytest.mark.parametrize("offset", [0, 5 * MIB, 16 * MIB])
def test_a_device_with_data_and_no_header_is_not_formatted(host, offset):
    device = host.disk(32 * MIB)
    write(device, os.urandom(512), offset)
    before = content_of(device)
    with pytest.raises(FailedPrecondition, match="refusing to overwrite"), luks.unlocked(device, "x", SECRETS, "minimal", discard=False):
        pass
    assert content_of(device) == before


@pytest.mark.slow
def test_a_disk_with_noise_is_not_formatted_again_after_its_header_became_noise(host):
    device = host.disk(48 * MIB)
    write(device, os.urandom(48 * MIB), 0)

    def stage():
        noise.clear_if_unused(device, "disk", {noise.CREATED_WITH_NOISE: "disk"})
        with luks.unlocked(device, "disk", SECRETS, "minimal", discard=False) as plaintext:
            disk_filesystem.prepare(plaintext, "ext4", "disk")
        luks.close("disk")

    stage()
    for damaged in (4096, 20 * MIB):
        write(device, os.urandom(damaged), 0)
        before = content_of(device)
        with pytest.raises(FailedPrecondition, match="refusing to overwrite"):
            stage()
        assert content_of(device) == before


@pytest.mark.parametrize("is_block", [False, True])
def test_uninstall_closes_volumes_on_disks_that_are_not_the_agents(host, tmp_path, is_block):
    staged, published = tmp_path / "plugins/staged", tmp_path / "pods/published"
    staged.mkdir(parents=True)
    published.parent.mkdir()
    with luks.unlocked(host.disk(64 * MIB), "node/disk", SECRETS, "minimal", discard=False) as plaintext:
        if is_block:
            published.touch()
        else:
            published.mkdir()
            run("mkfs.ext4", "-q", plaintext)
            run("mount", plaintext, staged)
        mounts.bind(plaintext if is_block else staged, published)
    for removal in devices.unmount_volumes(SimpleNamespace(root=tmp_path, kubelet=tmp_path)):
        removal.apply()
    run("udevadm", "settle")
    deadline = time.monotonic() + 30
    while not is_closed():  # the kernel removes it in a worker
        assert time.monotonic() < deadline, mappings()
        time.sleep(0.1)
