"""A watch of etcd misses nothing, on versions that report progress too early as well as on those that do not."""

import asyncio
import contextlib
from pathlib import Path

import pytest

from moorings_core.base import patience
from moorings_core.kubernetes.store.etcd.store import EtcdStore
from moorings_core.kubernetes.store.etcd.versions import is_reliable
from moorings_core.ports.store import PutRecord, StoreUnavailable
from tests.support.etcd_process import CURRENT, Etcd, program
from tests.support.relay import Relay

ROUNDS = 6


@pytest.fixture(params=["Debian's", pytest.param("current", marks=pytest.mark.oracle)])
def etcd(request, tmp_path):
    path = program() if request.param == "Debian's" else CURRENT
    if not Path(path).exists():
        pytest.skip("the current etcd is not built: scripts/upstream.sh etcd")
    etcd = Etcd(tmp_path, path=path)
    etcd.start()
    yield etcd
    etcd.stop()


class Reader:
    """A server that has just started: it lists, follows, and serves reads that ask for the newest revision."""

    def __init__(self, store):
        self.store, self.known, self.at = store, {}, 0

    async def follow(self):
        page = await self.store.list("")
        self.known, self.at = {r.key: r.revision for r in page.records}, page.revision
        async for batch in self.store.watch("", page.revision):
            self.known |= {event.key: event.revision for event in batch if event.key}
            self.at = batch[-1].revision

    async def read(self):
        """Return what is known once that is as new as the call."""
        newest = await self.store.latest()
        async with patience.timeout(10):
            while self.at < newest:
                await asyncio.sleep(0.001)
        return dict(self.known)


async def test_a_server_that_starts_while_another_writes_sees_every_write(etcd, tmp_path):
    writing = await EtcdStore.open(tmp_path, {"endpoints": etcd.endpoint})
    written = {}

    async def writer(number):
        n = 0
        while True:
            key = f"{number}/{n}"
            (written[key],) = await writing.commit([PutRecord(key, b"v" * 500)])
            n += 1

    writers = [asyncio.create_task(writer(number)) for number in range(8)]
    for _ in range(ROUNDS):
        reader = Reader(await EtcdStore.open(tmp_path, {"endpoints": etcd.endpoint}))
        following = asyncio.create_task(reader.follow())
        for _ in range(15):
            before = dict(written)
            assert before.items() <= (await reader.read()).items()
        following.cancel()
        await asyncio.gather(following, return_exceptions=True)
        await reader.store.close()
    for task in writers:
        task.cancel()
    await asyncio.gather(*writers, return_exceptions=True)
    await writing.close()


async def ask_again_and_again(store):
    """Be the readers of a busy server, some of whom ask while the watch is not there yet."""
    while True:
        with contextlib.suppress(StoreUnavailable):
            await store.latest()
        await asyncio.sleep(0.005)


async def test_a_reconnected_watch_delivers_all_writes_of_the_meantime(etcd, tmp_path):
    writing = await EtcdStore.open(tmp_path, {"endpoints": etcd.endpoint})
    async with Relay(etcd.port) as relay:
        reader = Reader(await EtcdStore.open(tmp_path, {"endpoints": relay.endpoint}))
        beside = [asyncio.create_task(reader.follow()), asyncio.create_task(ask_again_and_again(reader.store))]
        await reader.read()
        written = {}
        for lost in range(5):
            relay.cut()
            for n in range(20):
                (written[f"{lost}/{n}"],) = await writing.commit([PutRecord(f"{lost}/{n}", b"v" * 5000)])
            async with patience.timeout(10):
                while True:
                    try:
                        assert written.items() <= (await reader.read()).items()
                        break
                    except StoreUnavailable:  # the connection for requests was cut, too
                        await asyncio.sleep(0.01)
        for task in beside:
            task.cancel()
        await asyncio.gather(*beside, return_exceptions=True)
        await reader.store.close()
    await writing.close()


async def test_a_read_reaches_revisions_without_events_of_this_cluster(etcd, tmp_path):
    reader = Reader(await EtcdStore.open(tmp_path, {"endpoints": etcd.endpoint}))
    following = asyncio.create_task(reader.follow())
    other = await EtcdStore.open(tmp_path, {"endpoints": etcd.endpoint, "prefix": "another-cluster"})
    for n in range(5):
        await other.commit([PutRecord(f"a/{n}", b"1")])
        assert await reader.read() == {}
    assert (await reader.store.list("")).records == []
    following.cancel()
    await asyncio.gather(following, return_exceptions=True)
    await reader.store.close()
    await other.close()


@pytest.mark.parametrize(
    ("version", "reliable"),
    [
        ("3.4.23", False), ("3.4.30", False), ("3.4.31", True), ("3.5.0-rc.1", False), ("3.5.12", False), ("3.5.13-rc.0", False),
        ("3.5.13", True), ("3.6.0-alpha.0", True), ("3.6.16", True), ("4.0.0", True), ("3.3.27", False), ("", False), ("unknown", False),
    ],
)  # fmt: skip
def test_etcd_versions_with_unreliable_progress_notifications_are_known(version, reliable):
    assert is_reliable(version) is reliable
