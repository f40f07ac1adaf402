"""Reads what `upgrade_findings` and `upgrade_actions` judge, and tries the store with this release."""

import asyncio
import os
from collections.abc import Iterable, Sequence
from pathlib import Path

from moorings_core.base.component_helpers.source_ranges import requested_ranges
from moorings_core.base.component_helpers.volume_marks import MOVED_FROM
from moorings_core.client import server_identity
from moorings_core.client.admin_client import cluster_config
from moorings_core.client.http import HttpClient
from moorings_core.client.paging import pages_of
from moorings_core.client.resources import (
    BACKUP_REPOSITORIES,
    BACKUP_SCHEDULES,
    CLUSTER_NETWORK_POLICIES,
    CONFIG_MAPS,
    HORIZONTAL_POD_AUTOSCALERS,
    INGRESSES,
    NAMESPACES,
    NETWORK_POLICIES,
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PODS,
    SERVICES,
    VOLUME_MOVES,
)
from moorings_core.config import ConfigError, cluster_map, installation, load_file, with_lab
from moorings_core.config.validation import validate
from moorings_core.health import cluster_findings
from moorings_core.kubernetes.api.identity_lease import list_live_leases
from moorings_core.kubernetes.store import active_store
from moorings_core.kubernetes.store.store_choice import existing_store
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError, NotFound
from moorings_core.ports.findings import Finding
from moorings_core.ports.network import EGRESS_ADDRESSES
from moorings_core.ports.objects import Object, Resource, annotations_of, condition_status, key_of
from moorings_core.ports.simulation import REAL_NODES

from . import upgrade_findings
from .upgrade_actions import Usage, required_actions
from .upgrade_policies import PolicyUsage
from .upgrade_routes import REFERENCE_GRANTS, ROUTES

IN_MEMORY = Finding("store", "memory: all objects are lost when the server restarts")


async def upgrade_plan(data: Path, client: HttpClient, *, is_on_server: bool = True, must_try_store: bool = False) -> list[Finding]:
    """Return what an upgrade changes, and what is in its way.

    is_on_server: false for a lab, of which only the files are here. must_try_store: data that is not this cluster's is a failure.
    """
    config_map = await client.get(CONFIG_MAPS, cluster_map.NAME, cluster_map.NAMESPACE)
    servers, nodes = await list_live_leases(client), [node async for node in pages_of(client, NODES, labels=REAL_NODES)]
    found = [*upgrade_findings.versions(servers, nodes), *upgrade_findings.formats(servers)]
    try:
        config = await cluster_config(client)
    except ConfigError as error:
        return [*found, *upgrade_findings.cluster_file(error, is_fatal=True)]
    pods = [pod async for pod in pages_of(client, PODS) if (pod["spec"].get("securityContext") or {}).get("sysctls")]
    store = config.server.store.backend
    if store == "memory" and not _has_server_data(data):
        store_findings = [IN_MEMORY]
    elif obstacle := _obstacle(data, client):
        finding = Finding.failed if must_try_store else Finding
        store_findings = [finding("store", f"not tried: {obstacle}")]
    else:
        store = _store_in_use(config, data)
        store_findings = await _open_store(config, data, is_on_server)
    usage = await _usage(client, config, config_map["data"][cluster_map.FILE], store, nodes)
    return [
        *found,
        *await asyncio.to_thread(_validate, config_map["data"][cluster_map.FILE]),
        *store_findings,
        *upgrade_findings.changes(config, nodes, pods),
        *required_actions(upgrade_findings.running_releases(servers, nodes), usage),
        *upgrade_findings.under_way(config_map, nodes, await _served(client, VOLUME_MOVES)),
        *cluster_findings.ca_rotation(config_map),
        *upgrade_findings.steps(servers, nodes, is_lab=usage.is_lab),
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


async def _usage(client: Client, config: ClusterConfig, text: str, store: str, nodes: Sequence[Object]) -> Usage:
    claims = await _served(client, PERSISTENT_VOLUME_CLAIMS)
    policies = [policy for version in CLUSTER_NETWORK_POLICIES for policy in await _served(client, version)]
    services = await _served(client, SERVICES)
    namespaces = await _served(client, NAMESPACES)
    network_policies = await _served(client, NETWORK_POLICIES)
    autoscalers = await _served(client, HORIZONTAL_POD_AUTOSCALERS)
    isolated = {key_of(policy).namespace for policy in network_policies}
    policy_usage = PolicyUsage(
        nodes=nodes,
        namespaces=namespaces,
        pods=[pod for namespace in sorted(isolated) async for pod in pages_of(client, PODS, namespace)],
        services=services,
        policies=network_policies,
        cluster_policies=list({key_of(policy): policy for policy in policies}.values()),
        routes=[route | {"kind": resource.kind} for resource in (INGRESSES, *ROUTES) for route in await _served(client, resource)],
        grants=await _served(client, REFERENCE_GRANTS),
    )
    return Usage(
        config,
        store=store,
        is_lab=with_lab(text) == text,
        moved_volumes=_names(claim for claim in claims if _has_annotation(claim, MOVED_FROM)),
        cluster_policies=_names(policies),
        ingresses=_names(await _served(client, INGRESSES)),
        restricted_services=_names(service for service in services if requested_ranges(service) or service["spec"].get("externalIPs")),
        egress_namespaces=_names(namespace for namespace in namespaces if _has_annotation(namespace, EGRESS_ADDRESSES)),
        backup_repositories=_names(await _served(client, BACKUP_REPOSITORIES)),
        backup_schedules=_names(schedule for schedule in await _served(client, BACKUP_SCHEDULES) if not schedule["spec"].get("live")),
        policies=policy_usage,
        idle_autoscalers=_names(each for each in autoscalers if condition_status(each, "ScalingActive") != "True"),
    )


def _store_in_use(config: ClusterConfig, data: Path) -> str:
    """A swap of releases before 0.3.0 is recorded only beside the server's data."""
    try:
        return active_store.load(data, config.server.store).backend
    except (MooringsError, OSError):  # `_open_store` reports it
        return config.server.store.backend


def _has_annotation(obj: Object, name: str) -> bool:
    return name in annotations_of(obj)


def _names(objects: Iterable[Object]) -> list[str]:
    return sorted({str(key_of(obj)) for obj in objects})


async def _served(client: Client, resource: Resource) -> list[Object]:
    """Return all objects; none of a kind that the running release lacks, or whose CRD is not installed."""
    try:
        return [obj async for obj in pages_of(client, resource)]
    except NotFound:
        return []
