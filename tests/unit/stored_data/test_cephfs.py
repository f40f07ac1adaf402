"""A volume in CephFS opens, with its size, its claim and its snapshot. A plain directory stands in for the file system."""

import errno
import os
from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from tests.stored_data.copies import opens

from moorings_core.base.values.lenient import json_object
from moorings_csi.ceph.directories import DATA, Directories
from moorings_csi.ceph.volumes import NewVolume, parse_id

MIB = 1 << 20
CLAIM = {"state": "current", "namespace": "shop", "claim": "orders"}


@pytest.fixture
def directories(stored, monkeypatch):
    """The sample has its links and extended attributes as JSON."""
    root = stored.path / "volumes"
    attributes = {root / name: values for name, values in stored.json("attributes.json").items()}
    for name, target in stored.json("links.json").items():
        (root / name).symlink_to(target)

    def get_attribute(path, name):
        if name not in attributes.get(path, {}):
            raise OSError(errno.ENODATA, name)
        return attributes[path][name].encode()

    monkeypatch.setattr(os, "getxattr", get_attribute)
    monkeypatch.setattr(os, "listxattr", lambda path: list(attributes.get(path, {})))
    return Directories(SimpleNamespace(name="shared", mounted=lambda *_: nullcontext(root)))


def id_of(stored, kind):
    return parse_id(stored.json("handles.json")[kind])


@opens("cephfs")
def test_a_volume_that_has_grown(stored, directories):
    [listed] = directories.scan(None, "shared")
    assert (listed.id, listed.size) == (id_of(stored, "volume"), 64 * MIB)
    assert json_object(listed.claim) == (CLAIM if stored.since("0.4.0") else {})
    assert stored.text(f"volumes/{listed.id.name}/{DATA}/word") == "orders\n"


@opens("cephfs")
def test_a_repeated_request_finds_its_volume(stored, directories):
    wanted = NewVolume("pvc-0d4f6c1e-52a7-4f3b-8c19-7e6a5b4c3d2f", {}, None, 32 * MIB, 0)
    assert directories.create(None, wanted) == (id_of(stored, "volume"), 32 * MIB)


@opens("cephfs")
def test_a_snapshot_has_the_earlier_size(stored, directories):
    assert directories.size(None, id_of(stored, "snapshot")) == 32 * MIB
