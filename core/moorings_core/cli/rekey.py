"""`moorings rekey`: rotates the key for encryption at rest. A running server re-encrypts all objects without a restart."""

from __future__ import annotations

import asyncio
import time
from pathlib import Path

import click
import orjson

from moorings_core.api.identity_lease import address_of, identity_of, is_live, status_of
from moorings_core.config import installation, load_file
from moorings_core.pki.authority import hosts_of
from moorings_core.pki.encryption_keys import Keyring, add_key
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object
from moorings_core.server.store_choice import existing_store
from moorings_core.store import active_store
from moorings_core.store.active_store import ActiveStore
from moorings_core.store.encryption import MARK, EncryptedStore

from .host_options import CONFIG, DATA, DRY_RUN

SERVER_LEASES = "coordination.k8s.io/leases/kube-system/apiserver-"
POLL_SECONDS = 0.5


class RekeyRefused(MooringsError):
    """Other servers could not read what the new key encrypts."""


class RekeyTimeout(MooringsError):
    """Objects may still be encrypted with an older key."""

    exit_code = 3


@click.command()
@DATA
@CONFIG
@click.option("--wait", type=click.FloatRange(0), default=300, show_default=True, help="seconds to wait for the re-encryption; 0: don't")
@click.option("--force", is_flag=True, help="only add the key, without looking at the store or at other servers")
@DRY_RUN
def command(data: Path, config_file: Path | None = None, wait: float = 300, force: bool = False, dry_run: bool = False) -> None:
    """Rotate the key that encrypts stored objects, and print its ID. Run it on the server.

    The new key becomes the first one in DATA/pki/encryption.json. If the server is running, the command waits until no object needs an
    older key. Several servers on one store need the same file, so change it by hand there: add the new key as the second one
    everywhere, then make it the first one.
    """
    keyring = Keyring(data / "pki" / "encryption.json")
    keyring.reload()
    choice = active_store.load(data, load_file(config_file or installation.cluster_file(data)).server.store)
    servers = [] if force or choice.backend == "memory" else asyncio.run(_running_servers(data, choice))
    if others := [address_of(lease) for lease in servers if choice.backend != "sqlite" and not _is_own(lease, data)]:
        raise RekeyRefused(f"the servers {', '.join(others)} use the same store and would lack the new key: see `moorings rekey --help`")
    if dry_run:
        click.echo(f"would add a new key to {keyring.path}")
        return
    key = add_key(keyring.path)
    click.echo(key)
    if servers and wait:
        asyncio.run(_await_reencryption(data, choice, key, wait))
        click.echo(f"No object needs an older key any more; you may delete them from {keyring.path}", err=True)
    else:
        click.echo(f'The key is added. Keep the older keys until the server has logged "encrypted again" with key={key}', err=True)


def _is_own(lease: Object, data: Path) -> bool:
    address = address_of(lease)
    names = (identity_of(data, address), identity_of(data))
    return lease["metadata"]["name"] in names and address in hosts_of((data / "pki" / "server.crt").read_bytes())


async def _running_servers(data: Path, choice: ActiveStore) -> list[Object]:
    """Read their Leases from the store, because this host's server may be stopped while others run."""
    async with existing_store(data, choice) as store:
        return await _live_leases(store)


async def _live_leases(store: EncryptedStore) -> list[Object]:
    leases = (orjson.loads(record.value) for record in (await store.list(SERVER_LEASES)).records)
    return [lease for lease in leases if is_live(lease, time.time())]


async def _await_reencryption(data: Path, choice: ActiveStore, key: str, seconds: float) -> None:
    try:
        async with asyncio.timeout(seconds), existing_store(data, choice) as store:
            while not await _is_reencrypted(store, key):
                await asyncio.sleep(POLL_SECONDS)
    except TimeoutError:
        raise RekeyTimeout(f"the server has not re-encrypted everything after {seconds:g}s: keep the older keys, and see its log") from None


async def _is_reencrypted(store: EncryptedStore, key: str) -> bool:
    """Servers of earlier releases do not report their key; for them the stored values alone decide."""
    if any(status_of(lease).get("encryptionKey", key) != key for lease in await _live_leases(store)):
        return False
    values = (record.value for record in (await store.inner.list("")).records)
    return all(value.startswith(MARK + f"{key}:".encode()) for value in values if value.startswith(MARK))
