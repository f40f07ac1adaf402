"""Lets one backup of a cluster run at a time, from whichever machine, and records how it ends."""

import asyncio
import secrets
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime

from moorings_core.base.terminal.progress import say
from moorings_core.clusters.lifecycle.errors import Refused
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, reason_of
from moorings_core.ports.timestamps import stamp
from moorings_core.volumes.cluster_backups import BackupRecord, edit_record, read_record

HEARTBEAT_SECONDS = 5.0
SILENCE_SECONDS = 20.0
"""A run counts as killed once its heartbeat has stood still for so long. Only this machine's clock is used"""
MAX_PROBLEM_LENGTH = 2000
INTERRUPTED = "it was interrupted"


@dataclass(slots=True)
class Turn:
    """follows_failure: the run before it has not succeeded. backup, problem: what this run has to report."""

    client: Client
    runner: str
    follows_failure: bool
    backup: str = ""
    problem: str = INTERRUPTED

    async def confirm(self) -> None:
        """Raise Refused if another run has taken over, as after this machine has slept."""
        if (await read_record(self.client)).runner != self.runner:
            raise Refused("another backup of the cluster has begun, because this one was silent")


@asynccontextmanager
async def own_turn(client: Client) -> AsyncIterator[Turn]:
    """Yield this run's turn. Raises Refused while another run is alive, ApiError."""
    previous = await read_record(client)
    if previous.runner:
        await _require_silence(client, previous)
    turn = Turn(client, secrets.token_hex(8), follows_failure=bool(previous.runner or previous.problem))

    def begin(record: BackupRecord) -> BackupRecord:
        if record.runner not in ("", previous.runner):
            raise _busy(record)
        return replace(
            record, runner=turn.runner, started=stamp(datetime.now(UTC)), problem=INTERRUPTED if record.runner else record.problem
        )

    def end(record: BackupRecord) -> BackupRecord:
        if record.runner != turn.runner:
            return record
        ended = replace(record, runner="", problem=turn.problem[:MAX_PROBLEM_LENGTH])
        return replace(ended, completed=record.started, backup=turn.backup) if turn.backup else ended

    await edit_record(client, begin)
    beating = asyncio.create_task(_beat(turn))
    try:
        yield turn
    except Exception as error:
        turn.problem = reason_of(error)
        raise
    finally:
        beating.cancel()
        with suppress(ApiError, OSError):  # the first error says more
            await edit_record(client, end)


async def _require_silence(client: Client, previous: BackupRecord) -> None:
    say(f"checking whether the backup of {previous.started} is still running")
    deadline = time.monotonic() + SILENCE_SECONDS
    while (record := await read_record(client)).runner and time.monotonic() < deadline:
        if (record.runner, record.heartbeat) != (previous.runner, previous.heartbeat):
            raise _busy(record)
        await asyncio.sleep(1)


async def _beat(turn: Turn) -> None:
    while True:
        await asyncio.sleep(HEARTBEAT_SECONDS)
        with suppress(ApiError, OSError):  # the server may be restarting
            await edit_record(turn.client, lambda record: replace(record, heartbeat=record.heartbeat + (record.runner == turn.runner)))


def _busy(record: BackupRecord) -> Refused:
    return Refused(f"another backup of the cluster has been running since {record.started}: wait until it has finished")
