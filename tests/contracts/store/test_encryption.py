"""Encryption over a store: what the store below sees, what damage looks like, how keys change."""

import asyncio
import json

import pytest

from moorings_core.base import patience
from moorings_core.base.pki.encryption_keys import BadKeyring, Keyring, add_key
from moorings_core.kubernetes.store.encryption import MARK, CorruptValue, EncryptedStore, KeyMissing
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.ports.store import DeleteRecord, PutRecord

SECRET, PLAIN = "core/secrets/x/a", "core/pods/x/a"


@pytest.fixture
def ring(tmp_path):
    return Keyring.load_or_create(tmp_path / "keys.json")


@pytest.fixture
async def store(ring):
    store = EncryptedStore(MemoryStore(), ring, ["core/secrets/"])
    yield store
    await store.close()


async def test_only_the_configured_resources_are_encrypted_in_the_inner_store(store):
    await store.commit([PutRecord(SECRET, b"word"), PutRecord(PLAIN, b"word")])
    below = {record.key: record.value for record in (await store.inner.list("")).records}
    assert below[PLAIN] == b"word"
    assert below[SECRET].startswith(MARK) and b"word" not in below[SECRET]
    assert {r.key: r.value for r in (await store.list("")).records} == {SECRET: b"word", PLAIN: b"word"}


async def test_equal_values_have_different_ciphertexts(store):
    await store.commit([PutRecord("core/secrets/x/a", b"word"), PutRecord("core/secrets/x/b", b"word")])
    values = {record.value for record in (await store.inner.list("")).records}
    assert len(values) == 2


async def test_a_watch_decrypts_values(store):
    start = store.revision
    await store.commit([PutRecord(SECRET, b"1")])
    await store.commit([PutRecord(SECRET, b"2")])
    await store.commit([DeleteRecord(SECRET)])
    events = []
    async with patience.timeout(10):
        async for batch in store.watch("", start):
            events += [event.value for event in batch]
            if len(events) == 3:
                break
    assert events == [b"1", b"2", None]


async def test_a_changed_or_moved_ciphertext_is_detected(store):
    await store.commit([PutRecord(SECRET, b"word")])
    sealed = (await store.inner.get(SECRET)).value
    await store.inner.commit([PutRecord("core/secrets/x/b", sealed)])
    with pytest.raises(CorruptValue, match="core/secrets/x/b is not what was encrypted"):
        await store.get("core/secrets/x/b")
    await store.inner.commit([PutRecord(SECRET, sealed[:-1] + bytes([sealed[-1] ^ 1]))])
    with pytest.raises(CorruptValue):
        await store.list("")


async def test_rewrite_encrypts_clear_and_older_values_with_the_newest_key(store, ring):
    await store.inner.commit([PutRecord("core/secrets/x/clear", b"clear"), PutRecord(PLAIN, b"plain")])
    await store.commit([PutRecord(f"core/secrets/x/{n}", b"%d" % n) for n in range(600)])
    add_key(ring.path)
    assert ring.reload()
    assert await store.rewrite() == 601
    mark = MARK + ring.current.encode()
    below = (await store.inner.list("")).records
    assert all(record.value.startswith(mark) for record in below if record.key != PLAIN)
    assert (await store.get("core/secrets/x/clear")).value == b"clear"
    assert await store.rewrite() == 0


async def test_rewrite_loses_no_concurrent_write(store, ring):
    await store.commit([PutRecord(f"core/secrets/x/{n}", b"old") for n in range(300)])
    add_key(ring.path)
    ring.reload()
    writes = [store.commit([PutRecord(f"core/secrets/x/{n}", b"new")]) for n in range(0, 300, 7)]
    await asyncio.gather(store.rewrite(), *writes)
    values = {record.key: record.value for record in (await store.list("")).records}
    assert values == {f"core/secrets/x/{n}": b"old" if n % 7 else b"new" for n in range(300)}


class SlowStore(MemoryStore):
    """Commits wait for the disk, and go on without their caller, as those of SQLite and etcd do."""

    def __init__(self):
        super().__init__()
        self.begun, self.synced = asyncio.Event(), asyncio.Event()

    async def commit(self, operations):
        self.last = asyncio.create_task(self._when_synced(operations))
        return await asyncio.shield(self.last)

    async def _when_synced(self, operations):
        self.begun.set()
        await self.synced.wait()
        return await super().commit(operations)


@pytest.mark.parametrize("client_leaves", [False, True])
async def test_rewrite_includes_a_write_that_was_in_flight_when_the_key_changed(ring, client_leaves):
    store = EncryptedStore(inner := SlowStore(), ring, ["core/secrets/"])
    writing = asyncio.create_task(store.commit([PutRecord(SECRET, b"word")]))
    await inner.begun.wait()
    if client_leaves:
        writing.cancel()
        await asyncio.wait([writing])
    add_key(ring.path)
    ring.reload()
    asyncio.get_running_loop().call_soon(inner.synced.set)
    assert await store.rewrite() == 1
    assert (await inner.get(SECRET)).value.startswith(MARK + ring.current.encode())


@pytest.mark.parametrize("prefixes", [[], ["core/secrets/"]])
async def test_rewrite_decrypts_a_resource_that_is_no_longer_configured(ring, prefixes):
    inner, gone = MemoryStore(), "core/pods/x/gone"
    await EncryptedStore(inner, ring, ["core/pods/"]).commit([PutRecord(PLAIN, b"word"), PutRecord(gone, b"word")])
    store = EncryptedStore(inner, ring, prefixes)
    await store.list("")
    await store.commit([DeleteRecord(gone)])
    assert await store.rewrite() == 1
    assert [(record.key, record.value) for record in (await inner.list("")).records] == [(PLAIN, b"word")]


async def test_a_missing_key_is_named_in_the_error(store, ring):
    await store.commit([PutRecord(SECRET, b"word")])
    old = ring.current
    add_key(ring.path)
    keys = json.loads(ring.path.read_text())["keys"]
    ring.path.write_text(json.dumps({"keys": keys[:1]}))
    ring.reload()
    with pytest.raises(KeyMissing, match=f"{SECRET} is encrypted with the key '{old}', which {ring.path} does not hold"):
        await store.get(SECRET)


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("{}", "not a valid key file"),
        ("[", "not a valid key file"),
        ('{"keys": []}', "it contains no key"),
        ('{"keys": [{"id": "a", "key": "AAAA"}]}', "is not 32 bytes long"),
        ('{"keys": [{"id": "a:b", "key": "' + "A" * 43 + '="}]}', "its id has characters other than"),
    ],
)
def test_an_invalid_key_file_is_rejected_with_the_reason(tmp_path, text, words):
    path = tmp_path / "keys.json"
    path.write_text(text)
    path.chmod(0o600)
    with pytest.raises(BadKeyring, match=words):
        Keyring.load_or_create(path)


def test_a_broken_key_file_leaves_the_loaded_keys_in_use(ring):
    before = ring.current
    ring.path.write_text("broken")
    with pytest.raises(BadKeyring):
        ring.reload()
    assert ring.current == before and before in ring.keys
