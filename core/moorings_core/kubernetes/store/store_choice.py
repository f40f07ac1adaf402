"""Opens the store of a server's data directory, and makes sure that it holds that server's cluster.

A server that started on an empty store with its old keys would tell the agents that there are no pods, and they would stop them all.
"""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from pathlib import Path

from moorings_core.base import problems
from moorings_core.base.log import get_logger
from moorings_core.base.pki.encryption_keys import Keyring
from moorings_core.config.backends import create
from moorings_core.ports.cluster import ClusterConfig, StoreConfig
from moorings_core.ports.store import Page, Store, StoreContext, StoreError

from . import active_store
from .active_store import ActiveStore
from .cluster_identity import cluster_id
from .encryption import EncryptedStore

log = get_logger(__name__)
UNFINISHED = "restore-unfinished"
"""A file in the data directory until a restore is complete"""
SWAP_ADVICE = "`moorings swap store` moves a running cluster to another store"


class WrongStore(StoreError):
    """The store does not hold the server's cluster."""

    exit_code = 2


@asynccontextmanager
async def existing_store(data: Path, choice: ActiveStore) -> AsyncIterator[EncryptedStore]:
    """Open a server's store to read it; the server may be running. Raises WrongStore rather than yield an empty or foreign one."""
    empty = WrongStore(f"the {choice.backend} store of {data} holds no cluster: give the server's --data and --config")
    if not data.is_dir():
        raise StoreError(f"no server data in {data}: run this on a server, or give its --data")
    if choice.backend == "sqlite" and not (data / choice.directory).is_dir():  # opening would create it
        raise empty
    keyring = Keyring(data / "pki" / "encryption.json")
    if keyring.path.exists():
        keyring.reload()
    store = EncryptedStore(await create("store", choice.backend, StoreContext(data / choice.directory), choice.parameters), keyring, ())
    try:
        if not await _own_cluster(data, choice, store):
            raise empty
        yield store
    finally:
        await store.close()


def choose(data: Path, config: StoreConfig) -> ActiveStore:
    """Return the store that a server starts on. Raises WrongStore, BadChoice."""
    if (data / UNFINISHED).exists():
        raise WrongStore(f"a restore into {data} has not finished: run `moorings restore` again")
    choice = active_store.load(data, config)
    if not choice.is_swapped and not choice.matches(config):
        log.warning("server.store of the cluster file is ignored", configured=config.backend, used=choice.backend, advice=SWAP_ADVICE)
    return choice


async def require_own_cluster(data: Path, choice: ActiveStore, store: Store) -> None:
    """Raise WrongStore unless a server may start on this store: it holds the server's cluster, or the server is new."""
    if not await _own_cluster(data, choice, store) and choice.backend != "sqlite" and await holds_cluster(data, ActiveStore("sqlite")):
        raise WrongStore(f"the {choice.backend} store is empty, and {data} has a cluster in sqlite: set server.store back; {SWAP_ADVICE}")


async def require_uid(store: Store, uid: str) -> None:
    """Raise WrongStore if the store holds another cluster than --cluster-uid names: cloud resources carry that UID as their owner."""
    if uid and (cluster := await cluster_id(store)) not in ("", uid):
        raise WrongStore(f"--cluster-uid is {uid}, but the store holds the cluster {cluster}: correct the flag or server.store")


async def holds_cluster(data: Path, choice: ActiveStore) -> bool:
    """Whether a store holds the server's cluster, or any cluster if none is recorded. Raises StoreError if it cannot be read."""
    with suppress(WrongStore):
        async with existing_store(data, choice):
            return True
    return False


async def record(data: Path, choice: ActiveStore, store: Store) -> ActiveStore:
    """Record the store and its cluster once a server has started on it, and return the record."""
    if not store.durable:
        return choice
    choice = replace(choice, cluster=await cluster_id(store))
    try:
        if active_store.recorded(data) != choice:
            active_store.save(data, choice)
    except OSError as error:  # a server has to start on a full disk, too
        log.warning("recording the store failed", error=str(error))
        problems.report("store", f"the store in use is not recorded: {error}; correct that and restart the server")
    return choice


async def _own_cluster(data: Path, choice: ActiveStore, store: Store) -> str:
    cluster = await cluster_id(store)
    if choice.cluster and cluster != choice.cluster:
        content = f"holds the cluster {cluster}" if cluster else "is empty"
        raise WrongStore(
            f"the {choice.backend} store {content}, but this server's cluster is {choice.cluster}: correct server.store, or restore "
            f"a backup. To abandon that cluster and all its pods, delete {data / active_store.FILE}"
        )
    return cluster


async def read_store(config: ClusterConfig, data: Path) -> tuple[str, Page]:
    """Return the ID of a server's cluster, and all its objects as stored. Raises StoreError."""
    async with existing_store(data, active_store.load(data, config.server.store)) as store:
        return await cluster_id(store), await store.inner.list("")
