"""All findings about a cluster. The command and the metrics both come from `survey`."""

import asyncio
import json
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import lru_cache

from moorings_core.base.scheme.selectors import parse_labels
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.config import cluster_map
from moorings_core.config.cluster_file import with_lab
from moorings_core.config.errors import ConfigError
from moorings_core.config.machines_checks import server_count
from moorings_core.config.range_record import recorded_ranges
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.findings import Finding
from moorings_core.ports.objects import Object, annotation_of, labels_of
from moorings_core.ports.simulation import REAL_NODES
from moorings_core.swaps.choice import config_of
from moorings_core.swaps.store.steps import IN_USE
from moorings_core.volumes.cluster_backups import BackupRecord, read_record

from . import cluster_findings as findings
from .backup_findings import volume_backups
from .cluster_backup_findings import cluster_backups
from .driver_findings import failing_calls
from .range_findings import former_ranges, pod_ranges, service_ranges
from .snapshot import Snapshot
from .swap_findings import failed_swaps, rolled_back_swaps
from .volume_findings import stranded_volumes, volume_moves


@dataclass(frozen=True, slots=True)
class ServerFacts:
    """What one server knows beyond the API's objects."""

    address: str
    readiness: str
    """The text of /readyz?verbose"""
    certificate_ends: Mapping[str, float]
    """Timestamps, by file"""
    newest_backup: float | None
    """A timestamp; 0 before the first backup, None without a schedule"""


async def survey(client: Client, server: ServerFacts) -> list[Finding]:
    """Read a cluster and judge it. A lab is disposable, so it needs no backups. Raises ApiError."""
    now = datetime.now(UTC)
    config_map = await client.get(CONFIG_MAPS, cluster_map.NAME, cluster_map.NAMESPACE)
    snapshot = await Snapshot.read(client)
    record = await read_record(client)
    # In a thread, or a large cluster would hold up a server's requests.
    return await asyncio.to_thread(_judge, config_map, snapshot, record, server, now)


def _judge(config_map: Object, snapshot: Snapshot, record: BackupRecord, server: ServerFacts, now: datetime) -> list[Finding]:
    config, file_findings, is_lab = _parse(config_map["data"][cluster_map.FILE])
    store = json.loads(annotation_of(config_map, IN_USE) or "{}")
    ranges = recorded_ranges(config_map)
    real = parse_labels(REAL_NODES)
    nodes = [node for node in snapshot.nodes if real.matches(labels_of(node))]
    store_backups = list(findings.backups(config.server.backups, server.newest_backup, server.address, now, required=not is_lab))
    if server.newest_backup is None and config.server.cluster_backups.to:
        store_backups = []  # those of the whole cluster include it
    found = [
        *findings.servers(snapshot.server_leases, now, expected=0 if is_lab else server_count(config.machines)),
        *findings.api_services(snapshot.api_services),
        *findings.store(store.get("backend", config.server.store.backend), server.readiness, server.address),
        *findings.nodes(nodes),
        *findings.old_releases(snapshot.server_leases, nodes),
        *pod_ranges(config.network, nodes, config.services.cidrs),
        *service_ranges(snapshot.service_cidrs, snapshot.services),
        *(former_ranges(ranges, config.network, snapshot.swaps, now.timestamp()) if ranges else ()),
        *findings.certificates(server.certificate_ends, server.address, now),
        *failed_swaps(snapshot),
        *rolled_back_swaps(snapshot),
        *volume_moves(snapshot, now),
        *failing_calls(snapshot.waiting, snapshot.warnings, snapshot.attachments),
        *stranded_volumes(snapshot),
        *volume_backups(snapshot, now),
        *file_findings,
        *findings.ca_rotation(config_map),
        *findings.cloud(config.cloud.backend, config_map, server.address),
        *findings.load_balancers(config.cloud.backend, snapshot.services),
        *store_backups,
        *cluster_backups(config.server.cluster_backups, record, now),
    ]
    return list(map(findings.in_lab, found)) if is_lab else found


@lru_cache(maxsize=1)
def _parse(cluster_file: str) -> tuple[ClusterConfig, tuple[Finding, ...], bool]:
    """Cached, because a server surveys every few seconds, and the file seldom changes."""
    try:
        config = config_of(cluster_file)
    except ConfigError as error:
        return ClusterConfig(), (findings.unreadable_cluster_file(error),), False
    is_lab = with_lab(cluster_file) == cluster_file
    return config, tuple(findings.cluster_file(cluster_file)), is_lab
