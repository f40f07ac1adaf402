"""Stores under encryption of half of what the contract writes, as backends."""

from dataclasses import dataclass

from moorings_core.base.pki.encryption_keys import Keyring
from moorings_core.config import backends
from moorings_core.kubernetes.store.encryption import EncryptedStore

PREFIXES = ["a", "k1", "key", "p/"]


@dataclass
class Encrypted:
    inner: str

    async def create(self, context, parameters):
        store = await backends.create("store", self.inner, context, parameters)
        return EncryptedStore(store, Keyring.load_or_create(context.directory / "keys.json"), PREFIXES)


memory, sqlite, etcd = map(Encrypted, ("memory", "sqlite", "etcd"))
