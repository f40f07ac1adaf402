"""Backup schedule of a server: starts `scheduled_backup` when one is due, and reports by events and a metric.

It keeps no state: what is due follows from the names in the target, so restarts and other servers that share it add no backups.
"""

from __future__ import annotations

import asyncio
import sys
import time
from collections.abc import Iterator
from pathlib import Path

from prometheus_client.core import GaugeMetricFamily
from prometheus_client.registry import Collector

from moorings_core.base import problems, programs
from moorings_core.base.log import get_logger
from moorings_core.client.events import EventRecorder
from moorings_core.kernel import parent_death_signal
from moorings_core.kernel.anonymous_files import anonymous_file
from moorings_core.kubernetes.store.backup import BackupNotWritten
from moorings_core.ports.cluster import BackupsConfig
from moorings_core.ports.objects import Object

log = get_logger(__name__)
RETRY_SECONDS = 300.0
LONGEST_SECONDS = 3600.0


class BackupSchedule(Collector):
    """A component of the server. text: its cluster file."""

    def __init__(self, config: BackupsConfig, text: str, data: Path) -> None:
        self._config, self._text, self._data = config, text, data
        self.newest = 0.0

    async def run(self, events: EventRecorder, about: Object) -> None:
        """Back up until cancelled; failures are events about an object."""
        while True:
            try:
                self.newest = await self._back_up()
                problems.clear("backups")
                pause = min(self.newest + self._config.every - time.time(), self._config.every)
            except (BackupNotWritten, OSError) as error:
                text = f"backup to {self._config.to} failed: {error}"
                log.warning("scheduled backup failed", error=text)
                problems.report("backups", text)
                events.event(about, "Warning", "BackupFailed", text)
                pause = min(RETRY_SECONDS, self._config.every)
            await asyncio.sleep(pause)

    def collect(self) -> Iterator[GaugeMetricFamily]:
        """Yield the time of the newest backup, 0 while none is known."""
        yield GaugeMetricFamily("moorings_backup_last_success_timestamp_seconds", "When the newest backup was made", self.newest)

    async def _back_up(self) -> float:
        command = parent_death_signal.tied(["nice", sys.executable, "-m", f"{__package__}.scheduled_backup", str(self._data)])
        # A file in memory, because uvloop raises RuntimeError for a write to a pipe that it has closed.
        with anonymous_file("cluster.yaml", self._text.encode()) as path, Path(path).open("rb") as cluster_file:  # noqa: ASYNC230
            try:
                done = await programs.run_async(command, stdin=cluster_file, timeout=LONGEST_SECONDS)
            except programs.ProgramError as error:
                raise BackupNotWritten(error.reason.rpartition("\n")[2]) from error
        return float(done.stdout)
