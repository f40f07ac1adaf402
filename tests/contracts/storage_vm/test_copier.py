"""The copier of volume moves with lvm, LUKS and NFS as source and target, and the release of a lab node's devices."""

import os
from contextlib import closing
from itertools import pairwise

from moorings_core.volumes.copier.rounds import Copy
from moorings_core.volumes.copier.target import LocalTarget
from moorings_csi import luks
from moorings_csi.lvm.pool import LvmPool
from moorings_csi.records import VolumeRecord
from moorings_labs.host import volume_loops
from tests.vm.packages import run

from .host import ENCRYPTED, MIB, SECRETS, content_of, mappings, volume, write


def copy(source, target, change):
    with closing(Copy(LocalTarget(str(target)))) as copier:
        copier.round(str(source))
        change(source)
        copier.round(str(source), is_final=True, reads_all=False)


async def test_files_move_from_lvm_to_nfs_to_an_encrypted_volume_and_a_device_to_an_encrypted_one(host, export, drivers):
    host.make_group()
    lvm = await drivers("lvm", f"volumeGroup={host.group}")
    shared = volume(await drivers("nfs"), "moved", server="127.0.0.1", path="/")
    places = [await made.up() for made in (volume(lvm, "plain"), shared, volume(lvm, "encrypted", **ENCRYPTED))]
    content = bytearray(os.urandom(3 * MIB))
    write(places[0] / "file", content)
    os.chown(places[0] / "file", 999, 998)
    os.setxattr(places[0] / "file", "user.key", b"value")
    for number, (source, target) in enumerate(pairwise(places), 1):
        copy(source, target, lambda place, offset=number * MIB: write(place / "file", b"late", offset))
        content[number * MIB : number * MIB + 4] = b"late"
    file = places[-1] / "file"
    assert (file.read_bytes() == content, file.stat().st_uid, os.getxattr(file, "user.key")) == (True, 999, b"value")
    await shared.down()

    source = await volume(lvm, "raw", 4 * MIB, block=True).up()
    target = await volume(lvm, "encrypted raw", 4 * MIB, block=True, **ENCRYPTED).up()
    copy(source, target, lambda device: write(device, b"late", 2 * MIB))
    assert content_of(target) == (bytes(2 * MIB) + b"late").ljust(4 * MIB, b"\0")


def test_a_lab_node_without_udev_gets_thin_encrypted_volumes_and_leaves_no_device(lvm_installed, tmp_path, monkeypatch):
    monkeypatch.setenv("MOORINGS_LAB_NODE", "node-1")
    monkeypatch.setenv("DM_DISABLE_UDEV", "1")  # as in a node's IPC namespace
    before = mappings()
    root = tmp_path / "agent/volumes/lvm"
    root.mkdir(parents=True)
    with closing(LvmPool(root, {"poolSize": "512Mi"})) as pool:
        pool.probe()
        record = VolumeRecord("vol-1", "one", 32 * MIB, "", True, "", f"vol-1-{'0' * 36}", location=pool.locate({}, thin=True))
        pool.create(record, None)
        with luks.unlocked(pool.attach(record), record.data, SECRETS, "minimal", discard=True) as device:
            write(device, b"data")
    volume_loops.release(tmp_path)
    run("udevadm", "settle")
    assert mappings() == before
    assert str(root) not in run("losetup", "--list")
