"""Reads what `upgrade_findings` judges, and tries the store with this release."""

from __future__ import annotations

import asyncio
from pathlib import Path

from moorings_core.api.identity_lease import list_live_leases
from moorings_core.client.http import HttpClient
from moorings_core.client.paging import pages_of
from moorings_core.client.resources import CONFIG_MAPS, NODES, PODS, VOLUME_MOVES
from moorings_core.config import ConfigError, cluster_map, installation, load_file
from moorings_core.config.validation import validate
from moorings_core.operations.admin_client import cluster_config
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError, NotFound
from moorings_core.ports.objects import Object
from moorings_core.ports.simulation import REAL_NODES
from moorings_core.server.store_choice import existing_store
from moorings_core.store import active_store

from . import cluster_findings, upgrade_findings
from .cluster_findings import Finding


async def upgrade_plan(data: Path, client: HttpClient) -> list[Finding]:
    """Return what an upgrade changes, and what is in its way."""
    config_map = await client.get(CONFIG_MAPS, cluster_map.NAME, cluster_map.NAMESPACE)
    servers, nodes = await list_live_leases(client), [node async for node in pages_of(client, NODES, labels=REAL_NODES)]
    found = [*upgrade_findings.versions(servers, nodes), *upgrade_findings.formats(servers)]
    try:
        config = await cluster_config(client)
    except ConfigError as error:
        return [*found, *upgrade_findings.cluster_file(error, is_fatal=True)]
    pods = [pod async for pod in pages_of(client, PODS) if (pod["spec"].get("securityContext") or {}).get("sysctls")]
    return [
        *found,
        *await asyncio.to_thread(_validate, config_map["data"][cluster_map.FILE]),
        *await _open_store(config, data),
        *upgrade_findings.changes(config, nodes, pods),
        *upgrade_findings.under_way(config_map, nodes, await _moves(client)),
        *cluster_findings.ca_rotation(config_map),
        *upgrade_findings.steps(servers, nodes),
    ]


def _validate(text: str) -> list[Finding]:
    try:
        validate(text, "cluster.yaml")
    except ConfigError as error:
        return list(upgrade_findings.cluster_file(error, is_fatal=False))
    return []


async def _open_store(config: ClusterConfig, data: Path) -> list[Finding]:
    """Open the store as this release's server would, beside the running one, as a backup does."""
    if not (data / "pki").is_dir():
        return [Finding("store", f"not tried: {data} has no server's data; run this on a server, or give --data")]
    try:
        file = installation.cluster_file(data)
        chosen = active_store.recorded(data) or active_store.load(data, (load_file(file) if file else config).server.store)
        if chosen.backend == "memory":
            return [Finding("store", "memory: all objects are lost when the server restarts")]
        async with existing_store(data, chosen):
            return [Finding("store", f"{chosen.backend} opens with this release")]
    except MooringsError as error:
        return [Finding("store", "this release can't open it", str(error))]


async def _moves(client: HttpClient) -> list[Object]:
    try:
        return [move async for move in pages_of(client, VOLUME_MOVES)]
    except NotFound:  # release 0.1.0 has no such kind
        return []
