"""The stores of moorings keep the contract of stores, plain and under encryption; and what each promises beyond it."""

import asyncio
import itertools
import os
import re
import sqlite3

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from moorings_core.base import patience
from moorings_core.config.backends import installed
from moorings_core.kubernetes.store.etcd.connection import InvalidEtcdParameters
from moorings_core.kubernetes.store.etcd.store import EtcdStore
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.kubernetes.store.sqlite import CorruptStore, SqliteStore
from moorings_core.ports.store import (
    DeleteRecord,
    PreconditionFailed,
    PutRecord,
    StoreUnavailable,
)
from moorings_testing.contracts.store import StoreContract, changes
from tests.support.etcd_process import Etcd

prefixes = itertools.count()


class TestMemory(StoreContract):
    backend = "memory"


class TestSqlite(StoreContract):
    backend = "sqlite"


class TestEtcd(StoreContract):
    backend = "etcd"

    @pytest.fixture
    def parameters(self, shared_etcd):
        return {"endpoints": [shared_etcd.endpoint], "prefix": f"test-{next(prefixes)}"}


class TestEncryptedMemory(TestMemory):
    backend = "tests.contracts.store.encrypted:memory"


class TestEncryptedSqlite(TestSqlite):
    backend = "tests.contracts.store.encrypted:sqlite"


class TestEncryptedEtcd(TestEtcd):
    backend = "tests.contracts.store.encrypted:etcd"


def test_every_installed_store_is_under_contract():
    assert set(installed("store")) == {each.backend for each in (TestMemory, TestSqlite, TestEtcd)}


operations = st.lists(
    st.one_of(
        st.builds(PutRecord, st.sampled_from("abc"), st.binary(max_size=3)),
        st.builds(DeleteRecord, st.sampled_from("abc")),
    ),
    max_size=12,
)


@settings(max_examples=30, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(steps=operations)
async def test_replaying_the_watch_gives_the_state(steps):
    store = MemoryStore()
    for step in steps:
        await store.commit([step])
    state = {}
    if store.revision:
        async for batch in store.watch("", 0):
            for event in batch:
                if event.value is None:
                    state.pop(event.key)
                else:
                    state[event.key] = event.value
            break
    assert state == {r.key: r.value for r in (await store.list("")).records}


class TestSqliteFiles:
    """What only a store in a file has to notice."""

    async def test_a_damaged_value_is_noticed(self, tmp_path):
        store = await SqliteStore.open(tmp_path, {})
        await store.commit([PutRecord("a", b"precious")])
        await store.close()
        connection = sqlite3.connect(tmp_path / "moorings.db")
        connection.execute("UPDATE log SET value = ? WHERE key = 'a'", (b"pretious",))
        connection.commit()
        connection.close()
        again = await SqliteStore.open(tmp_path, {})
        with pytest.raises(CorruptStore, match="restore it from a backup"):
            await again.get("a")
        await again.close()

    async def test_a_damaged_file_is_refused_with_advice(self, tmp_path):
        (tmp_path / "moorings.db").write_bytes(b"this is no database" * 100)
        with pytest.raises(CorruptStore, match="backup"):
            await SqliteStore.open(tmp_path, {})


class TestEtcdFailures:
    """What only a store of another process has to answer."""

    async def test_concurrent_commits_share_transactions_and_losers_lose_alone(self, etcd, tmp_path):
        store = await EtcdStore.open(tmp_path, {"endpoints": etcd.endpoint})
        (base,) = await store.commit([PutRecord("contended", b"0")])

        async def attempt(n):
            try:
                await store.commit([PutRecord(f"own/{n}", b"v", expect=0), PutRecord("contended", b"1", expect=base)])
            except PreconditionFailed as error:
                return error.index, error.key
            return None

        async def alone(n):
            return await store.commit([PutRecord(f"alone/{n}", b"v", expect=0)])

        won, revisions = await asyncio.gather(asyncio.gather(*map(attempt, range(20))), asyncio.gather(*map(alone, range(200))))
        assert won.count(None) == 1
        assert {*won} == {None, (1, "contended")}
        assert len((await store.list("own/")).records) == 1
        assert len({revision for (revision,) in revisions}) == 200
        assert len({store.numbers.to_etcd_revision(revision) for (revision,) in revisions}) < 100, "many commits to a transaction"
        await store.close()

    async def test_killed_and_started_again_it_is_followed_without_a_gap(self, etcd, tmp_path):
        store = await EtcdStore.open(tmp_path, {"endpoints": etcd.endpoint})
        following = asyncio.create_task(changes(store, "", store.revision, 30))
        acknowledged = []
        for n in range(20):
            acknowledged += await store.commit([PutRecord(f"a/{n}", b"v")])
        await asyncio.to_thread(etcd.stop, kill=True)
        with pytest.raises(StoreUnavailable, match="etcd"):
            await store.commit([PutRecord("while-away", b"v")])
        with pytest.raises(StoreUnavailable):
            await store.latest()
        assert store.problem.startswith("etcd: ")
        await asyncio.to_thread(etcd.start)
        for n in range(20, 30):
            acknowledged += await self._when_back(store, PutRecord(f"a/{n}", b"v"))
        seen = await following
        assert [e.revision for e in seen] == acknowledged[:30]
        assert await store.latest() >= acknowledged[-1]
        assert store.problem == ""
        await store.close()

    @staticmethod
    async def _when_back(store, operation):
        async with patience.timeout(20):
            while True:
                try:
                    return await store.commit([operation])
                except StoreUnavailable:
                    await asyncio.sleep(0.05)

    async def test_a_full_etcd_refuses_writes_with_its_reason_and_keeps_reads(self, tmp_path):
        etcd = Etcd(tmp_path, "--quota-backend-bytes", str(4 << 20))
        etcd.start()
        store = await EtcdStore.open(tmp_path, {"endpoints": etcd.endpoint})
        await store.commit([PutRecord("kept", b"1")])
        with pytest.raises(StoreUnavailable, match="space"):
            for n in range(200):
                await store.commit([PutRecord(f"big/{n}", os.urandom(200_000))])
        assert (await store.get("kept")).value == b"1"
        assert "space" in store.problem, "reads are answered, writes are not"
        await store.close()
        etcd.stop()

    @pytest.mark.parametrize(
        ("parameters", "complaint"),
        [
            ({"endpoint": "x"}, "endpoint: etcd has no such parameter"),
            ({"endpoints": ["ftp://x"]}, "'ftp://x' is not a valid URL"),
            ({"endpoints": ["http://a:1", "https://b:1"]}, "all must be http, or all https"),
            ({"endpoints": "https://a:1", "ca": "/nowhere/ca"}, "file /nowhere/ca not found"),
            ({"transaction": 0}, "a number from 1 to 1000"),
        ],
    )
    async def test_wrong_parameters_are_named(self, parameters, complaint, tmp_path):
        with pytest.raises(InvalidEtcdParameters, match=re.escape(complaint)):
            await EtcdStore.open(tmp_path, parameters)
