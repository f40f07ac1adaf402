"""Calls the functions with which the release's driver keeps volumes in CephFS. A plain directory stands in for the file system."""

import json
import os
import shutil
from contextlib import nullcontext
from pathlib import Path
from types import SimpleNamespace
from unittest import mock

from moorings_csi.ceph.directories import Directories
from moorings_csi.ceph.volumes import NewVolume, new_id

from .common import OUTPUT, save_json, since

ROOT = OUTPUT / "cephfs/volumes"
MIB = 1 << 20
CLAIM = {"state": "current", "namespace": "shop", "claim": "orders"}
SNAPSHOT = "snapshot-7b1e2c3d-4f5a-4b6c-8d7e-9f0a1b2c3d4e"
attributes: dict[str, dict[str, str]] = {}
"""The extended attributes by directory. Only CephFS takes those named `ceph.*`, and git keeps none"""


def set_attribute(path: Path, name: str, value: bytes) -> None:
    """Stand in for `os.setxattr`."""
    attributes.setdefault(str(path.relative_to(ROOT)), {})[name] = value.decode()


def write_volumes() -> None:
    """Write a volume that has a snapshot, and has grown since."""
    ROOT.mkdir(parents=True)
    directories = Directories(SimpleNamespace(name="shared", mounted=lambda *_: nullcontext(ROOT)))
    volume, _ = directories.create(None, NewVolume("pvc-0d4f6c1e-52a7-4f3b-8c19-7e6a5b4c3d2f", {}, None, 32 * MIB, 0))
    home = ROOT / volume.name
    (home / "data/word").write_text("orders\n")
    frozen = home / ".snap" / new_id("shared", "snapshot", SNAPSHOT).name
    shutil.copytree(home, frozen)  # as CephFS does on the driver's mkdir
    with mock.patch("os.getxattr", return_value=b"0"):  # the snapshot's time
        snapshot, _ = directories.snapshot(None, volume, SNAPSHOT)
    directories.resize(None, volume, 64 * MIB)
    if since("0.4.0"):
        directories.record_claim(None, volume, json.dumps(CLAIM))
    save_json("cephfs/handles.json", {"volume": str(volume), "snapshot": str(snapshot)})


with mock.patch("os.setxattr", set_attribute):
    write_volumes()
save_json("cephfs/attributes.json", attributes)
save_json("cephfs/links.json", {path.name: os.readlink(path) for path in ROOT.iterdir() if path.is_symlink()})
