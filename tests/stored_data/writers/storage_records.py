"""Calls the functions with which the release's drivers record volumes that need an NFS server, LVM or dm-crypt."""

import itertools
import os
from contextlib import nullcontext
from types import SimpleNamespace
from unittest import mock

from moorings_csi import luks
from moorings_csi.image_pool import ImagePool
from moorings_csi.ledger import Ledger
from moorings_csi.lvm import logical_volumes
from moorings_csi.nfs import directories
from moorings_csi.pool import VolumeRequest
from moorings_csi.records import VolumeRecord
from moorings_csi.volumes import Volumes

from .common import OUTPUT, SCRATCH, copy, module, place, save_json, since

MIB = 1 << 20
CLAIM = {"state": "current", "namespace": "shop", "claim": "orders"}


class RecordingGroup:
    """Stands in for a volume group with one logical volume, and notes the name and the tags that LVM is told to give it."""

    name = "data"
    locked = nullcontext

    def __init__(self) -> None:
        self.volume = SimpleNamespace(name="", tags=[])

    def run(self, *words: str) -> None:
        """Take `lvcreate` or `lvchange`."""
        arguments = [part for word in words for part in (word.split("=", 1) if word.startswith("--") else [word])]
        for option, value in itertools.pairwise(arguments):
            if option == "--name":
                self.volume.name = value
            elif option == "--addtag":
                self.volume.tags.append(value)

    def volumes(self) -> dict[str, SimpleNamespace]:
        """Return the logical volumes by name."""
        return {self.volume.name: self.volume}

    def path(self, name: str) -> str:
        """Return how LVM's commands name a logical volume."""
        return f"{self.name}/{name}"


def write_lvm() -> None:
    """Write the journal's record of a logical volume, and its name and tags."""
    data = "vol-orders-0d4f6c1e-52a7-4f3b-8c19-7e6a5b4c3d2f"
    record = VolumeRecord("vol-orders", "pvc-orders", 64 * MIB, "xfs", False, "", data, state="ready", location="data")
    root = SCRATCH / "lvm"
    Ledger(root, ImagePool(root)).volumes.put(record)
    group = RecordingGroup()
    logical_volumes.allocate(group, record, "")
    if since("0.4.0"):
        module("moorings_csi.lvm.descriptions").describe(group, record, CLAIM)
    copy(root, "lvm", "meta/**/*")
    save_json("lvm/logical-volume.json", vars(group.volume))


def write_nfs() -> None:
    """Write a volume's directory, as on a mounted export."""
    place("nfs").mkdir()
    export = os.open(OUTPUT / "nfs", os.O_RDONLY)
    directories.create(export, "pvc-orders", 64 * MIB)
    if since("0.4.0"):
        directories.amend(export, "pvc-orders", {"claim": CLAIM})
    place("nfs/pvc-orders/data/word").write_text("orders\n")


def write_encrypted_pool() -> None:
    """Write a pool with an encrypted volume that no pod has used. It has no LUKS header yet, so the kernel needs no dm-crypt."""
    root = OUTPUT / "encrypted-pool"
    pool = ImagePool(root)
    with mock.patch.object(luks, "problem", return_value=""):
        Volumes(Ledger(root, pool), pool.probe()).create(VolumeRequest("pvc-orders", MIB, 0, block=True, encryption="argon2id"))


write_lvm()
write_nfs()
write_encrypted_pool()
