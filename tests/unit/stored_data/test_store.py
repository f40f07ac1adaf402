"""A stopped server's store and a backup of it open, with their Secrets decrypted."""

import pytest
from tests.stored_data.copies import opens

from moorings_core.clusters.store_backups.restore import restore
from moorings_core.kubernetes.store import active_store
from moorings_core.ports.cluster import StoreConfig

from .stores import assert_has_the_users_objects, read_store, replay

SQLITE = StoreConfig("sqlite")


@opens("server-sqlite")
async def test_a_sqlite_store(stored):
    assert b"b3BlbiBzZXNhbWU" not in (stored.path / "store/moorings.db").read_bytes(), "the sample's Secret is not encrypted"
    assert_has_the_users_objects(await read_store(stored.path, SQLITE))


@opens("server-sqlite", since="0.3.0")
async def test_the_record_of_the_store_in_use(stored):
    record = active_store.recorded(stored.path)
    objects = await read_store(stored.path, SQLITE)
    assert (record.backend, record.is_swapped) == ("sqlite", False)
    assert record.cluster == objects["Namespace", "kube-system"]["metadata"]["uid"]


@opens("backup")
async def test_a_backup(stored, tmp_path):
    await restore(stored.path / "backup.tar.gz", tmp_path / "restored", SQLITE, dry_run=False)
    assert_has_the_users_objects(await read_store(tmp_path / "restored", SQLITE))


@pytest.mark.slow
@opens("server-etcd")
async def test_the_keys_in_etcd(stored, etcd):
    replay(stored.json("keys.json"), etcd.endpoint)
    config = StoreConfig("etcd", {"endpoints": [etcd.endpoint]})
    assert_has_the_users_objects(await read_store(stored.path / "data", config))
