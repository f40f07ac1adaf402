"""SQLite on a small file system that fills up: what was acknowledged stays, refusals are clear, and writes go on once there is room."""

import asyncio
import json
import os
import subprocess
import sys

import pytest

from moorings_core.base import patience
from moorings_core.base.pki.jwt_keys import TokenSigner
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.kubernetes.api.server import ApiServer, ServerOptions
from moorings_core.kubernetes.store.sqlite import SqliteStore
from moorings_core.kubernetes.store.sqlite_writer import CHECKPOINT_ROWS
from moorings_core.ports.client import Create
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import ServiceUnavailable
from moorings_core.ports.store import PutRecord, StoreUnavailable
from moorings_testing.small_disk import small_disk


@pytest.fixture
def disk(tmp_path):
    with small_disk(tmp_path / "small", "64m") as disk:
        yield disk


@pytest.fixture
async def store(disk):
    store = await SqliteStore.open(disk.path, {})
    yield store
    await store.close()


class Writes:
    """Writers of one store, each value once; what was acknowledged is kept with its revision."""

    def __init__(self, store):
        self.store, self.acknowledged, self.refused, self._count = store, {}, 0, 0

    async def one(self, size):
        self._count += 1
        key = f"key/{self._count}"
        try:
            (self.acknowledged[key],) = await self.store.commit([PutRecord(key, os.urandom(size), expect=0)])
        except StoreUnavailable:
            self.refused += 1

    async def many(self, count, size=300):
        async with patience.timeout(30):
            for _ in range(0, count, 100):
                await asyncio.gather(*(self.one(size) for _ in range(100)))


PROGRAM = """
import asyncio, json, os, pathlib, sys
from moorings_core.ports.store import PutRecord
from moorings_core.kubernetes.store.sqlite import SqliteStore

async def main():
    store = await SqliteStore.open(pathlib.Path(sys.argv[1]), {})
    for number in range(int(sys.argv[2])):
        await store.commit([PutRecord(f"key/{number}", os.urandom(3000), expect=0)])
    print(json.dumps({record.key: record.revision for record in (await store.list("")).records}), flush=True)
    os._exit(0) if sys.argv[2] != "0" else await store.close()

asyncio.run(main())
"""


def write_and_die(directory):
    """Write values in another process, which ends without closing the store; return their revisions."""
    return _elsewhere(directory, 100)


def read_elsewhere(directory):
    """Return the revisions that another process reads, as `moorings backup` does."""
    return _elsewhere(directory, 0)


def _elsewhere(directory, count):
    command = [sys.executable, "-c", PROGRAM, str(directory), str(count)]
    return json.loads(subprocess.run(command, capture_output=True, text=True, check=True, timeout=60).stdout)


async def test_a_failed_checkpoint_on_a_full_disk_stops_no_writes(store, disk):
    writes = Writes(store)
    await writes.many(CHECKPOINT_ROWS + 200, size=3000)
    assert not writes.refused
    disk.fill()  # the WAL has its size by now: smaller commits fit into it, the database file has to grow
    async with patience.timeout(30):
        while not writes.refused:
            await writes.many(500)
    assert "full" in store.problem
    assert (await store.get("key/1")).revision == writes.acknowledged["key/1"]
    disk.make_room()
    refused = writes.refused
    await writes.many(CHECKPOINT_ROWS + 200)
    assert (writes.refused, store.problem) == (refused, "")
    await store.close()
    again = await SqliteStore.open(disk.path, {})
    assert {r.key: r.revision for r in (await again.list("")).records} == writes.acknowledged
    await again.close()


async def test_an_in_process_client_gets_an_error_for_each_failed_write(store, disk, tmp_path):
    options = ServerOptions(ClusterConfig(), "", TokenSigner.load_or_create(tmp_path / "sa.key", "https://x"), "127.0.0.1")
    server = ApiServer(options, store)
    await server.start("127.0.0.1", 0)

    def made(part):
        value = {"v": "x" * 10_000}
        maps = [{"metadata": {"name": f"m{part}-{n}", "namespace": "default"}, "data": value} for n in range(10)]
        return [Create(CONFIG_MAPS, each) for each in maps]

    client, part = server.client("system:kube-controller-manager"), 0
    disk.fill()
    async with patience.timeout(30):
        while not isinstance((await client.commit(made(part)))[0], ServiceUnavailable):
            part += 1
    answers = await client.commit(made(part + 1))
    assert {type(answer) for answer in answers} == {ServiceUnavailable}
    disk.make_room()
    assert [answer["metadata"]["name"] for answer in await client.commit(made(part))] == [f"m{part}-{n}" for n in range(10)]
    await server.close()


@pytest.mark.parametrize("stopped", [True, False], ids=["stopped", "killed"])
async def test_a_store_that_is_opened_on_a_full_disk_is_read_and_goes_on_once_there_is_room(disk, stopped):
    if stopped:
        store = await SqliteStore.open(disk.path, {})
        writes = Writes(store)
        await writes.many(100)
        known = dict(writes.acknowledged)
        await store.close()
    else:
        known = await asyncio.to_thread(write_and_die, disk.path)
    disk.fill()
    store = await SqliteStore.open(disk.path, {})
    pages = await asyncio.gather(*(store.list("") for _ in range(5)))
    assert [{r.key: r.revision for r in page.records} for page in pages] == [known] * 5
    with pytest.raises(StoreUnavailable, match="full"):
        await store.commit([PutRecord("large", os.urandom(1_000_000))])
    assert "full" in store.problem
    assert len(await asyncio.to_thread(read_elsewhere, disk.path)) == len(known), "a backup is made, too"
    disk.make_room()
    (revision,) = await store.commit([PutRecord("large", os.urandom(1_000_000))])
    assert store.problem == ""
    assert len(await asyncio.to_thread(read_elsewhere, disk.path)) == len(known) + 1
    await store.close()
    again = await SqliteStore.open(disk.path, {})
    assert {r.key: r.revision for r in (await again.list("")).records} == {**known, "large": revision}
    await again.close()


async def test_a_new_store_on_a_full_disk_says_what_is_full_and_is_made_once_there_is_room(disk):
    disk.fill()
    with pytest.raises(StoreUnavailable, match=rf"disk is full; free space on the file system of {disk.path}"):
        await SqliteStore.open(disk.path, {})
    disk.make_room()
    store = await SqliteStore.open(disk.path, {})
    assert (await store.list("")).records == []
    await store.close()


async def test_writes_during_close_are_all_answered(tmp_path):
    store = await SqliteStore.open(tmp_path, {})
    writes = Writes(store)
    writing = asyncio.create_task(writes.many(2000))
    while not writes.acknowledged:
        await asyncio.sleep(0)
    await store.close()
    await writing
    assert writes.refused
    again = await SqliteStore.open(tmp_path, {})
    assert {r.key: r.revision for r in (await again.list("")).records} == writes.acknowledged
    await again.close()
