"""The store swaps that a change of servers needs, and the store in the stored cluster file."""

from contextlib import suppress

from moorings_core.base.terminal.progress import say
from moorings_core.client.resources import BACKEND_SWAPS
from moorings_core.clusters.apply.options import ApplyOptions
from moorings_core.config.cluster_file import with_store
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import StoreConfig
from moorings_core.ports.errors import NotFound
from moorings_core.swaps import stored_file, swapping
from moorings_core.swaps.backend_swap import phase_of
from moorings_core.swaps.choice import Section, config_of
from moorings_core.swaps.requests import SwapRefused, watch_swap

from .errors import StepFailed
from .etcd import is_own_etcd
from .host_facts import read_facts
from .hosts import Host
from .session import Options


async def await_swaps(client: Client) -> None:
    """Return when no store swap runs: that of an interrupted command goes on in the cluster. Raises SwapTimeout, ApiError."""
    with suppress(NotFound):  # a release without BackendSwaps
        for running in (await client.list(BACKEND_SWAPS)).items:
            if running["spec"]["port"] == "store" and not phase_of(running).is_final:
                with suppress(SwapRefused):
                    await watch_swap(client, running, swapping.SwapProgress(running["spec"], say))


async def swap(client: Client, server: Host, store: StoreConfig, options: Options) -> None:
    """Move the only server to another store. Raises MooringsError."""
    text = with_store("", store.backend, store.parameters)
    await swapping.follow(client, ApplyOptions(options.timeout, waivers=options.waivers).swap_spec(Section("store"), text, 0), say)
    server.facts = await read_facts(server.connection)
    if server.facts.store is None or not server.facts.store.matches(store):
        raise StepFailed(f"{server.name} has not recorded the new store: read its log, and repeat this command")


async def note_store(client: Client, in_use: StoreConfig) -> None:
    """Correct the stored file after the members of the cluster's own etcd have changed. Raises ApiError."""
    stored = config_of(await stored_file.read_file(client)).server.store
    if stored != in_use and (is_own_etcd(stored) or is_own_etcd(in_use)):
        await stored_file.edit_file(client, lambda text: with_store(text, in_use.backend, in_use.parameters))
