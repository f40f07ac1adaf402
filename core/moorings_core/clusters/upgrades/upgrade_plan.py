"""Reads what `upgrade_findings` judges, and tries the store with this release."""

import asyncio
import os
from pathlib import Path

from moorings_core.client import server_identity
from moorings_core.client.admin_client import cluster_config
from moorings_core.client.http import HttpClient
from moorings_core.client.paging import all_of, pages_of
from moorings_core.client.resources import (
    CONFIG_MAPS,
    NODES,
    VOLUME_MOVES,
)
from moorings_core.config import ConfigError, cluster_map, installation, load_file, with_lab
from moorings_core.config.validation import validate
from moorings_core.health import cluster_findings
from moorings_core.kubernetes.api.identity_lease import list_live_leases
from moorings_core.kubernetes.store import active_store
from moorings_core.kubernetes.store.store_choice import existing_store
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.findings import Finding
from moorings_core.ports.simulation import REAL_NODES

from . import upgrade_findings

IN_MEMORY = Finding("store", "memory: all objects are lost when the server restarts")


async def upgrade_plan(data: Path, client: HttpClient, *, is_on_server: bool = True, must_try_store: bool = False) -> list[Finding]:
    """Return what an upgrade changes, and what is in its way.

    is_on_server: false for a lab, of which only the files are here. must_try_store: data that is not this cluster's is a failure.
    """
    config_map = await client.get(CONFIG_MAPS, cluster_map.NAME, cluster_map.NAMESPACE)
    servers, nodes = await list_live_leases(client), [node async for node in pages_of(client, NODES, labels=REAL_NODES)]
    if too_old := list(cluster_findings.old_releases(servers, nodes)):
        return too_old
    found = [*upgrade_findings.versions(servers, nodes), *upgrade_findings.formats(servers)]
    try:
        config = await cluster_config(client)
    except ConfigError as error:
        return [*found, *upgrade_findings.cluster_file(error, is_fatal=True)]
    text = config_map["data"][cluster_map.FILE]
    if config.server.store.backend == "memory" and not _has_server_data(data):
        store_findings = [IN_MEMORY]
    elif obstacle := _obstacle(data, client):
        finding = Finding.failed if must_try_store else Finding
        store_findings = [finding("store", f"not tried: {obstacle}")]
    else:
        store_findings = await _open_store(config, data, is_on_server)
    return [
        *found,
        *await asyncio.to_thread(_validate, text),
        *store_findings,
        *upgrade_findings.under_way(config_map, nodes, await all_of(client, VOLUME_MOVES)),
        *cluster_findings.ca_rotation(config_map),
        *upgrade_findings.steps(servers, nodes, is_lab=with_lab(text) == text),
    ]


def _validate(text: str) -> list[Finding]:
    try:
        validate(text, "cluster.yaml")
    except ConfigError as error:
        return list(upgrade_findings.cluster_file(error, is_fatal=False))
    return []


def _has_server_data(data: Path) -> bool:
    return os.path.isdir(data / "pki")


def _obstacle(data: Path, client: HttpClient) -> str:
    """Return why the store in this directory must not be tried, or ""."""
    if not _has_server_data(data):
        return f"{data} has no server's data; run this on a server, or give its directory as --data"
    return server_identity.mismatch(data, client)


async def _open_store(config: ClusterConfig, data: Path, is_on_server: bool) -> list[Finding]:
    """Open the store as this release's server would, beside the running one, as a backup does."""
    try:
        file = installation.cluster_file(data)
        chosen = active_store.recorded(data) or active_store.load(data, (load_file(file) if file else config).server.store)
        if chosen.backend == "memory":
            return [IN_MEMORY]
        if chosen.backend != "sqlite" and not is_on_server:
            return [Finding("store", f"not tried: only the lab's servers reach {chosen.backend}")]
        async with existing_store(data, chosen):
            return [Finding("store", f"{chosen.backend} opens with this release")]
    except MooringsError as error:
        return [Finding.failed("store", "this release can't open it", str(error))]
