"""One record that can't be read, or one volume that can't be recovered, affects no other volume, and never its data."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest

from moorings_csi.errors import DamagedRecord, PoolFull
from moorings_csi.hostpath_pool import HostPathPool
from moorings_csi.ledger import Ledger
from moorings_csi.pool import VolumeRequest
from moorings_csi.volumes import Volumes


def opened(root):
    ledger = Ledger(root, HostPathPool(root))
    return ledger, Volumes(ledger, ledger.pool.probe())


def request(name):
    return VolumeRequest(name, 1 << 20, 0, fs_type="", thin=True)


@pytest.fixture
def pool(tmp_path):
    """Return the directory of a pool with the volumes a and b, and their records."""
    ledger, volumes = opened(tmp_path)
    made = [volumes.create(request(name)) for name in "ab"]
    ledger.close()
    return tmp_path, *made


@pytest.mark.parametrize("content", ["", "[]", '{"id": "x"}'])
def test_a_record_that_can_not_be_read_costs_its_own_volume_only(pool, content):
    root, damaged, sound = pool
    (root / "meta/volumes" / f"{damaged.id}.json").write_text(content)
    ledger, volumes = opened(root)
    volumes.recover()
    volumes.move_unknown_data()
    assert [v.id for v in volumes.list()] == [sound.id]
    assert damaged.data in ledger.pool.stored(), "its data is where it was"
    for attempt in (lambda: volumes.get(damaged.id), lambda: volumes.delete(damaged.id), lambda: volumes.create(request("a"))):
        with pytest.raises(DamagedRecord, match="restore it"):
            attempt()
    ledger.close()


def test_a_field_of_a_later_release_is_passed_over(pool):
    root, newer, _ = pool
    path = root / "meta/volumes" / f"{newer.id}.json"
    path.write_text(json.dumps({**json.loads(path.read_text()), "colour": "red"}))
    ledger, volumes = opened(root)
    assert volumes.get(newer.id) == newer
    ledger.close()


def test_a_volume_that_can_not_grow_to_its_end_stays_as_it_is_and_the_others_are_served(pool, monkeypatch):
    root, growing, sound = pool
    ledger, volumes = opened(root)
    ledger.volumes.put(replace(growing, target=1 << 30))
    ledger.close()

    def full(record, size):
        raise PoolFull("as asked")

    ledger, volumes = opened(root)
    monkeypatch.setattr(ledger.pool, "resize", full)
    volumes.recover()
    assert (volumes.get(growing.id).size, volumes.get(growing.id).target) == (growing.size, 0)
    assert volumes.get(sound.id) == sound
    ledger.close()


@pytest.mark.security(16)
def test_names_and_ids_of_volumes_are_never_paths(tmp_path):
    (tmp_path / "other").mkdir()
    (tmp_path / "pool").mkdir()
    ledger, volumes = opened(tmp_path / "pool")
    for name in ("../other", "../../other", "../../../other", str(tmp_path / "other")):
        volumes.create(request(f"{name}/made"))
        volumes.delete(name)
    ledger.close()
    assert sorted(each.name for each in tmp_path.iterdir()) == ["other", "pool"] and not list((tmp_path / "other").iterdir())
