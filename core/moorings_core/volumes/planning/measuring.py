"""Has the nodes count what volumes hold, by dry runs of VolumeMoves that are deleted afterwards."""

import asyncio
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from moorings_core.client.resources import VOLUME_MOVES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, Forbidden, NotFound
from moorings_core.ports.objects import Key, Object, key_of, name_of, namespace_of, status_of, uid_of
from moorings_core.ports.volume_traits import Contents
from moorings_core.volumes.volume_moves import PENDING, phase_of

from .moves import create_one

AT_ONCE = 8
POLL_SECONDS = 0.1
QUOTA_SECONDS = 10.0
"""How long a dry run may wait for the API to admit its pod"""
MOUNT_SECONDS = 180.0
"""Clouds may take minutes to attach a disk, and a node to be seen as lost"""


class Unmeasured(NamedTuple):
    """Why a volume's contents are unknown. is_fatal: its move would fail in the same way."""

    reason: str
    is_fatal: bool = False


async def measure(client: Client, claims: Sequence[Object]) -> Mapping[Key, Contents | Unmeasured]:
    """Return the contents of claims. Raises ApiError."""
    results = {}
    waiting = iter(claims)

    async def work() -> None:
        for claim in waiting:
            results[key_of(claim)] = await _measure(client, claim)

    try:
        async with asyncio.TaskGroup() as tasks:
            for _ in range(AT_ONCE):
                tasks.create_task(work())
    except* ApiError as errors:
        raise errors.exceptions[0] from None
    return results


async def _measure(client: Client, claim: Object) -> Contents | Unmeasured:
    try:
        move = await create_one(client, claim, {"claimName": name_of(claim), "dryRun": True}, None, {})
    except (Forbidden, NotFound) as error:
        return Unmeasured(str(error))
    try:
        return await _outcome(client, move)
    except NotFound:
        return Unmeasured("its dry run was deleted")
    finally:
        with suppress(ApiError, OSError, TimeoutError):  # the controller deletes what is left
            await client.delete(VOLUME_MOVES, name_of(move), namespace_of(move), uid=uid_of(move))


async def _outcome(client: Client, move: Object) -> Contents | Unmeasured:
    """Counting has no limit here: the controller deletes a dry run that takes too long."""
    since = time.monotonic()
    while True:
        move = await client.get(VOLUME_MOVES, name_of(move), namespace_of(move))
        status = status_of(move)
        sender = status.get("sender") or {}
        waited = time.monotonic() - since
        is_over = phase_of(move) != PENDING or waited > MOUNT_SECONDS
        if "contents" in sender and is_over:
            return Contents(**sender["contents"])
        if phase_of(move) != PENDING:
            return Unmeasured(status.get("message") or "it is being deleted", is_fatal=bool(sender.get("failed")))
        if is_over and not sender.get("round"):
            return Unmeasured(sender.get("error") or f"no node has mounted it within {MOUNT_SECONDS:g} s", is_fatal=True)
        if waited > QUOTA_SECONDS and not sender and status.get("message"):
            return Unmeasured(status["message"])
        await asyncio.sleep(POLL_SECONDS)
