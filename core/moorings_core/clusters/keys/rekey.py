"""Checks that the key for encryption at rest may be rotated, and waits until no object needs an older one."""

from __future__ import annotations

import asyncio
import time
from dataclasses import dataclass
from pathlib import Path

import orjson

from moorings_core.base.pki.authority import hosts_of
from moorings_core.base.pki.encryption_keys import Keyring
from moorings_core.base.polling import until_async
from moorings_core.config import installation, load_file
from moorings_core.kubernetes.api.identity_lease import address_of, identity_of, is_live, status_of
from moorings_core.kubernetes.store import active_store
from moorings_core.kubernetes.store.active_store import ActiveStore
from moorings_core.kubernetes.store.encryption import MARK, EncryptedStore
from moorings_core.kubernetes.store.store_choice import existing_store
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object, name_of

SERVER_LEASES = "coordination.k8s.io/leases/kube-system/apiserver-"
POLL_SECONDS = 0.5


class RekeyRefused(MooringsError):
    """Other servers could not read what the new key encrypts."""


class RekeyTimeout(MooringsError):
    """Objects may still be encrypted with an older key."""

    exit_code = 3


@dataclass(frozen=True, slots=True)
class RekeyPlan:
    """Where the key goes, and whether a server will re-encrypt the store at once."""

    key_file: Path
    store: ActiveStore
    server_runs: bool


def prepare(data: Path, config_file: Path | None, *, force: bool) -> RekeyPlan:
    """Check that a key may be added. Raises RekeyRefused."""
    keyring = Keyring(data / "pki" / "encryption.json")
    keyring.reload()
    choice = active_store.load(data, load_file(config_file or installation.cluster_file(data)).server.store)
    servers = [] if force or choice.backend == "memory" else asyncio.run(_running_servers(data, choice))
    if others := [address_of(lease) for lease in servers if choice.backend != "sqlite" and not _is_own(lease, data)]:
        raise RekeyRefused(f"the servers {', '.join(others)} use the same store and would lack the new key: see `moorings rekey --help`")
    return RekeyPlan(keyring.path, choice, bool(servers))


def _is_own(lease: Object, data: Path) -> bool:
    address = address_of(lease)
    return name_of(lease) == identity_of(data, address) and address in hosts_of((data / "pki" / "server.crt").read_bytes())


async def _running_servers(data: Path, choice: ActiveStore) -> list[Object]:
    """Read their Leases from the store, because this host's server may be stopped while others run."""
    async with existing_store(data, choice) as store:
        return await _live_leases(store)


async def _live_leases(store: EncryptedStore) -> list[Object]:
    leases = (orjson.loads(record.value) for record in (await store.list(SERVER_LEASES)).records)
    return [lease for lease in leases if is_live(lease, time.time())]


async def await_reencryption(data: Path, choice: ActiveStore, key: str, seconds: float) -> None:
    """Return when every encrypted object has this key. Raises RekeyTimeout."""
    late = RekeyTimeout(f"the server has not re-encrypted everything after {seconds:g}s: keep the older keys, and see its log")
    async with existing_store(data, choice) as store:
        await until_async(lambda: _is_reencrypted(store, key), seconds, POLL_SECONDS, lambda: late)


async def _is_reencrypted(store: EncryptedStore, key: str) -> bool:
    if any(status_of(lease).get("encryptionKey") != key for lease in await _live_leases(store)):
        return False
    values = (record.value for record in (await store.inner.list("")).records)
    return all(value.startswith(MARK + f"{key}:".encode()) for value in values if value.startswith(MARK))
