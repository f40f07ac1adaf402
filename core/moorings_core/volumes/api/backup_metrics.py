"""Metrics of the backups of volumes, read from the status of their objects."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime

from prometheus_client.core import GaugeMetricFamily
from prometheus_client.registry import Collector

from moorings_core.base.component_helpers.volume_marks import GROUP
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.ports import timestamps
from moorings_core.ports.objects import Key, Object, key_of, status_of
from moorings_core.volumes import cluster_backups

PREFIX = "moorings_volume_backup"


class VolumeBackupCollector(Collector):
    """One sample for each BackupSchedule and BackupRepository."""

    def __init__(self, cache: WatchCache) -> None:
        self._cache = cache

    def collect(self) -> Iterator[GaugeMetricFamily]:
        """Yield the families."""
        labels = ("namespace", "schedule")
        success = GaugeMetricFamily(f"{PREFIX}_last_success_timestamp_seconds", "When a schedule last succeeded; 0 if never", labels=labels)
        overdue = GaugeMetricFamily(f"{PREFIX}_overdue", "Whether a schedule is overdue", labels=labels)
        damaged = GaugeMetricFamily(f"{PREFIX}_damaged", "Backups that are known to lack data", labels=("namespace", "repository"))
        for key, status in self._statuses("backupschedules"):
            last = status.get("lastSuccessTime")
            success.add_metric(key, datetime.fromisoformat(last).timestamp() if last else 0)
            overdue.add_metric(key, "overdueSince" in status)
        for key, status in self._statuses("backuprepositories"):
            damaged.add_metric(key, status.get("damaged", 0))
        yield from (success, overdue, damaged)
        stored = self._cache.collection("", "configmaps").get(Key(cluster_backups.NAMESPACE, cluster_backups.NAME))
        if stored is not None:
            completed = timestamps.parse(cluster_backups.BackupRecord.of(stored.object).completed)
            text = "When the last complete backup of the cluster was taken; 0 if never"
            yield GaugeMetricFamily(
                "moorings_cluster_backup_last_success_timestamp_seconds", text, completed.timestamp() if completed else 0
            )

    def _statuses(self, plural: str) -> list[tuple[Key, Object]]:
        objects = (stored.object for stored in self._cache.collection(GROUP, plural).select(""))
        return [(key_of(each), status_of(each)) for each in objects]
