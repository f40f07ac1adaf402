"""The lines of `moorings cluster status` about backups of the whole cluster."""

from collections.abc import Iterator
from datetime import datetime, timedelta

from moorings_core.base.monitoring.health_topics import Topic
from moorings_core.ports import timestamps
from moorings_core.ports.cluster import ClusterBackupsConfig
from moorings_core.ports.findings import Finding
from moorings_core.volumes.cluster_backups import NAME, NAMESPACE, BackupRecord, next_time
from moorings_core.volumes.controllers.backups.schedules import OVERDUE_SECONDS

AREA = "backups"


def cluster_backups(config: ClusterBackupsConfig, record: BackupRecord, now: datetime) -> Iterator[Finding]:
    """Yield the age of the last complete one, a failure since, and a schedule that is overdue."""
    if not (config.to or record.started):
        return
    last = "the cluster has no complete backup yet"
    if completed := timestamps.parse(record.completed):
        last = (
            f"the last complete backup of the cluster, {record.backup}, is {max((now - completed) / timedelta(hours=1), 0):.1f} hours old"
        )
    again = f"moorings cluster backup -f FILE --to {config.to or 'URL'}"
    due = next_time(config.schedule, max(record.completed, record.scheduled_since))
    if record.problem:
        advice = f"remove the cause, then {again}; or dismiss it: kubectl -n {NAMESPACE} delete configmap {NAME}"
        problem = " ".join(record.problem.split())
        yield Finding.failed(AREA, f"{last}, and the run of {record.started} failed: {problem}", advice, topic=Topic.BACKUPS)
    elif config.to and now > due + timedelta(seconds=OVERDUE_SECONDS):
        advice = f"read the servers' logs, or see why it fails: {again}"
        yield Finding.failed(AREA, f"{last}, and another was due at {timestamps.stamp(due)}", advice, topic=Topic.BACKUPS)
    else:
        yield Finding(AREA, f"{last}; the next is due at {timestamps.stamp(due)}" if config.to else last)
