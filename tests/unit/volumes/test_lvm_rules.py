"""What the backend lvm decides without a device."""

import asyncio
import threading
from dataclasses import replace
from pathlib import Path
from unittest.mock import MagicMock

import pytest

from moorings_core.config import parameters
from moorings_core.kernel import device_mapper
from moorings_csi import backends, luks
from moorings_csi.errors import InvalidRequest, OperationPending, StorageError
from moorings_csi.lvm import thin_pools
from moorings_csi.lvm.locations import location_of
from moorings_csi.lvm.parameters import devices_by_group
from moorings_csi.lvm.volume_group import LogicalVolume
from moorings_csi.pool import Features
from moorings_csi.records import VolumeRecord
from moorings_csi.volume_locks import VolumeLocks
from moorings_csi.volumes import Volumes

POOL = LogicalVolume("pool", 100, "twi-aotz--", data_percent=79.9, metadata_percent=10)


@pytest.mark.parametrize(
    ("change", "warning", "is_refused"),
    [
        ({"data_percent": 80}, "over 80 % of its data space: run `lvextend --size +SIZE g/pool`", False),
        ({"metadata_percent": 80}, "over 80 % of its metadata space: run `lvextend --poolmetadatasize", False),
        ({"data_percent": 85, "metadata_percent": 90}, "over 90 % of its metadata space and takes no new volumes", True),
        ({"data_percent": 100, "attributes": "twi-aotzD-"}, "lvextend --size", True),
        ({"attributes": "twi-cotzM-"}, "read-only metadata", True),
        ({"attributes": "twi-aot---"}, "does not zero", True),
        ({"attributes": "-wi-a-----"}, "not a thin pool", True),
    ],
)
def test_a_thin_pool_warns_before_it_refuses(change, warning, is_refused):
    assert thin_pools.warning("g/pool", POOL) == ""
    assert warning in thin_pools.warning("g/pool", replace(POOL, **change))
    assert bool(thin_pools.refusal("g/pool", replace(POOL, **change))) == is_refused


def test_all_volumes_of_a_pool_count_against_overcommit_but_not_snapshots():
    volume = LogicalVolume("others", 150, "Vwi-a-tz--", pool="pool")
    volumes = [POOL, volume, replace(volume, pool="elsewhere"), replace(volume, tags=frozenset({thin_pools.SNAPSHOT_TAG}))]
    assert [thin_pools.available(POOL, volumes, overcommit) for overcommit in (1, 4)] == [0, 250]


@pytest.mark.parametrize("name", ["", "-f", "/dev/data", "a/b", 'a" || vg_name="b', "@tag", "..", "a\n", "x" * 41])
def test_a_name_stays_a_name(name):
    assert location_of({"volumeGroup": "my-data"}, thin=True) == "my-data/moorings_thin"
    with pytest.raises(InvalidRequest, match="volumeGroup"):
        location_of({"volumeGroup": name}, thin=False)


@pytest.mark.parametrize("devices", [["/dev/a", "/dev/b"], "/dev/a,/dev/b", {"data": ["/dev/a", "/dev/b"]}])
def test_devices_belong_to_a_group(devices):
    assert devices_by_group({"volumeGroup": "data", "devices": devices}) == {"data": [Path("/dev/a"), Path("/dev/b")]}


def test_a_kernel_without_the_device_mapper_is_named(monkeypatch):
    monkeypatch.setattr(device_mapper, "is_available", lambda: False)
    with pytest.raises(StorageError, match="this kernel has no device-mapper"):
        backends.lvm.check({"volumeGroup": "data"})
    assert "this kernel lacks" in luks.problem()


async def test_a_volume_stays_locked_while_the_call_of_a_caller_that_gave_up_goes_on():
    locks, started, finish = VolumeLocks(), threading.Event(), threading.Event()
    first = asyncio.create_task(locks.run(lambda: started.set() or finish.wait(30), "volume"))
    await asyncio.to_thread(started.wait, 30)
    first.cancel()
    await asyncio.wait([first])
    with pytest.raises(OperationPending):
        await locks.run(int, "volume")
    finish.set()
    await locks.drain()
    assert await locks.run(int, "volume") == 0


@pytest.mark.parametrize(
    ("more", "is_refused"),
    [({}, True), ({"encrypted": True}, False), ({"encrypted": False}, False), ({"class": {"encrypted": "true"}}, False)],
)
def test_a_class_with_a_passphrase_is_not_left_unencrypted_by_omission(more, is_refused):
    use = parameters.Use("storage", "lvm", "storage[0].parameters", {"encryptionSecret": "shop/key", **more})
    assert ["add encrypted: true" in problem.text for problem in parameters.problems(use)] == [True] * is_refused


@pytest.mark.parametrize(("thin", "is_resumed"), [(False, False), (True, True)])
def test_a_driver_that_starts_does_not_keep_all_volumes_waiting_while_it_zeroes_an_interrupted_growth(thin, is_resumed):
    ledger = MagicMock()
    ledger.volumes.__iter__.return_value = [VolumeRecord("vol", "name", 1, "ext4", thin, "", "data", state="ready", target=1 << 40)]
    Volumes(ledger, Features((), block=True, direct_io=True)).recover()
    assert ledger.pool.resize.called == is_resumed
