"""The records of encrypted volumes, and those on LVM, NFS and Ceph, open."""

import os
from contextlib import closing
from types import SimpleNamespace

import pytest
from tests.stored_data.copies import opens

from moorings_csi.ceph.mappings import Mappings
from moorings_csi.ceph.storage_daemon import DaemonMapping
from moorings_csi.ceph.volumes import Record, parse_id
from moorings_csi.image_pool import ImagePool
from moorings_csi.ledger import Ledger
from moorings_csi.lvm import descriptions, logical_volumes
from moorings_csi.lvm.volume_group import LogicalVolume
from moorings_csi.nfs import directories

MIB = 1 << 20
CLAIM = {"state": "current", "namespace": "shop", "claim": "orders"}


def only_volume(root):
    with closing(Ledger(root, ImagePool(root))) as ledger:
        [volume] = ledger.volumes
    return volume


@opens("encrypted-pool")
def test_an_encrypted_volume(stored):
    volume = only_volume(stored.path)
    assert (volume.state, volume.encryption, volume.capacity) == ("ready", "argon2id", MIB)
    assert (stored.path / "volumes" / volume.data).stat().st_size == volume.size == 17 * MIB


@pytest.fixture
def logical_volume(stored):
    described = stored.json("logical-volume.json")
    return LogicalVolume(described["name"], 64 * MIB, "-wi-a-----", frozenset(described["tags"]))


@opens("lvm")
def test_a_record_finds_its_logical_volume(stored, logical_volume):
    record = only_volume(stored.path)
    group = SimpleNamespace(volumes=lambda: {logical_volume.name: logical_volume}, path=str)
    assert (record.location, record.fs_type, record.capacity) == ("data", "xfs", 64 * MIB)
    assert logical_volumes.find(group, record) is logical_volume
    assert descriptions.volume_id(logical_volume) == record.id


@opens("lvm", since="0.4.0")
def test_a_logical_volume_knows_its_claim(logical_volume):
    assert descriptions.claim_of(logical_volume) == CLAIM


@opens("nfs")
def test_a_volume_on_an_export(stored):
    export = os.open(stored.path, os.O_RDONLY)
    try:
        [volume] = directories.scan(export)
    finally:
        os.close(export)
    assert (volume["directory"], volume["size"]) == ("pvc-orders", 64 * MIB)
    assert volume["claim"] == (CLAIM if stored.since("0.4.0") else {})
    assert stored.text(f"pvc-orders/{directories.DATA}/word") == "orders\n"


def image_of(stored):
    return parse_id(stored.json("persistent-volume.json")["spec"]["csi"]["volumeHandle"])


@opens("ceph")
def test_the_record_of_a_ceph_image(stored):
    image = image_of(stored)
    record = Record.decode(stored.text("record"), image)
    assert image.is_own("volume")
    assert (record.size, record.source) == (32 * MIB, "")


@opens("ceph")
def test_the_note_of_a_mapped_ceph_image(stored):
    image = image_of(stored)
    [notes] = (stored.path / "agent").iterdir()
    assert Mappings.listed(notes) == [("node-1", image)]
    mappings = Mappings(notes, "node-1", "auto")
    [note] = notes.iterdir()
    note.rename(mappings._file(image, ".json"))  # its name depends on the path of its directory
    assert isinstance(mappings.find(image), DaemonMapping)
