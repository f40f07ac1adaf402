"""Copies into etcd and backups of clusters with large objects: they fit, and one that was cut short can be started again."""

import os

import pytest

from moorings_core.kubernetes.store import backup
from moorings_core.kubernetes.store.etcd.bulk_copy import split_transactions
from moorings_core.kubernetes.store.etcd.group_commit import MAX_TRANSACTION_BYTES
from moorings_core.kubernetes.store.etcd.store import EtcdStore
from moorings_core.kubernetes.store.sqlite import SqliteStore
from moorings_core.kubernetes.store.verification import verified_archive
from moorings_core.ports.store import StoreEvent, UnfinishedCopy, ValueTooLarge, open_for_copy
from moorings_testing.small_disk import small_disk

LARGE = [20_000] * 300 + [1 << 20] * 4 + [100] * 300
"""Bytes of the objects of a cluster with some CRDs, Helm's Secrets and large ConfigMaps"""


def objects(sizes=LARGE):
    return [StoreEvent(f"core/secrets/a/{n:04}", os.urandom(size), n + 1) for n, size in enumerate(sizes)]


def test_transactions_are_bounded_by_bytes_and_operations():
    changes = objects()
    found = list(split_transactions(changes, 127))
    assert [change for piece in found for change in piece] == changes
    for piece in found:
        assert len(piece) <= 127
        assert len(piece) == 1 or sum(len(change.value) for change in piece) <= MAX_TRANSACTION_BYTES


async def test_large_objects_are_restored_into_etcd(shared_etcd, tmp_path, monkeypatch):
    monkeypatch.setattr("moorings_core.kubernetes.store.etcd.store.PAGE_FIRST", 7)  # they are read back in pages of several sizes
    store = await EtcdStore.open(tmp_path, {"endpoints": shared_etcd.endpoint, "prefix": "large"})
    changes = objects()
    await backup.restore({"revision": 5000}, changes, store)
    assert {(r.key, r.value, r.revision) for r in (await store.list("")).records} == {change[:3] for change in changes}
    await store.close()


@pytest.mark.parametrize("backend", ["etcd", "sqlite"])
async def test_an_interrupted_copy_can_be_restarted(backend, shared_etcd, tmp_path):
    async def opened():
        if backend == "sqlite":
            return await SqliteStore.open(tmp_path, {})
        return await EtcdStore.open(tmp_path, {"endpoints": shared_etcd.endpoint, "prefix": "again"})

    store = await opened()
    await store.receive(objects([10, 10, 10]))
    await store.close()
    with pytest.raises(UnfinishedCopy, match="swap or restore again"):
        await opened()
    store = await open_for_copy(opened)
    assert (await store.list("")).records == []
    await backup.restore({"revision": 5}, objects([20]), store)
    await store.close()
    store = await opened()
    assert [(r.key, len(r.value)) for r in (await store.list("")).records] == [("core/secrets/a/0000", 20)]
    await store.close()


async def test_the_error_names_an_object_that_is_too_large_for_etcd(shared_etcd, tmp_path):
    store = await EtcdStore.open(tmp_path, {"endpoints": shared_etcd.endpoint, "prefix": "too-large"})
    with pytest.raises(ValueTooLarge, match=r"core/secrets/a/0001 has 1800019 bytes: .*--max-request-bytes"):
        await store.receive(objects([10, 1_800_000, 10]))
    await store.close()


async def test_a_failed_backup_keeps_the_previous_one(tmp_path):
    store = await SqliteStore.open(tmp_path / "store", {})
    await store.receive(objects([100]))
    await store.continue_from(1)
    (tmp_path / "pki").mkdir()
    with small_disk(tmp_path / "small", "1m") as disk:
        place = disk.path / "backup"
        backup.save(await verified_archive(await store.list(""), tmp_path / "pki"), place)
        before = place.read_bytes()
        await store.receive([StoreEvent("core/secrets/a/large", os.urandom(2 << 20), 5)])
        with pytest.raises(backup.BackupNotWritten, match="No space left on device"):
            backup.save(await verified_archive(await store.list(""), tmp_path / "pki"), place)
        assert place.read_bytes() == before
        assert os.listdir(disk.path) == ["backup"]
    await store.close()
