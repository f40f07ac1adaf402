"""The server's components for server.clusterBackups: one starts `scheduled_run` whenever a backup is due, and one `server_relay`."""

import asyncio
import sys
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

from moorings_core.base import programs
from moorings_core.base.log import get_logger
from moorings_core.kernel import parent_death_signal
from moorings_core.kernel.anonymous_files import anonymous_file
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterBackupsConfig
from moorings_core.ports.timestamps import stamp
from moorings_core.volumes.cluster_backups import edit_record, next_time, read_record

from .journal import read_journal

log = get_logger(__name__)
LOOK_SECONDS = 60.0
LONGEST_SECONDS = 86400.0


async def run_schedule(client: Client, config: ClusterBackupsConfig, text: str, data: Path) -> None:
    """Run until cancelled, in one server at a time. text: the server's cluster file. Raises ApiError."""
    tried = ""
    while True:
        record = await read_record(client)
        if not record.scheduled_since:
            record = await edit_record(client, lambda record: replace(record, scheduled_since=stamp(datetime.now(UTC))))
        # A run that was killed, as by a restart of this server, is repeated at once.
        last = max(record.scheduled_since, tried, record.completed if record.runner else record.started)
        seconds = (next_time(config.schedule, last) - datetime.now(UTC)).total_seconds()
        journal = await read_journal(client) if seconds <= 0 else None
        if seconds > 0:
            await asyncio.sleep(min(seconds, LOOK_SECONDS))
        elif journal and not journal.finished:  # claims still wait for their data
            await asyncio.sleep(LOOK_SECONDS)
        else:
            tried = stamp(datetime.now(UTC))
            await _run_once(text, data)


async def run_relay(text: str, data: Path, address: str) -> None:
    """Run until cancelled, in one server at a time. address: the one at which nodes reach it. Raises ProgramError."""
    await _run_module("server_relay", [str(data), address], text, None)


async def _run_once(text: str, data: Path) -> None:
    """The run records its own failure. One that can't even do that shows as an overdue backup."""
    try:
        await _run_module("scheduled_run", [str(data)], text, LONGEST_SECONDS)
    except programs.ProgramError as error:
        log.warning("scheduled backup of the cluster failed", error=error.reason)


async def _run_module(name: str, arguments: list[str], text: str, seconds: float | None) -> None:
    command = parent_death_signal.tied(["nice", sys.executable, "-m", f"{__package__}.{name}", *arguments])
    with anonymous_file("cluster.yaml", text.encode()) as path, Path(path).open("rb") as cluster_file:  # noqa: ASYNC230
        await programs.run_async(command, stdin=cluster_file, timeout=seconds)
