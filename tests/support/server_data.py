"""A server's data directory with a small cluster in it."""

import json

from moorings_core.base.pki.encryption_keys import Keyring
from moorings_core.kubernetes.store import cluster_identity
from moorings_core.kubernetes.store.encryption import EncryptedStore
from moorings_core.kubernetes.store.sqlite import SqliteStore
from moorings_core.ports.store import PutRecord


async def make_data(data, cluster, *records, **metadata):
    store = await SqliteStore.open(data / "store", {})
    namespace = PutRecord(cluster_identity.KEY, json.dumps({"metadata": {"uid": cluster, **metadata}}).encode())
    keyring = Keyring.load_or_create(data / "pki/encryption.json")
    await EncryptedStore(store, keyring, ["core/secrets/"]).commit([namespace, PutRecord("core/secrets/a/b", b"x"), *records])
    await store.close()
