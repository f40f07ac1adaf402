"""A stopped server's store and a backup of it open, with their Secrets decrypted."""

import json
from urllib.request import Request

import pytest
from tests.stored_data.copies import opens
from tests.support.urls import open_url

from moorings_core.clusters.store_backups.restore import restore
from moorings_core.kubernetes.store import active_store, store_choice
from moorings_core.ports.cluster import StoreConfig

from .stores import assert_has_the_users_objects, objects_of

SQLITE = StoreConfig("sqlite")


async def read_store(data, config):
    async with store_choice.existing_store(data, store_choice.choose(data, config)) as store:
        return await objects_of(store)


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


def replay(answer, endpoint):
    """Put keys into an empty etcd in the order of their revisions, many at a time. Source: etcd's gRPC gateway."""
    keys = sorted(answer["kvs"], key=lambda each: int(each["mod_revision"]))
    puts = [{"request_put": {"key": each["key"], "value": each.get("value", "")}} for each in keys]
    for start in range(0, len(puts), 100):
        request = Request(f"{endpoint}/v3/kv/txn", json.dumps({"success": puts[start : start + 100]}).encode())
        open_url(request, timeout=60).close()
