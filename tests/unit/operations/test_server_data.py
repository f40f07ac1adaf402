"""Backup, restore, rekey and a server's start check whose data they have, and what they have written."""

import asyncio
import json
from datetime import UTC, datetime
from pathlib import Path

import pytest
from click.testing import CliRunner

from moorings_core.cli import group
from moorings_core.clusters.keys.rekey import SERVER_LEASES, RekeyTimeout
from moorings_core.kubernetes.api.identity_lease import ADDRESS
from moorings_core.kubernetes.store import store_choice as server_store
from moorings_core.kubernetes.store.active_store import ActiveStore
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.kubernetes.store.sqlite import SqliteStore
from moorings_core.kubernetes.store.swap import SwappableStore
from moorings_core.kubernetes.store.verification import BadCopy
from moorings_core.ports.cluster import StoreConfig
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.store import PutRecord
from tests.support.server_data import make_data


def moorings(words):
    result = CliRunner().invoke(group, words, catch_exceptions=False)
    assert result.exit_code == 0, result.output


def refused(words, message):
    with pytest.raises(MooringsError, match=message):
        moorings(words)


@pytest.fixture(autouse=True)
def clusters(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name in ("one", "two"):
        asyncio.run(make_data(tmp_path / name, name))
    moorings("backup file --data one")


@pytest.fixture
def lossy_sqlite(monkeypatch):
    receive = SqliteStore.receive
    monkeypatch.setattr(SqliteStore, "receive", lambda self, changes: receive(self, changes[:-1]))


def test_a_backup_replaces_only_one_of_the_same_cluster():
    Path("notes").write_text("mine")
    before = Path("file").read_bytes()
    for name in ("file", "notes"):
        refused(f"backup {name} --data two", "not a backup of this cluster")
    moorings("backup file --data two --force --dry-run")
    assert (Path("file").read_bytes(), Path("notes").read_text()) == (before, "mine")
    moorings("backup file --data one")
    moorings("backup file --data two --force")


def test_a_missing_store_is_neither_backed_up_nor_created():
    Path("one/store").rename("away")
    refused("backup new --data one", "holds no cluster")
    assert not Path("new").exists() and not Path("one/store").exists()


def test_a_backup_with_a_wrong_gzip_checksum_is_refused():
    content = bytearray(Path("file").read_bytes())
    content[-6] ^= 1
    Path("file").write_bytes(content)
    refused("restore file --data new", "CRC")


def test_a_restore_that_was_interrupted_at_its_end_can_be_finished():
    moorings("restore file --data new --dry-run")
    assert not Path("new").exists()
    moorings("restore file --data new")
    Path("new", server_store.UNFINISHED).touch()
    moorings("backup other --data two")
    refused("restore other --data new", "there are objects")
    moorings("restore file --data new")
    assert server_store.choose(Path("new"), StoreConfig("etcd")) == ActiveStore("sqlite", cluster="one")


def test_no_server_starts_on_a_restore_that_lost_an_object(lossy_sqlite):
    refused("restore file --data new", "differs from its source in 1 objects, such as core/secrets/a/b")
    with pytest.raises(server_store.WrongStore, match="has not finished"):
        server_store.choose(Path("new"), StoreConfig())


async def test_a_swap_that_lost_an_object_keeps_the_old_store(lossy_sqlite, tmp_path):
    store = SwappableStore(await SqliteStore.open(tmp_path / "one/store", {}))
    with pytest.raises(BadCopy, match="core/secrets/a/b"):
        await store.swap(await SqliteStore.open(tmp_path / "new", {}), lambda: pytest.fail("the new store was recorded"))
    await store.commit([PutRecord("later", b"")])
    assert len((await store.list("")).records) == 3
    await store.close()


@pytest.mark.parametrize(("cluster", "message"), [("one", "this server's cluster is one"), ("", "has a cluster in sqlite")])
async def test_a_server_with_a_cluster_does_not_start_on_an_empty_store(cluster, message):
    with pytest.raises(server_store.WrongStore, match=message):
        await server_store.require_own_cluster(Path("one"), ActiveStore("etcd", cluster=cluster), MemoryStore())


def test_rekey_fails_if_the_running_server_does_not_encrypt_again():
    lease = {"metadata": {"annotations": {ADDRESS: "127.0.0.1"}}, "spec": {"renewTime": datetime.now(UTC).isoformat()}}
    asyncio.run(make_data(Path("one"), "one", PutRecord(f"{SERVER_LEASES}x", json.dumps(lease).encode())))
    keys = Path("one/pki/encryption.json").read_text()
    moorings("rekey --data one --dry-run")
    assert Path("one/pki/encryption.json").read_text() == keys
    with pytest.raises(RekeyTimeout):
        moorings("rekey --data one --wait 0.2")
